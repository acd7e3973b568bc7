package sqllog

import (
	"sync"
	"time"
)

const (
	// A burst begins with burstSize starts of other replicas, each within burstGap of the previous one.
	burstSize = 10
	burstGap  = 1500 * time.Millisecond

	// A burst ends when no replica has started for burstEndsAfter. That time is long because a database may need seconds
	// to accept the connections of a whole fleet.
	burstEndsAfter = 5 * time.Second
)

// recentStarts counts the hellos of other replicas that follow each other closely. The zero value is ready for
// concurrent use.
type recentStarts struct {
	mu     sync.Mutex // mu guards the fields below.
	count  int
	latest moment
}

func (s *recentStarts) add(start moment) {
	s.mu.Lock()
	defer s.mu.Unlock()

	gap := burstGap
	if s.count >= burstSize {
		gap = burstEndsAfter
	}
	if !s.latest.isAfter(start.at - gap) {
		s.count = 0
	}
	s.count++
	if !s.latest.isAfter(start.at) { // The authors' clocks may differ.
		s.latest = start
	}
}

func (s *recentStarts) hasOneAfter(t time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.latest.isAfter(t)
}

// HasBurstOfStarts reports whether a burst is under way, and includes at least half of the registered replicas.
func (r *Registry) HasBurstOfStarts() bool {
	s := &r.starts
	s.mu.Lock()
	defer s.mu.Unlock()
	isUnderWay := s.latest.isAfter(r.cfg.Steady() - burstEndsAfter)
	return isUnderWay && s.count >= max(burstSize, len(r.Peers())/2)
}
