package gossip

import (
	"fmt"
	"testing"
	"time"

	"rescind"
	"rescind/internal/protocol/identity"
	"rescind/internal/protocol/recordfmt"
)

func freshRecords(from, n int) []rescind.Record {
	records := make([]rescind.Record, n)
	for i := range records {
		records[i] = rescind.Record{
			Digest: recordfmt.MakeDigest(
				rescind.ScopeJTI,
				1,
				uint64(from+i)<<8,
			), IssuedBefore: rescind.Ever, ExpiresAt: 1 << 41,
		}
	}
	return records
}

// With more peers than MACs in a batch, each peer gets one message with its own MAC, also when the batch is resent.
func TestBatchesToMany(t *testing.T) {
	a, b := twoWithKeys(t)
	for i := range 150 {
		public := identity.Of([identity.SeedSize]byte{9, byte(i)}).Public()
		p := a.peers.add(2*time.Second, Origin(identity.OriginOf(public)), false)
		p.keys.public = public
		p.admission.admit()
	}
	a.Ready(2 * time.Second)
	a.Propose(freshRecords(0, 3))
	sent := a.Ready(2 * time.Second).Send
	if len(sent) != 151 {
		t.Fatalf("%d messages, want one for each peer", len(sent))
	}

	a.Expedite(2 * time.Second)
	a.resender.resend(urgentAcks{lacking: []Origin{b.cfg.Origin}, holder: 0, heldByAll: 0})
	resent := a.Ready(2 * time.Second).Send
	if len(resent) != 1 {
		t.Fatalf("%d messages are resent to one peer", len(resent))
	}
	for _, out := range append(sent, resent...) {
		if out.To != b.cfg.Origin {
			continue
		}
		m, err := Decode(out.Message.Append(nil))
		if err != nil {
			t.Fatal(err)
		}
		b.Step(2*time.Second, m)
	}
	if p := b.peers.get(a.cfg.Origin); p.current.stream.received != 3 || b.refused.Numbers != 0 {
		t.Errorf("%d of 3 have their numbers, %d are taken for forged", p.current.stream.received, b.refused.Numbers)
	}
}

// Records get sequence numbers only from a batch that their origin authenticated. A forged batch is counted.
func TestForgedBatch(t *testing.T) {
	a, b := twoWithKeys(t)
	p := b.peers.get(a.cfg.Origin)
	a.Ready(2 * time.Second)
	a.Propose(freshRecords(0, 1))
	sent := a.Ready(2 * time.Second).Send[0].Message
	for what, change := range map[string]func(m *Message, b *Batch){
		"other records":  func(_ *Message, b *Batch) { b.Records = freshRecords(9, 1) },
		"another number": func(_ *Message, b *Batch) { b.First++ },
		"another length": func(_ *Message, b *Batch) { b.Head += 5 },
		"without codes":  func(_ *Message, b *Batch) { b.MACs = nil },
		"other codes":    func(_ *Message, b *Batch) { b.MACs = make([]uint64, 20) },
	} {
		refused, body := b.refused.Numbers, *sent.Body.(*Batch)
		m := sent
		m.Body = &body
		change(&m, &body)
		b.Step(2*time.Second, m)
		if s := &p.current.stream; s.received != 0 || s.head != 0 || b.refused.Numbers != refused+1 {
			t.Errorf("%s: up to %d of %d are taken, %d are refused", what, s.received, s.head, b.refused.Numbers-refused)
		}
	}
	b.Step(2*time.Second, sent)
	if p.current.stream.received != 1 {
		t.Error("the true one is refused")
	}
}

// Gossip can deliver a batch late, when its writer has admitted the receiver meanwhile.
func TestAnOvertakenBatchWithoutAMACIsNoForgery(t *testing.T) {
	a, b := twoWithKeys(t)
	a.Ready(2 * time.Second)
	a.Propose(freshRecords(0, 1))
	early := a.Ready(2 * time.Second).Send[0].Message
	early.Body.(*Batch).MACs = nil

	a.Tick(3*time.Second, 0)
	for _, out := range a.Ready(3 * time.Second).Send {
		if _, isHeartbeat := out.Message.Body.(*Heartbeat); isHeartbeat {
			b.Step(3*time.Second, out.Message)
		}
	}
	b.Step(3*time.Second, early)
	if received := b.peers.get(a.cfg.Origin).current.stream.received; received != 0 || b.refused.Numbers != 0 {
		t.Errorf("%d records have their numbers, and %d batches count as forged; want neither", received, b.refused.Numbers)
	}
}

// A writer can tell a peer that it counts as a member before the peer's echo has admitted it.
func TestAFirstBatchBeforeTheAdmissionIsNoForgery(t *testing.T) {
	for why, count := range map[string]func(writer, receiver *peer){
		"another member reports it": func(_, receiver *peer) { receiver.admission.noteReport() },
		"both use the shared log": func(writer, receiver *peer) {
			writer.current.stream.joinSharedLog()
			receiver.current.stream.joinSharedLog()
		},
	} {
		a, b := twoWithKeys(t)
		receiver := a.peers.get(b.cfg.Origin)
		receiver.admission.admitted = false
		count(b.peers.get(a.cfg.Origin), receiver)
		a.Ready(2 * time.Second)
		a.Propose(freshRecords(0, 1))
		b.Step(2*time.Second, a.Ready(2 * time.Second).Send[0].Message)
		if b.refused.Numbers != 0 {
			t.Errorf("%s: the batch counts as forged", why)
		}
	}
}

// A third party's records are trusted only if they were requested, and only within the length that the origin has
// stated.
func TestAnswersOfThirdMembers(t *testing.T) {
	now := time.Second
	c := New(Config{Origin: 9, Epoch: 20, ForgetAfter: time.Hour}, now, 0)
	answer := func(from uint64, n int) {
		reply := &RangeReply{Origin: 3, Epoch: 5, From: from, Records: freshRecords(int(from), n)}
		c.Step(now, Message{From: 4, Epoch: 5, Body: reply})
	}
	hear := func(n uint64) {
		c.Step(now, Message{From: 3, Epoch: 5, Body: &Heartbeat{N: n, Head: 2}})
		claims := VectorEntry{Origin: 3, At: pos(5, 7), Based: true}
		c.Step(now, Message{From: 4, Epoch: 5, Body: &Heartbeat{N: n, Vector: []VectorEntry{claims}}})
	}
	hear(1)
	p := c.peers.get(3)
	if answer(1, 2); p.current.stream.received != 0 {
		t.Error("an answer that nobody has asked for is believed")
	}
	for n := uint64(2); p.current.repair.gap.awaited != 4; n++ {
		if now += 20 * time.Millisecond; now > 3*time.Second {
			t.Fatal("the third member is never asked")
		}
		hear(n)
		c.Tick(now, 0)
	}
	if answer(1, 3); p.current.stream.received != 0 {
		t.Error("more is believed than there is by the origin's word")
	}
	if answer(1, 2); p.current.stream.received != 2 {
		t.Error("what it was asked for is not believed")
	}
}

// BenchmarkBatch measures sending a batch to one peer and processing it there, without the network.
func BenchmarkBatch(b *testing.B) {
	for _, n := range []int{1, 64, 4096} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			from, to := twoWithKeys(b)
			records := freshRecords(0, n)
			for b.Loop() {
				from.Propose(records)
				for _, out := range from.Ready(2 * time.Second).Send {
					to.Step(2*time.Second, out.Message)
				}
				from.Advance()
				to.Ready(3 * time.Second)
				to.Advance()
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/record")
		})
	}
}

// Single records are not signed, so this node cannot verify records that a third party supplies. It starts
// anti-entropy at once with their origin, or with another peer if the origin is unreachable.
func TestToldByAThirdMember(t *testing.T) {
	for name, c := range map[string]struct {
		silence time.Duration
		want    Origin
	}{"it is there": {0, 3}, "it is silent": {time.Minute, 5}} {
		now := time.Hour
		core := New(Config{Origin: 9, Epoch: 20, ForgetAfter: time.Hour}, now, 0)
		core.readiness.caughtUp, core.antiEntropy.nextAt, core.antiEntropy.round.with = true, 2*now, 3 // 4 is next in turn
		for _, o := range []Origin{3, 4, 5} {
			p := core.peers.add(now, o, false)
			p.watermarks.resumeAt(pos(5, 0), true)
			p.current.echo.record(echo{}, false)
			p.current.claims.confirmEpoch()
			p.admission.admit()
		}
		p := core.peers.get(3)
		p.liveness, p.current.repair.gap.asked = lastSeenAt(now-c.silence), map[Origin]int{4: 2}
		p.current.stream.stateHead(2)
		reply := &RangeReply{Origin: 3, Epoch: 5, From: 1, Records: freshRecords(1, 2)}
		core.Step(now, Message{From: 4, Epoch: 5, Body: reply})
		core.Tick(now, 0)
		begun, received := core.Ready(now).Compares, p.current.stream.received
		if received != 2 || len(begun) != 1 || begun[0].with != c.want {
			t.Errorf("%s: up to %d is believed, comparisons %+v, want one with %v", name, received, begun, c.want)
		}
	}
}
