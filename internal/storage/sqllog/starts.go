package sqllog

import (
	"sync"
	"time"
)

// A burst is at least burstSize starts of other replicas, each within burstGap of the previous one. The gap allows for a
// database that needs seconds to accept so many connections.
const (
	burstSize = 10
	burstGap  = 5 * time.Second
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
	if !s.latest.isAfter(start.at - burstGap) {
		s.count = 0
	}
	s.count++
	if !s.latest.isAfter(start.at) { // The authors' clocks may differ.
		s.latest = start
	}
}

// HasBurstOfStarts reports whether a burst is under way, and includes at least half of the registered replicas.
func (l *Log) HasBurstOfStarts() bool {
	s := &l.registry.starts
	s.mu.Lock()
	defer s.mu.Unlock()
	isUnderWay := s.latest.isAfter(l.cfg.Steady() - burstGap)
	return isUnderWay && s.count >= max(burstSize, len(l.Peers())/2)
}
