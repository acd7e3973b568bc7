package gossiptest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/gossip"
)

// Forged records with the next sequence numbers of a member's stream are merged, but do not occupy those numbers.
// The member's real records still arrive without anti-entropy, and only nodes that hold them acknowledge them.
func TestForgedNumbers(t *testing.T) {
	t.Parallel()
	for i, lie := range lies {
		if !strings.Contains(lie.name, "records") {
			continue
		}
		t.Run(strings.ReplaceAll(lie.name, " ", "_"), func(t *testing.T) {
			s := newScenario(t, 4)
			s.lose = func(b gossip.Body) bool { _, is := b.(*gossip.Compare); return is }
			s.run(2 * time.Second)
			s.writes(2, 5)
			s.run(time.Second)
			s.lie(i, s.nodes[2])
			s.run(2 * tick)
			s.writes(2, 3)
			s.run(time.Second)
			for j := range s.nodes {
				s.holdsAll(j)
			}
		})
	}
}

// Only the source of a snapshot transfer can complete it.
func TestForgedTransfer(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 3)
	s.down(1)
	s.wipe(1)
	s.writes(0, 500)
	s.run(time.Second)
	s.down(0)
	s.up(0) // Start a second epoch, so that joining nodes need its base.
	s.run(time.Second)
	s.up(1)
	which := slices.IndexFunc(lies, func(l lie) bool { return strings.HasPrefix(l.name, "a forged end of a snapshot") })
	for range 50 {
		s.run(tick)
		s.lie(which, s.nodes[0])
	}
	s.complete(1)
}
