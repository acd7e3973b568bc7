package gossiptest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/protocol/identity"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/storage/diskstore"
)

// step advances time by one tick, and checks the invariants on all running nodes.
func (s *Sim) step() error {
	if err := s.turn(); err != nil {
		return err
	}
	for _, n := range s.nodes {
		if n.core != nil {
			if err := s.check(n); err != nil {
				return err
			}
		}
	}
	return nil
}

// turn advances time by one tick. It delivers messages, completes commits, ticks the cores and processes their
// output.
func (s *Sim) turn() error {
	s.now += tick
	for _, d := range s.queue[s.now] {
		if n := s.nodes[d.to]; n.core != nil {
			m, err := gossip.DecodeBy(d.bytes, s.verify)
			if errors.Is(err, gossip.ErrUnsigned) {
				continue // The simulated attacker forged it (see rogue.go).
			}
			if err != nil {
				return fmt.Errorf("decode what was encoded: %w", err)
			}
			s.hears(n, m)
			n.core.Step(s.now, m)
			s.touched(n)
			if err := s.ready(n); err != nil {
				return err
			}
		}
	}
	delete(s.queue, s.now)
	for _, n := range s.nodes {
		s.loadEdits(n)
		if n.core == nil {
			if s.now >= n.upAt && s.mayStart(n) {
				s.open(n)
			}
			continue
		}
		if n.commit != nil && s.now >= n.commitAt {
			s.persist(n)
			n.core.Advance()
			s.touched(n)
		}
		s.reload(n)
		s.acknowledge(n)
		s.turnClock(n)
		if s.now >= n.tickAt {
			n.core.Tick(s.now, s.wall(n))
			n.tickAt, n.changed, n.works = n.core.Next(), true, true
		}
		if n.works || n.due != 0 && s.now >= n.due {
			if err := s.ready(n); err != nil {
				return err
			}
		}
		expiryTime, trusted := n.core.ExpiryTime(s.now)
		if !trusted {
			expiryTime = 0
		}
		n.set.Sweep(n.sweeps, expiryTime)
		n.sweeps++
		if n.sweeps%dropEvery == 0 {
			n.disk.trials = n.core.ClockTrials(s.now)
		}
		if trusted {
			s.keepClock(n, expiryTime)
		}
	}
	return s.broken
}

// touched notes that the core of n has received input. A core needs a Tick soon after any input, and touched schedules
// that Tick up to gossip.TickWithin later.
func (s *Sim) touched(n *node) {
	n.tickAt, n.changed, n.works = min(n.tickAt, s.now+gossip.TickWithin/tick*tick), true, true
}

// verify caches signature checks, so that each signature is verified once instead of at every receiver.
func (s *Sim) verify(public [identity.PublicSize]byte, msg []byte, sig [identity.SigSize]byte) bool {
	if _, known := s.verified[sig]; !known {
		if len(s.verified) > 1<<12 {
			clear(s.verified)
		}
		s.verified[sig] = identity.Verify(public, msg, sig)
	}
	return s.verified[sig]
}

// keepClock periodically stores the node's trusted time, and drops expired records from a real store. It drops them
// sooner than a real node would.
func (s *Sim) keepClock(n *node, expiryTime rescind.Millis) {
	if n.sweeps%dropEvery != 0 {
		return
	}
	n.disk.clock = expiryTime
	if n.dataDir != nil {
		s.broken = errors.Join(s.broken, n.dataDir.store.Drop(expiryTime),
			n.dataDir.store.KeepClock(diskstore.Clock{ExpiryTime: expiryTime}))
	}
}

// dropEvery is how often expired records are dropped from a real store: once for every dropEvery sweeps of the
// in-memory set.
const dropEvery = 200

// turnClock corrects a clock that has jumped, once the correction is due.
func (s *Sim) turnClock(n *node) {
	if n.rightAt != 0 && s.now >= n.rightAt {
		n.skew, n.rightAt = n.right, 0
	}
}

func (s *Sim) ready(n *node) error {
	for {
		r := n.core.Ready(s.now)
		n.works, n.due = false, r.Due
		for _, rec := range r.Apply {
			if !s.calm && s.rng.Float64() < s.opt.Skip && rec.ExpiresAt > s.trueTime().Add(recordfmt.BucketWidth) {
				s.skipped[rec.Digest] = true
				s.note("n%d skips %v", n.index, rec.Digest)
				continue
			}
			n.set.Merge(rec)
		}
		expiryTime, trusted := n.core.ExpiryTime(s.now)
		for _, rec := range r.Missing {
			if !trusted || !rec.IsPastRetention(expiryTime) {
				n.set.Merge(rec)
			}
		}
		if err := s.checkAcks(n, r.Acks); err != nil {
			return err
		}
		for _, out := range r.Send {
			s.post(n, out)
		}
		if r.Commit != nil {
			n.commit = r.Commit
			n.commitAt = s.now + s.slowly(n, s.upTo(s.opt.Commit))
		}
		for _, scan := range r.Scans {
			records, next, done := n.set.Scan(scan.Cursor, min(s.scanPart, scan.Most))
			records = slices.DeleteFunc(records, func(r rescind.Record) bool { return r.Digest == s.hidden })
			n.core.Scanned(scan, records, next, done)
		}
		for _, c := range r.Compares {
			n.core.Compared(s.now, c, c.Against(n.set, recordfmt.FirstUnswept(s.wall(n), gossip.CompareSpan)))
		}
		if len(r.Scans)+len(r.Compares) == 0 {
			return nil
		}
		s.touched(n)
	}
}

// slowly returns how long an operation of duration d takes on node n.
func (s *Sim) slowly(n *node, d time.Duration) time.Duration {
	if n.slow && !s.calm {
		return 10 * d
	}
	return d
}

func (s *Sim) post(n *node, out gossip.Outgoing) {
	if s.alter != nil {
		s.alter(n.index, out.Message.Body)
	}
	bytes := out.Message.Append(nil)
	if p := out.Message.Proof; p != nil && out.Message.From == n.origin && s.now/tick%8 != 0 {
		s.verified[p.Sig] = true // Skip verification for most fresh signatures, to save time.
	}
	if b, ok := out.Message.Body.(*gossip.Heartbeat); ok && out.Message.From == n.origin {
		n.heartbeatN = b.N
	}
	if out.Message.From != n.origin {
		s.relayed++
	}
	if s.narrow > 0 && len(bytes) > s.narrow || s.lose != nil && s.lose(out.Message.Body) {
		return
	}
	switch out.Message.Body.(type) {
	case *gossip.Compare, *gossip.Supply:
		s.compared += len(bytes)
	}
	for i := range s.nodes {
		if i == n.index || out.To != 0 && out.To != s.nodes[i].origin {
			continue
		}
		for {
			s.deliver(n.index, i, bytes)
			if s.calm || s.rng.Float64() >= s.opt.Duplicate {
				break
			}
		}
	}
}

func (s *Sim) deliver(from, to int, bytes []byte) {
	if s.now < s.cut[[2]int{from, to}] || !s.calm && s.rng.Float64() < s.opt.Loss {
		return
	}
	at := s.now + tick + s.latency + s.lag[[2]int{from, to}]
	if !s.calm {
		at += s.slowly(s.nodes[to], s.upTo(s.opt.Delay))
		s.record(delivery{from, to, bytes})
	}
	s.queue[at] = append(s.queue[at], delivery{from, to, bytes})
}

// upTo returns a random duration between 0 and the given limit, in whole ticks.
func (s *Sim) upTo(most time.Duration) time.Duration {
	return time.Duration(s.rng.Int64N(int64(most/tick)+1)) * tick
}

// persist writes n's commit to its disk.
func (s *Sim) persist(n *node) {
	if s.rng.IntN(50) == 0 && s.opt.Rollback > 0 { // Only a rollback reads the copy, which is costly to make.
		n.old = n.disk.clone()
		if n.dataDir != nil {
			n.copyDataDir()
		}
	}
	if n.dataDir != nil {
		s.broken = errors.Join(s.broken, n.commitToDataDir(n.commit))
	}
	for _, r := range n.commit.Records {
		n.disk.records[r.Digest] = r.Join(n.disk.records[r.Digest])
	}
	n.disk.own = n.commit.Own
	maps.Copy(n.disk.watermarks, n.commit.Watermarks)
	maps.Copy(n.disk.notes, n.commit.Notes)
	if n.commit.MemberConfig != nil {
		n.disk.memberConfig = *n.commit.MemberConfig
		s.broken = errors.Join(s.broken, s.checkOneList(n))
	}
	for _, o := range n.commit.Forget {
		delete(n.disk.watermarks, o)
		delete(n.disk.notes, o)
	}
	n.disk.complete = n.disk.complete || n.commit.Complete
	n.disk.founder = cmp.Or(n.commit.Founder, n.disk.founder)
	n.commit = nil
}

// acknowledge records which of n's own revocations have become durable. From then on, they must never be lost.
func (s *Sim) acknowledge(n *node) {
	if s.opt.Named {
		return // With named members, Sim.confirm records a revocation once a majority has stored it.
	}
	if n.acknowledged == n.core.Durable() {
		return // Status is too slow to call at every step.
	}
	if !n.core.Status().Counted {
		return // A real node would not report the revocation as complete.
	}
	for i, r := range n.own[n.acknowledged:n.core.Durable()] {
		a := acked{n.index, gossip.Position{Epoch: n.disk.epoch, Seq: n.acknowledged + uint64(i) + 1}, r, s.now}
		s.acked = append(s.acked, a)
		for _, other := range s.nodes {
			other.lacks = append(other.lacks, a)
		}
	}
	s.note("n%d acknowledges its numbers up to %d", n.index, n.core.Durable())
	n.acknowledged = n.core.Durable()
}
