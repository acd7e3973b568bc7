package gossip

import (
	"slices"
	"testing"
	"time"

	"rescind"
	"rescind/internal/protocol/identity"
	"rescind/internal/protocol/recordfmt"
)

// twoWithKeys returns two cores that know each other's keys and have echoed each other.
func twoWithKeys(t testing.TB) (a, b *Core) {
	t.Helper()
	core := func(i byte) *Core {
		key := identity.Of([identity.SeedSize]byte{i})
		return New(Config{Origin: Origin(key.Origin()), Key: key, Epoch: 5, ForgetAfter: time.Hour}, 1, 1_790_000_000_000)
	}
	a, b = core(1), core(2)
	for now := time.Duration(1); now < 2*time.Second; now += 50 * time.Millisecond {
		for _, c := range []*Core{a, b} {
			c.Tick(now, 1_790_000_000_000)
		}
		exchange(t, now, a, b)
		exchange(t, now, b, a)
	}
	return a, b
}

// exchange delivers a's pending messages to b, through the codec.
func exchange(t testing.TB, now time.Duration, a, b *Core) (acks []*Ack) {
	t.Helper()
	r := a.Ready(now)
	for _, out := range r.Send {
		m, err := Decode(out.Message.Append(nil))
		if err != nil {
			t.Fatal(err)
		}
		if ack, ok := m.Body.(*Ack); ok {
			acks = append(acks, ack)
		}
		b.Step(now, m)
	}
	if r.Commit != nil {
		a.Advance()
	}
	return acks
}

// TestForgedAcknowledgements checks that an acknowledgement counts only if its sender created it for this position,
// this epoch and this node.
func TestForgedAcknowledgements(t *testing.T) {
	a, b := twoWithKeys(t)
	a.Propose(
		slices.Repeat(
			[]rescind.Record{
				{Digest: recordfmt.MakeDigest(rescind.ScopeJTI, 1, 1<<8), IssuedBefore: rescind.Ever, ExpiresAt: 1 << 41},
			},
			3,
		),
	)
	from := b.cfg.Origin
	if m := a.Members(2 * time.Second); len(m) != 1 || !m[0].Counts {
		t.Fatalf("members %+v", m)
	}
	forged := &Ack{At: pos(5, 3)}
	a.Step(2*time.Second, Message{From: from, Epoch: 5, Body: forged})
	exchange(t, 2*time.Second, a, b)
	if acks := a.Ready(2 * time.Second).Acks; len(acks) > 0 || a.peers.get(from).current.vector.ackedUpTo() != 0 {
		t.Errorf("a forged acknowledgement counts: %v", acks)
	}
	if got := a.Stats().Refused.Acks; got != 1 {
		t.Errorf("%d are counted as refused, want 1", got)
	}
	var real []*Ack
	for now := 2 * time.Second; now < 3*time.Second; now += 5 * time.Millisecond {
		b.Tick(now, 1_790_000_000_000)
		real = append(real, exchange(t, now, b, a)...)
	}
	if len(real) == 0 || a.peers.get(from).current.vector.ackedUpTo() != 3 || a.Stats().Refused.Acks != 1 {
		t.Fatalf("%d acknowledgements have come, up to %d; %d were refused",
			len(real), a.peers.get(from).current.vector.ackedUpTo(), a.Stats().Refused.Acks)
	}
	changed := *real[0]
	changed.At.Seq++
	a.own.extend(make([]rescind.Record, 1))
	a.Step(3*time.Second, Message{From: from, Epoch: 5, Body: &changed})
	if a.peers.get(from).current.vector.ackedUpTo() != 3 {
		t.Error("an acknowledgement of another position counts")
	}
}

// TestEpochByIndirectReport checks that a reported epoch is retracted, on disk too, once its origin echoes a later
// heartbeat from a lower epoch. A message that may be older than the report retracts nothing.
func TestEpochByIndirectReport(t *testing.T) {
	c := New(Config{Origin: 9, Epoch: 20, ForgetAfter: time.Hour, Watermarks: map[Origin]Position{3: pos(1<<62, 7)}}, 1, 0)
	says := func(now time.Duration, echo uint64) {
		c.Step(
			now,
			Message{
				From:  3,
				Epoch: 5,
				Body:  &Heartbeat{N: uint64(now), Head: 2, Vector: []VectorEntry{{Origin: 9, At: pos(20, 0), Echo: echo}}},
			},
		)
	}
	c.Tick(1, 0)
	says(2, 0)
	if h := heldOf(t, c, 3); h.At.Epoch != 1<<62 {
		t.Errorf("a word that may be from before has effect: %+v", h)
	}
	c.Tick(time.Second, 0) // the second heartbeat
	says(time.Second+1, c.heartbeats.sent())
	if h := heldOf(t, c, 3); h.At.Epoch != 5 || h.Covers(pos(5, 1)) {
		t.Errorf("its own word: %+v", h)
	}
	if got := c.Stats().Refused.Epochs; got != 1 {
		t.Errorf("%d epochs are counted as refused", got)
	}
	r := c.Ready(2 * time.Second)
	if r.Commit == nil || len(r.Commit.Forget) != 1 || len(r.Commit.Watermarks) != 0 {
		t.Errorf("the disk goes on saying so: %+v", r.Commit)
	}

	// A report cannot change an epoch that the member itself has confirmed.
	c.Step(2*time.Second, Message{From: 4, Epoch: 5, Body: &Heartbeat{N: 1, Vector: []VectorEntry{
		{Origin: 3, At: pos(1<<62, 1<<60), Past: pos(1<<61, 1), Based: true, Left: true}}}})
	if h := heldOf(t, c, 3); h.At.Epoch != 5 {
		t.Errorf("after another's word: %+v", h)
	}
	for _, m := range c.Members(2 * time.Second) {
		if m.Origin == 3 && m.Left {
			t.Error("it has left by another's word")
		}
	}
}

// invention returns a heartbeat of member 3 that reports eight origins which do not exist.
func invention() Message {
	var views []VectorEntry
	for o := range Origin(8) {
		views = append(views, VectorEntry{Origin: 100 + o, At: pos(5, 1)})
	}
	return Message{From: 3, Epoch: 5, Body: &Heartbeat{N: 1, Vector: views}}
}

// TestMembersDisplaceTheInvented checks that a node with a signed heartbeat displaces peers that were only reported.
func TestMembersDisplaceTheInvented(t *testing.T) {
	now := time.Second
	c := New(Config{Origin: 9, Epoch: 20, ForgetAfter: time.Hour, MaxPeers: 4}, now, 0)
	c.Step(now, invention())
	if len(c.peers.byOrigin) != 4 {
		t.Fatalf("%d are remembered, want 4", len(c.peers.byOrigin))
	}
	for o := range Origin(3) {
		c.Step(now, Message{From: 4 + o, Epoch: 5, Body: &Heartbeat{N: 1}})
		if c.peers.get(4+o) == nil {
			t.Errorf("there is no capacity for member %v", 4+o)
		}
	}
	c.Step(now, Message{From: 8, Epoch: 5, Body: &Heartbeat{N: 1}})
	if c.peers.get(8) != nil || c.Stats().TurnedAway != 1 {
		t.Error("a member that speaks is displaced")
	}
}

// TestTheInventedTakeNoPlace checks that peers which were only reported do not count towards Config.MaxMembers.
func TestTheInventedTakeNoPlace(t *testing.T) {
	now := time.Second
	c := New(Config{Origin: 9, Epoch: 20, ForgetAfter: time.Hour, MaxMembers: 4}, now, 0)
	c.Step(now, invention())
	for o := range Origin(2) {
		if c.Step(now, Message{From: 4 + o, Epoch: 5, Body: &Heartbeat{N: 1}}); c.peers.get(4+o) == nil {
			t.Errorf("there is no capacity for member %v", 4+o)
		}
	}
	c.Step(now, Message{From: 6, Epoch: 5, Body: &Heartbeat{N: 1}})
	if c.peers.get(6) != nil || c.Stats().TurnedAway != 1 {
		t.Error("a fifth member is let in")
	}
}
