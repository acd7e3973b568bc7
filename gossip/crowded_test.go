package gossip

import (
	"testing"
	"time"

	"rescind/gossip/internal/wire"
)

// TestCrowdedOutIsCounted: what there is no room to remember of other members is counted, so that people are told.
func TestCrowdedOutIsCounted(t *testing.T) {
	now := time.Second
	tellsOf := func(streams Origin) Message {
		var views []VectorEntry
		for o := range streams {
			views = append(views, VectorEntry{Origin: 100 + o, At: pos(5, 1)})
		}
		return Message{From: 3, Epoch: 5, Body: &Heartbeat{N: 1, Views: views}}
	}
	newCore := func(peers int) *Core {
		return New(Config{Origin: 9, Epoch: 20, ForgetAfter: time.Hour, MaxPeers: peers}, now, 0)
	}

	c := newCore(0)
	c.Step(now, tellsOf(maxIntroduced+10))
	if n := c.Refused().Newcomers; n != 10 {
		t.Errorf("%d streams that one member has told of are refused, want 10", n)
	}
	c = newCore(4)
	if c.Step(now, tellsOf(10)); c.Crowded().Hidden == 0 {
		t.Error("streams for which there is no room are not counted")
	}
	c = newCore(0)
	for o := range Origin(maxDeparted + 7) {
		c.peers.bury(1000+o, tombstone{at: pos(5, 1), heardAt: now, left: true, admitted: true})
	}
	if c.peers.tidy(now); c.Crowded().Untold != 7 {
		t.Errorf("newcomers are not told of %d members that left, want 7", c.Crowded().Untold)
	}
	c = newCore(0)
	c.Step(now, tellsOf(maxIntroduced))
	teller := c.peers.get(3)
	for o := Origin(0); len(teller.views) < wire.MaxVectorEntries; o++ {
		teller.views[5000+o] = VectorEntry{}
	}
	if teller.recordEntry(VectorEntry{Origin: 1}) {
		t.Error("there is room for any number of views")
	}
	c = newCore(0)
	c.Step(now, tellsOf(1))
	for o := range Origin(maxTombstones) {
		c.peers.tombstones[1000+o] = tombstone{}
	}
	gone := c.peers.get(100)
	gone.stored.loaded = true
	if c.peers.retire(now, gone); c.Crowded().Aside != 1 || len(c.commits.forgotten) != 1 {
		t.Errorf("%d entries that are dropped are counted, and %d are taken from the disk; want 1",
			c.Crowded().Aside, len(c.commits.forgotten))
	}
}

// TestMembersAreChecked: a list of members has one name, or three to nine that differ.
func TestMembersAreChecked(t *testing.T) {
	names := []string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"}
	for n := range names {
		if ok := CheckMembers(names[:n]) == nil; ok != (n == 1 || n >= 3 && n <= MaxMembers) {
			t.Errorf("a list of %d members is accepted: %v", n, ok)
		}
	}
	if CheckMembers(names) == nil || CheckMembers([]string{"a", "a", "b"}) == nil {
		t.Error("a list of ten, or one with a name twice, is accepted")
	}
}
