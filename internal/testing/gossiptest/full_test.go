package gossiptest

import (
	"testing"
	"time"
)

// A node that joins a full cluster is notified and does not become ready. An unreachable member frees its place,
// but is admitted again when it returns, because others depend on its revocations.
func TestFullClusterTellsJoiners(t *testing.T) {
	t.Parallel()
	s := scenario{New(1, Options{Nodes: 4, MaxMembers: 3, Commit: 4 * time.Millisecond}), t}
	s.down(3)
	s.run(3 * time.Second)
	for i := range 3 {
		s.complete(i)
	}
	s.up(3)
	s.run(10 * time.Second)
	if s.nodes[3].core.Synced() {
		t.Error("a fourth of three members is ready")
	}
	if capacity, told := s.nodes[0].core.Stats().Capacity, s.nodes[0].core.Stats().TurnedAway; capacity != 2 || told == 0 {
		t.Errorf("there is capacity for %d other members, want 2; %d messages were turned away", capacity, told)
	}
	s.writes(2, 5)
	s.run(time.Second)
	s.down(2)
	s.run(5 * time.Second)
	s.complete(3)
	s.writes(3, 5)
	s.up(2)
	for i := range 4 {
		s.complete(i)
	}
}
