package gossip

import (
	"testing"
	"time"

	"rescind"
)

// TestNoMemberIsNameless checks that a stored member without a name is listed by its origin, and that a peer which
// was only reported is not listed.
func TestNoMemberIsNameless(t *testing.T) {
	c := New(Config{Origin: 1, Epoch: 9, ForgetAfter: time.Hour, Watermarks: map[Origin]Position{2: pos(5, 3)}}, 0, 0)
	c.Step(0, Message{
		From: 3, Epoch: 4, Body: &Heartbeat{N: 1, Name: "n3", Vector: []VectorEntry{{Origin: 4, At: pos(7, 1), Based: true}}},
	})
	names := map[Origin]string{}
	for _, m := range c.Members(0) {
		names[m.Origin] = m.Name
	}
	for o, want := range map[Origin]string{2: Origin(2).String(), 3: "n3", 4: ""} {
		if names[o] != want {
			t.Errorf("the member with the origin %v is called %q, want %q", o, names[o], want)
		}
	}
}

// TestRemovedMember checks that only a fresh heartbeat lists a removed member again. A report, an old heartbeat or a
// restart does not. The version vector still has its true age, so other nodes keep listing it.
func TestRemovedMember(t *testing.T) {
	const wall = rescind.Millis(1_790_000_000_000)
	cfg := Config{
		Origin: 1, Epoch: 9, ForgetAfter: time.Hour,
		Watermarks: map[Origin]Position{2: pos(5, 3)}, Notes: map[Origin]StoredPeer{2: {Name: "n2", Epoch: 5}},
	}
	c, now := New(cfg, 0, wall), time.Minute
	beat := func(n uint64, sent time.Duration) Message {
		return Message{From: 2, Epoch: 5, Clock: wall.Add(sent), Body: &Heartbeat{N: n, Name: "n2", Head: 3}}
	}
	listed := func() bool { return c.Members(now)[0].Name == "n2" }
	c.Step(0, beat(1, 0))
	if c.Remove(0, "n2") == nil || c.Remove(now, "n7") == nil {
		t.Fatal("a reachable or unknown member is removed")
	}
	if err := c.Remove(now, "n2"); err != nil {
		t.Fatal(err)
	}
	if v := c.membership.vector(now)[1]; v.Age != now || v.Left || v.At != (pos(5, 3)) {
		t.Errorf("others are told %+v", v)
	}
	c.MarkFirstNode()
	if asOf, known := c.Staleness(now); !known || asOf != now || !c.Status().Counted {
		t.Errorf("the last node is complete as of %v (known: %t); it acknowledges: %t", asOf, known, c.Status().Counted)
	}
	cfg.Notes = c.Ready(now).Commit.Notes
	for _, life := range []string{"the same life", "the next life"} {
		indirect := VectorEntry{Origin: 2, At: pos(5, 3), Based: true, Counts: true, Age: 2 * time.Second}
		c.Step(now, Message{From: 3, Epoch: 4, Body: &Heartbeat{N: 1, Name: "n3", Vector: []VectorEntry{indirect}}})
		if c.Step(now, beat(2, time.Second)); listed() {
			t.Errorf("in %s, an indirect report or a replay lists it again", life)
		}
		if c.Step(now, beat(3, now)); !listed() {
			t.Errorf("in %s, it does not count although it is back", life)
		}
		c = New(cfg, 0, wall)
	}
	cfg.Name, cfg.Members = "n1", &Membership{Names: []string{"n1", "n2", "n3"}}
	if New(cfg, 0, wall).Remove(now, "n2") == nil {
		t.Error("a named member is removed")
	}
}

// TestGreetsOnceConnected checks that a new route triggers a heartbeat only while the node has met no peer.
func TestGreetsOnceConnected(t *testing.T) {
	const wall = 1_790_000_000_000
	c := New(Config{Origin: 1, Epoch: 1, Name: "new", ForgetAfter: time.Hour}, time.Second, wall)
	greets := func(now time.Duration) bool {
		c.Ready(now)
		c.Connected()
		c.Tick(now, wall)
		return len(c.Ready(now).Send) > 0
	}
	if !greets(time.Second) || !greets(time.Second+TickWithin) {
		t.Error("no heartbeat")
	}
	hello := &Heartbeat{N: 1, Name: "old", Clock: wall}
	c.Step(time.Second+TickWithin, Message{From: 2, Epoch: 1, Clock: wall, Body: hello})
	if greets(time.Second + 2*TickWithin) {
		t.Error("a heartbeat before its time, though a member was met")
	}
}
