package gossiptest

import (
	"testing"
	"time"
)

// If only the link between two members is down, both still state a bound, using the heartbeats that a third relays.
func TestThroughAThird(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 3)
	s.run(2 * time.Second)
	s.cut[[2]int{0, 2}], s.cut[[2]int{2, 0}] = never, never
	var most time.Duration
	for end := s.now + 20*time.Second; s.now < end; {
		if s.now%(100*time.Millisecond) == 0 {
			s.writes(0, 1)
			s.writes(2, 1)
		}
		s.run(tick) // Each step checks the staleness bounds.
		for _, i := range []int{0, 2} {
			asOf, known := s.nodes[i].core.Staleness(s.now)
			if !known {
				t.Fatalf("at %v: n%d knows no bound", s.now, i)
			}
			most = max(most, s.now-asOf)
		}
	}
	if most > 2*time.Second {
		t.Errorf("the bound grows to %v", most)
	}
}

// Two empty nodes do not make each other ready while either of them receives heartbeats from a third node that has
// data, even if theirs do not reach that node.
func TestJoinersThatAreNotHeard(t *testing.T) {
	t.Parallel()
	for _, both := range []bool{true, false} {
		s := newScenario(t, 3)
		s.down(1)
		s.down(2)
		s.wipe(1)
		s.wipe(2)
		s.writes(0, 50)
		s.run(time.Second)
		s.cut[[2]int{1, 0}], s.cut[[2]int{2, 0}] = never, never
		if !both {
			s.cut[[2]int{0, 1}] = never
		}
		s.up(1)
		s.up(2)
		for end := s.now + time.Minute; s.now < end; {
			s.run(tick)
			for _, i := range []int{1, 2} {
				if n := s.nodes[i]; n.core != nil && n.core.Synced() && s.lacks(i) > 0 {
					t.Fatalf("at %v, both hear it: %v: n%d is ready and lacks %d", s.now, both, i, s.lacks(i))
				}
			}
		}
		clear(s.cut)
		s.complete(1)
		s.complete(2)
	}
}
