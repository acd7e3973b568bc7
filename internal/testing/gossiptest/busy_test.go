package gossiptest

import (
	"fmt"
	"testing"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/testing/fixtures"
)

// load describes how busy a cluster is. Rate times latency is the number of records in transit, each of which looks
// like a difference to anti-entropy.
type load struct {
	perSecond int
	latency   time.Duration
	within    time.Duration // the time within which an anti-entropy pass must end
}

// loads returns the loads to try. Without -sim.large, each rate meets one latency. The quick sample has
// only the lower rate.
func loads() []load {
	all := []load{
		{1_000, 40 * time.Millisecond, 4 * time.Second},
		{10_000, 4 * time.Millisecond, 2 * time.Second},
		{1_000, 2 * time.Millisecond, time.Second},
		{10_000, 40 * time.Millisecond, 10 * time.Second},
	}
	if *large {
		return all
	}
	return all[:fixtures.Sample(1, 2)]
}

func (l load) String() string { return fmt.Sprintf("%d a second over %v", l.perSecond, l.latency) }

// stock gives the nodes the same 100,000 records, and returns another record that an anti-entropy pass reaches
// last.
func (s scenario) stock(nodes []*node) (last rescind.Record) {
	for range 100_000 {
		r := rescind.Record{
			Digest:       recordfmt.MakeDigest(rescind.ScopeJTI, s.rng.Uint64(), s.rng.Uint64()),
			IssuedBefore: rescind.Ever, ExpiresAt: s.expiry(),
		}
		for _, n := range nodes {
			n.set.Merge(r)
		}
		last.ExpiresAt = max(last.ExpiresAt, r.ExpiresAt)
	}
	last.Digest, last.IssuedBefore = recordfmt.MakeDigest(rescind.ScopeJTI, 1<<64-1, 0), rescind.Ever
	return last
}

func (n *node) synced() bool { return n.core != nil && n.core.Synced() }

// busyUntil lets n0 and n1 revoke until done returns true, and fails if that takes too long in virtual time.
func (s scenario) busyUntil(l load, within time.Duration, done func() bool) {
	s.t.Helper()
	began, written := s.now, s.next
	for !done() {
		if s.now-began > within {
			s.t.Fatalf("not within %v", within)
		}
		for float64(s.next-written) < float64(l.perSecond)*(s.now-began).Seconds() {
			s.writes(s.rng.IntN(2), 1)
		}
		if err := s.turn(); err != nil {
			s.t.Fatal(err)
		}
	}
	s.t.Logf("after %v and %d KB of comparisons", s.now-began, s.compared/1000)
}

// In a busy cluster, a starting node becomes ready, and still finds the records that its snapshot omitted.
func TestReadyWhileOthersWrite(t *testing.T) {
	t.Parallel()
	for _, l := range loads() {
		t.Run(l.String(), func(t *testing.T) {
			s := behindAfterRestart(t)
			omitted := s.stock(s.nodes[:2])
			s.nodes[0].set.Merge(omitted)
			s.nodes[1].set.Merge(omitted)
			s.hidden, s.latency = omitted.Digest, l.latency
			s.up(2)
			s.busyUntil(l, l.within, s.nodes[2].synced)
			if !s.nodes[2].refuses(omitted) {
				t.Error("n2 is ready without the record that its transfer has left out")
			}
		})
	}
}

func TestRepairedWhileOthersWrite(t *testing.T) {
	t.Parallel()
	for _, l := range loads() {
		t.Run(l.String(), func(t *testing.T) {
			s := newScenario(t, 3)
			s.lasting, s.latency = true, l.latency
			skipped := s.stock(s.nodes)
			s.nodes[0].set.Merge(skipped)
			s.nodes[1].set.Merge(skipped)
			s.busyUntil(l, 6*time.Second+2*l.within, func() bool { return s.nodes[2].refuses(skipped) })
		})
	}
}

// During this snapshot transfer, each stream grows by more than the repair logs hold, and some batches are lost.
func TestTransferOutlastsTheLogs(t *testing.T) {
	if !*large {
		t.Skip("writes more than 280,000 records; run it with -sim.large")
	}
	t.Parallel()
	s, l := behindAfterRestart(t), load{perSecond: 20_000, latency: 40 * time.Millisecond}
	s.busyUntil(l, time.Minute, func() bool { return s.next > 140_000 })
	s.scanPart, s.latency = 2048, l.latency
	transfers, began := 0, s.next
	s.lose = func(b gossip.Body) bool {
		if r, is := b.(*gossip.StateReply); is && r.Done {
			transfers++
		}
		_, is := b.(*gossip.Batch)
		return is && s.rng.IntN(1000) == 0
	}
	s.up(2)
	s.busyUntil(l, time.Minute, func() bool { return transfers > 0 })
	if s.next-began < 140_000 {
		t.Fatalf("the transfer is too short for this test: %d records came meanwhile", s.next-began)
	}
	s.busyUntil(l, 20*time.Second, s.nodes[2].synced)
	s.busyUntil(load{}, 3*time.Second, func() bool { return s.nodes[2].set.Len() == len(s.written) })
	if transfers != 1 {
		t.Errorf("%d transfers of the state", transfers)
	}
}

// Records that arrive during a repair must not need another repair, however slow the reply is.
func TestRepairEndsWhileOthersWrite(t *testing.T) {
	t.Parallel()
	for _, l := range append(loads(), load{perSecond: 2_000, latency: 300 * time.Millisecond}) {
		t.Run(l.String(), func(t *testing.T) {
			s := newScenario(t, 3)
			s.lasting, s.latency = true, l.latency
			began, repaired := s.now, s.now
			s.lose = func(b gossip.Body) bool {
				if _, is := b.(*gossip.RangeRequest); is {
					repaired = s.now
				}
				_, is := b.(*gossip.Batch)
				return is && s.now < began+500*time.Millisecond && s.rng.IntN(2) == 0
			}
			s.busyUntil(l, 4*time.Second, func() bool { return s.now > repaired+time.Second })
		})
	}
}

// If a member never lets an anti-entropy pass advance, a starting node tries another member.
func TestReadyBesideAMemberThatCutsEveryRound(t *testing.T) {
	t.Parallel()
	for cutter := range 2 {
		s := behindAfterRestart(t)
		s.alter = func(from int, b gossip.Body) {
			if c, is := b.(*gossip.Compare); is && from == cutter {
				c.Cut = true
			}
		}
		s.up(2)
		s.busyUntil(load{}, 2*time.Second, s.nodes[2].synced)
	}
}

// An anti-entropy round ends even if the peer keeps replying forever.
func TestRoundEndsWhateverIsAnswered(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 2)
	s.run(3 * time.Second) // Let the initial rounds finish.
	var first *gossip.Compare
	s.alter = func(from int, b gossip.Body) {
		if c, is := b.(*gossip.Compare); is && from == 0 && first == nil {
			first = c
		}
	}
	s.lose = func(b gossip.Body) bool { c, is := b.(*gossip.Compare); return is && c.Hop == 0 }
	s.busyUntil(load{}, time.Minute, func() bool { return first != nil })
	rogue := s.nodes[1]
	for hop, end := uint64(101), s.now+gossip.CompareSpan; s.now < end; hop += 2 {
		s.post(rogue, gossip.Outgoing{To: origin(0), Message: gossip.Message{
			From: rogue.origin, Epoch: rogue.disk.epoch, Clock: s.wall(rogue),
			Body: &gossip.Compare{Round: first.Round, Hop: hop, Parts: first.Parts},
		}})
		s.run(time.Second)
	}
	if s.nodes[0].core.Stats().Compared.Unanswered == 0 {
		t.Error("the round is still under way")
	}
}

// Heartbeats are relayed, but anti-entropy messages are not. Members that are reachable only through a relay cannot
// verify a snapshot. They must not keep a starting node from a member that can, even if another member truncates
// every round.
func TestReadyBehindCutLinks(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		nodes, cutter int
		unreachable   []int
		within        time.Duration
	}{
		{3, -1, []int{1}, 15 * time.Second},
		// The starting node may spend 16 anti-entropy rounds, or 7 s, on the member that truncates them.
		{4, 0, []int{1}, 20 * time.Second},
		{4, 2, []int{1}, 20 * time.Second},
		{5, -1, []int{1, 2, 3}, 30 * time.Second},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			s, late := newScenario(t, c.nodes), c.nodes-1
			s.lasting = true
			s.run(3 * time.Second)
			s.down(late)
			s.writes(0, 500)
			s.run(time.Second)
			s.down(0) // A restart discards the repair log, so that a snapshot is needed.
			s.up(0)
			s.run(3 * time.Second)
			for _, i := range c.unreachable {
				s.cut[[2]int{i, late}], s.cut[[2]int{late, i}] = never, never
			}
			// Slow the transfer down, so that the heartbeats of all members arrive before it ends.
			s.scanPart, s.latency = 20, 40*time.Millisecond
			s.alter = func(from int, b gossip.Body) {
				if step, is := b.(*gossip.Compare); is && from == c.cutter {
					step.Cut = true
				}
			}
			s.up(late)
			s.busyUntil(load{perSecond: 50}, c.within, s.nodes[late].synced)
		})
	}
}

// An anti-entropy pass restarts when the peer reports that it has caught up. A peer that reports this repeatedly
// and never replies must not be asked forever.
func TestReadyBesideAMemberThatKeepsCatchingUp(t *testing.T) {
	t.Parallel()
	s := behindAfterRestart(t)
	s.scanPart, s.latency = 20, 40*time.Millisecond
	rogue := s.nodes[1]
	var dropped gossip.Body
	s.alter = func(from int, b gossip.Body) {
		if from != rogue.index {
			return
		}
		switch b := b.(type) {
		case *gossip.Compare, *gossip.StateReply:
			dropped = b
		case *gossip.Heartbeat:
			if b.N%8 == 1 && b.Synced {
				lie := *b
				lie.Synced = false
				m := gossip.Message{From: rogue.origin, Epoch: rogue.disk.epoch, Clock: s.wall(rogue), Body: &lie}
				m.Sign(rogue.key)
				s.post(rogue, gossip.Outgoing{Message: m})
				dropped = b
			}
		}
	}
	s.lose = func(b gossip.Body) bool { return b == dropped }
	s.up(2)
	s.busyUntil(load{}, 20*time.Second, s.nodes[2].synced)
}
