package replica

import (
	"hash/maphash"
	"sync"
	"time"
)

// maxSightings limits how many sightings a node remembers.
const maxSightings = 4096

// sightings remembers when each caller first presented a version of an unknown origin. WaitFor accepts such a version
// once the node is up to date as of that time. If each retry counted from its own arrival, a node whose staleness
// exceeds the longest wait would refuse every retry.
//
// A sighting counts only for its own caller. A client that guesses a future version therefore cannot shorten the wait
// of the user who later gets that version. The zero value is empty.
type sightings struct {
	mu   sync.Mutex
	seed maphash.Seed
	at   map[uint64]time.Duration // The key is a hash, because a caller's name has no bound.
}

// first returns when the caller first presented the version. That is now, unless an earlier sighting is remembered.
func (s *sightings) first(caller, version string, now time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.at == nil {
		s.seed = maphash.MakeSeed()
		s.at = map[uint64]time.Duration{}
	}
	key := maphash.Comparable(s.seed, [2]string{caller, version})
	if at, isKnown := s.at[key]; isKnown {
		return at
	}
	if len(s.at) == maxSightings {
		clear(s.at) // The only cost is that each caller waits once more.
	}
	s.at[key] = now
	return now
}
