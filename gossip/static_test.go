package gossip

import (
	"testing"
	"time"

	"rescind/gossip/internal/quorum"
)

func TestRecoveryTakesTwoRounds(t *testing.T) {
	var r recovery
	first := quorum.Vote{Name: "a", Is: Incarnation{Number: 1, Origin: 1}}
	expect := func(when string, votes int) {
		t.Helper()
		if got := len(r.votes()); got != votes {
			t.Fatalf("%s: %d votes, want %d", when, got, votes)
		}
	}
	r.observe(first, nil, 0)
	expect("before the vector is held", 0)
	r.markHeld(func([]VectorEntry) bool { return true })
	expect("after the vector is held", 1)
	if r.finishRound(time.Second) {
		t.Fatal("the recovery ended after one round")
	}
	r.observe(first, nil, time.Second-1)
	expect("after an echo from before round 2", 0)
	r.observe(first, nil, time.Second)
	expect("after an echo from round 2", 1)

	r.observe(quorum.Vote{Name: "a", Is: Incarnation{Number: 2, Origin: 2}}, nil, time.Minute)
	expect("after the witness was replaced", 0)
	if r.finishRound(time.Minute) {
		t.Error("a replaced witness did not restart round 2")
	}
}

func TestOwnWatermarkWaitsForTheRollbackCheck(t *testing.T) {
	r := newRollbackCheck(&Config{Origin: 9, Watermarks: map[Origin]Position{9: pos(4, 7)}, Members: &Membership{}})
	if at, ok := r.watermarkToStore(pos(5, 1), true); ok {
		t.Fatalf("%v is stored before the check has passed", at)
	}
	r.passed = true
	at, ok := r.watermarkToStore(pos(5, 1), true)
	if !ok || r.isStoredFor(5) {
		t.Fatal("the passed check must be stored before it counts")
	}
	if r.watermarkStored(at); !r.isStoredFor(5) {
		t.Error("the stored check does not count")
	}
}

func TestRollbackShowsInTheVector(t *testing.T) {
	before := map[Origin]Position{1: pos(5, 7)}
	for _, tc := range []struct {
		name   string
		entry  VectorEntry
		intact bool
	}{
		{"the same position", VectorEntry{Origin: 1, At: pos(5, 7), Based: true}, true},
		{"a later epoch", VectorEntry{Origin: 1, At: pos(6, 0), Based: true}, true},
		{"a later epoch after a gap", VectorEntry{Origin: 1, At: pos(7, 0), Past: pos(5, 7)}, true},
		{"fewer records", VectorEntry{Origin: 1, At: pos(5, 6), Based: true}, false},
		{"a later epoch that hides a loss", VectorEntry{Origin: 1, At: pos(7, 9), Past: pos(5, 6)}, false},
		{"the stream is missing", VectorEntry{Origin: 2, At: pos(5, 7), Based: true}, false},
	} {
		if got := statesAll([]VectorEntry{tc.entry}, before); got != tc.intact {
			t.Errorf("%s: statesAll is %v", tc.name, got)
		}
	}
}

// TestStaticMemberAnnouncesOnlyStoredState bootstraps a cluster of one, and watches the member between commits.
func TestStaticMemberAnnouncesOnlyStoredState(t *testing.T) {
	members := &Membership{Names: []string{"a"}, Fresh: ClusterID{1}}
	c := New(Config{Origin: 9, Epoch: 5, Name: "a", ForgetAfter: time.Hour, Members: members}, 0, 0)
	var stored MemberConfigState
	for now := time.Duration(0); !c.Synced(); now += TickWithin {
		if now > time.Second {
			t.Fatal("the member did not bootstrap its cluster")
		}
		c.Tick(now, 0)
		commit := c.Ready(now).Commit
		if r := c.membership.config(); r.Whole != stored.Whole || r.Vote != stored.Vote || r.List != stored.List {
			t.Fatalf("the member announces %+v, but has stored %+v", r, stored)
		}
		if commit != nil && commit.Roll != nil {
			stored = *commit.Roll
		}
		c.Advance()
	}
}
