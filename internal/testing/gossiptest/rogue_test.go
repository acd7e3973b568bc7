package gossiptest

import (
	"strings"
	"testing"
	"time"

	"rescind/gossip"
)

// No single false message about a member stops a node, removes a member or changes a staleness bound. A member that
// starts at that moment becomes ready, and acknowledgements stay truthful.
func TestOneRogueMessage(t *testing.T) {
	t.Parallel()
	for i, lie := range lies {
		t.Run(strings.ReplaceAll(lie.name, " ", "_"), func(t *testing.T) {
			s := newScenario(t, 5)
			s.run(2 * time.Second)
			s.writes(2, 5)
			s.run(time.Second)
			s.down(4)
			s.wipe(4)
			s.nodes[4].key = keyOf(4, 7) // Node 4 joins as a new member.
			s.nodes[4].origin = gossip.Origin(s.nodes[4].key.Origin())
			s.run(6 * time.Second) // Wait until it is forgotten.
			s.lie(i, s.nodes[2])
			s.run(3 * tick)
			s.up(4)
			for end := s.now + 3*time.Second; s.now < end; {
				s.run(tick)
				for j, n := range s.nodes[:4] {
					asOf, known := n.core.Staleness(s.now)
					if limit := 5 * gossip.HeartbeatEvery; s.nodes[4].core != nil && s.nodes[4].core.Synced() &&
						(!known || s.now-asOf > limit) {
						t.Fatalf("at %v: n%d states a bound of %v (%v)", s.now, j, s.now-asOf, known)
					}
					for k := range 4 {
						if k != j && !countsAt(s.now, s.nodes[k], n) {
							t.Fatalf("at %v: n%d does not count n%d any more", s.now, j, k)
						}
					}
				}
			}
			s.complete(4)
			s.down(2)
			s.up(2) // The false report must not outlast a restart.
			s.writes(0, 5)
			s.complete(2)
			s.run(11 * time.Second) // Origins that never send a heartbeat are forgotten.
			for j, n := range s.nodes {
				for _, h := range n.core.Held() {
					if s.byOrigin(h.Origin) == nil && h.Origin != origin(4) && h.Origin != gossip.Origin(rogueKey.Origin()) {
						t.Fatalf("n%d still remembers %v, whom nobody has heard: %+v", j, h.Origin, h)
					}
				}
			}
		})
	}
}

// countsAt reports whether the node at counts n as a member that has not left.
func countsAt(now time.Duration, n, at *node) bool {
	for _, m := range at.core.Members(now) {
		if m.Origin == n.origin {
			return m.Counts && !m.Left
		}
	}
	return false
}

// Two starting nodes become ready even if each first receives a false epoch for the other. They must not each wait
// for the other's echo.
func TestFalseEpochsOfTwo(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 2)
	s.run(2 * time.Second)
	s.writes(0, 5)
	s.run(time.Second)
	for i := range s.nodes {
		s.down(i)
	}
	s.run(time.Second)
	for i := range s.nodes {
		s.up(i)
	}
	s.lose = func(b gossip.Body) bool { _, is := b.(*gossip.Heartbeat); return is }
	s.run(3 * tick)
	const falseEpoch = 3
	s.lie(falseEpoch, s.nodes[0])
	s.run(tick) // Wait for its next heartbeat.
	s.lie(falseEpoch, s.nodes[1])
	s.run(3 * tick)
	s.lose = nil
	s.run(5 * time.Second)
	for i, n := range s.nodes {
		if !n.core.Synced() || !s.known(i) {
			t.Errorf("n%d is not ready, or states no bound", i)
		}
	}
}
