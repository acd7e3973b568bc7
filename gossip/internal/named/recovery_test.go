package named

import (
	"testing"
	"time"

	"rescind/gossip/internal/quorum"
	"rescind/gossip/internal/wire"
)

func TestRecoveryTakesTwoRounds(t *testing.T) {
	var r witnessRounds
	first := quorum.Vote{Name: "a", Is: wire.Incarnation{Number: 1, Origin: 1}}
	expect := func(when string, votes int) {
		t.Helper()
		if got := len(r.votes()); got != votes {
			t.Fatalf("%s: %d votes, want %d", when, got, votes)
		}
	}
	r.observe(first, nil, 0)
	expect("before the vector is held", 0)
	r.markHeld(func([]wire.VectorEntry) bool { return true })
	expect("after the vector is held", 1)
	if r.finishRound(time.Second) {
		t.Fatal("the recovery ended after one round")
	}
	r.observe(first, nil, time.Second-1)
	expect("after an echo from before round 2", 0)
	r.observe(first, nil, time.Second)
	expect("after an echo from round 2", 1)

	r.observe(quorum.Vote{Name: "a", Is: wire.Incarnation{Number: 2, Origin: 2}}, nil, time.Minute)
	expect("after the witness was replaced", 0)
	if r.finishRound(time.Minute) {
		t.Error("a replaced witness did not restart round 2")
	}
}
