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

func TestEitherVectorOfAWitnessSuffices(t *testing.T) {
	vectorAt := func(seq uint64) []wire.VectorEntry { return []wire.VectorEntry{{Origin: 2, At: pos(5, seq)}} }
	for name, c := range map[string]struct {
		first, latest uint64
		wantVotes     int
	}{
		"records keep arriving":                      {first: 3, latest: 9, wantVotes: 1},
		"the witness has restarted, and offers less": {first: 9, latest: 3, wantVotes: 1},
		"neither is held":                            {first: 8, latest: 9, wantVotes: 0},
	} {
		var r witnessRounds
		vote := quorum.Vote{Name: "a", Is: wire.Incarnation{Number: 1, Origin: 1}}
		r.observe(vote, vectorAt(c.first), 0)
		r.observe(vote, vectorAt(c.latest), time.Second)

		r.markHeld(func(vector []wire.VectorEntry) bool { return vector[0].At.Seq <= 3 })
		if got := len(r.votes()); got != c.wantVotes {
			t.Errorf("%s: %d votes, want %d", name, got, c.wantVotes)
		}
	}
}
