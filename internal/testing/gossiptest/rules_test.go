package gossiptest

import (
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
)

// These tests replay the counterexamples of package model on the real code, because random simulations rarely reach
// them. Each step checks the invariants.

func founded(t *testing.T, members int) scenario {
	s := scenario{New(1, Options{Nodes: members, Named: true, Commit: 4 * time.Millisecond}), t}
	s.run(3 * time.Second)
	return s
}

// sever cuts the links between node i and each of the others, in both directions.
func (s scenario) sever(i int, others ...int) {
	for _, j := range others {
		s.cut[[2]int{i, j}], s.cut[[2]int{j, i}] = never, never
	}
}

// Rules I1 and I3: one of two holders of a record loses its data directory, and the other is partitioned at each
// step of the recovery. The new directory and the third member must not form a majority without the records.
func TestRuleOfWitnesses(t *testing.T) {
	t.Parallel()
	for after := time.Duration(0); after < 30*tick; after += fixtures.Sample(7*tick, tick) {
		s := founded(t, 3)
		s.sever(1, 0, 2)
		s.writes(2, 500)
		s.run(time.Second)
		s.replaceDataDir(s.nodes[0])
		s.down(0)
		s.run(2 * time.Second)
		clear(s.cut)
		s.sever(1, 2)
		s.up(0)
		s.run(after)
		s.sever(2, 0)
		s.run(3 * time.Second)
	}
}

// Rules W3, R2 and I2: a replaced process returns and reaches two of five members. The three must not form a majority,
// even if the two have new data directories and have never reached its successor.
func TestRuleOfTheReplaced(t *testing.T) {
	t.Parallel()
	const old = 5
	for _, alsoNew := range [][]int{nil, {1, 2}} {
		s := founded(t, 5)
		s.opt.Ghost = 1
		s.replaceDataDir(s.nodes[0])
		s.opt.Ghost = 0
		s.sever(old, 0, 1, 2, 3, 4)
		s.run(6 * time.Second)
		for _, i := range alsoNew {
			s.down(0) // Otherwise its heartbeats would be relayed.
			s.run(2 * time.Second)
			s.replaceDataDir(s.nodes[i])
			s.run(6 * time.Second)
		}
		clear(s.cut)
		for _, i := range []int{old, 1, 2} {
			s.sever(i, 0, 3, 4)
		}
		s.up(0)
		for range 5 {
			s.writes(old, 1)
			s.writes(4, 1)
			s.run(time.Second)
		}
		if len(s.acked) == 0 {
			t.Error("the true majority acknowledges nothing")
		}
	}
}

// A returning node is not ready until the only remaining member has reported every stream, one in each heartbeat.
func TestRuleOfAllStreams(t *testing.T) {
	t.Parallel()
	for writer := 2; writer < 6; writer++ {
		s := scenario{New(1, Options{Nodes: 6, HeartbeatEntries: 1, Commit: 4 * time.Millisecond}), t}
		s.run(5 * time.Second)
		s.down(1)
		s.writes(writer, 3)
		s.run(time.Second)
		for i := 2; i < 6; i++ {
			s.down(i)
		}
		s.run(3 * time.Second)
		// Drop the first heartbeat, which has the full vector.
		s.cut[[2]int{0, 1}] = s.now + 100*time.Millisecond
		s.up(1)
		s.complete(1)
	}
}
