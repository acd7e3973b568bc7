package gossip

import (
	"testing"
	"time"

	"rescind/gossip/internal/quorum"
)

// staticMember returns the membership of the node "a" of the list a, b, c. The node has origin 9 and is in epoch 5.
func staticMember(watermarks map[Origin]Position) *staticMembership {
	members := &Membership{Names: []string{"a", "b", "c"}}
	cfg := Config{Origin: 9, Epoch: 5, Name: "a", ForgetAfter: time.Hour, Watermarks: watermarks, Members: members}
	return New(cfg, 0, 0).membership.(*staticMembership)
}

func TestOnlyAPeersVectorMayWaitForItsCommit(t *testing.T) {
	s := staticMember(nil)
	m := s.state
	m.finishCommit(m.beginCommit(0))
	s.tally.takeStale()
	if m.recordVector("b", nil); m.needsCommit(persistView-1) || !m.needsCommit(persistView) {
		t.Error("a peer's version vector must be committed after persistView")
	}
	if m.markIntact(); !m.needsCommit(0) || !s.tally.takeStale() {
		t.Error("a change must be committed at once, and must invalidate the tally")
	}
	commit := m.beginCommit(0)
	if m.isIntact() {
		t.Error("the directory counts as intact before that is durable")
	}
	if m.finishCommit(commit); !m.isIntact() || m.beginCommit(0) != nil {
		t.Error("after the commit, the directory must be intact, and nothing is left to commit")
	}
}

func TestRosterAcceptsOnlyListedNames(t *testing.T) {
	roster := staticMember(nil).roster
	for name, want := range map[string]bool{"b": true, "x": false} {
		if roster.accepts(0, nil, Message{Body: &Heartbeat{Name: name, MemberConfig: &MemberConfig{}}}) != want {
			t.Errorf("%s: accepts is %v", name, !want)
		}
	}
	if notes := roster.refusalNotes(); len(notes) != 1 {
		t.Errorf("the notes are %q, want one about x", notes)
	}
}

func TestRecoveryTakesTwoRounds(t *testing.T) {
	var r witnessRounds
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
	r := staticMember(map[Origin]Position{9: pos(4, 7)}).rollback
	if at, ok := r.watermarkToStore(pos(5, 1)); ok {
		t.Fatalf("%v is stored before the check has passed", at)
	}
	r.waive()
	at, ok := r.watermarkToStore(pos(5, 1))
	if !ok || r.isPassDurable() {
		t.Fatal("the passed check must be stored before it counts")
	}
	if r.watermarkStored(at); !r.isPassDurable() {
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
		if r := c.membership.config(); r.Intact != stored.Intact || r.Vote != stored.Vote || r.List != stored.List {
			t.Fatalf("the member announces %+v, but has stored %+v", r, stored)
		}
		if commit != nil && commit.MemberConfig != nil {
			stored = *commit.MemberConfig
		}
		c.Advance()
	}
}
