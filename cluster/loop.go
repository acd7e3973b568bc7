package cluster

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/identity"
	"rescind/internal/replica"
	"rescind/internal/storage/diskstore"
	"rescind/internal/telemetry"
)

const (
	auditShards = 1 // per sweep, so the whole set is audited in four minutes
	dropEvery   = time.Minute
	// drain bounds how many messages or proposals are taken in one turn.
	drain = 256
)

// proposal is a revocation on its way into this node's stream.
type proposal struct {
	record rescind.Record
	waiter *ackWaiter
}

// run loads the disk and then owns the core until ctx ends.
func (n *Node) run(ctx context.Context) {
	defer close(n.stopped) // also where nothing could be loaded
	watermarks, clock, err := n.loadWithClock(ctx)
	if err != nil {
		if ctx.Err() == nil {
			n.fail(fmt.Errorf("load the revocations: %w", err))
		}
		return
	}
	notes, err := n.store.Notes()
	if err != nil {
		n.fail(err)
		return
	}
	members, err := n.membership(watermarks)
	if err != nil {
		n.fail(err)
		return
	}
	l := &loop{
		node: n, core: n.newCore(watermarks, notes, clock, members), loaded: steady(), told: states{}, gaps: gaps{},
	}
	if n.shared != nil {
		l.vouchFor()
	}
	l.publish()
	n.log.Info("loaded", "revocations", n.set.Len(), "origin", gossip.Origin(n.store.Identity().Origin),
		"epoch", n.store.Identity().Epoch)

	var workers sync.WaitGroup
	workers.Go(func() { n.writeCommits(ctx) })
	if n.shared != nil {
		workers.Go(func() { n.follow(ctx) })
	}
	workers.Go(func() { n.watchBuckets(ctx) })
	workers.Go(func() { n.sweep(ctx, diskClock{clock}) })
	workers.Go(func() { n.readers.read(ctx, n.readers.scans, 0) })
	workers.Go(func() { n.readers.read(ctx, n.readers.compares, comparePause) })
	l.run(ctx)
	close(n.commits)
	workers.Wait()
}

// load fills the set from the store. Somebody may watch a token since before its record was there.
func (n *Node) load(ctx context.Context, lapsed rescind.Millis) ([]diskstore.Watermark, error) {
	if d, ok := n.store.(disk); ok {
		watermarks, err := d.LoadShards(lapsed, func(shard []rescind.Record) {
			n.set.MergeAll(shard, n.replica.Watches.Fire)
		})
		if withdrawals := n.set.Withdrawals(); err == nil && len(withdrawals) > 0 {
			err = d.Commit(ctx, diskstore.Batch{Records: withdrawals}) // so that those of an older version come first, too
		}
		return watermarks, err
	}
	loader := n.set.NewLoader(n.replica.Watches.Fire)
	defer loader.Flush()
	return n.store.Load(ctx, lapsed, loader.Add)
}

func (n *Node) newCore(
	watermarks []diskstore.Watermark, notes []diskstore.Note, clock diskstore.Clock, members *gossip.Membership,
) *gossip.Core {
	id := n.store.Identity()
	if n.cfg.alone() {
		id.Key = identity.Key{} // nobody hears its heartbeats, and to sign them is most of its work at rest
	}
	known := make(map[gossip.Origin]gossip.Position, len(watermarks))
	for _, f := range watermarks {
		known[gossip.Origin(f.Origin)] = gossip.Position(f.Position)
	}
	fates := make(map[gossip.Origin]gossip.Note, len(notes))
	for _, m := range notes {
		fates[gossip.Origin(m.Origin)] = gossip.Note{
			Name:  m.Name,
			Fate:  gossip.Fate(m.Fate),
			Epoch: m.Epoch,
			Heard: m.Heard,
			Leave: m.Leave,
		}
	}
	trials, err := gossip.DecodeClockTrials([]byte(clock.Trials))
	if err != nil {
		n.log.Warn("could not read the stored clock trials; expired revocations may be kept an hour longer",
			"error", err)
	}
	return gossip.New(gossip.Config{
		Origin: gossip.Origin(id.Origin), Key: id.Key, Epoch: id.Epoch, Name: n.cfg.Name,
		Previous: gossip.Position(id.Previous), Watermarks: known, Notes: fates, Complete: id.Complete || n.shared != nil,
		Founder: gossip.Origin(id.Founder), Former: gossip.Origin(id.Former),
		HoldsLegacy:   func() bool { return n.set.LegacyUntil() != 0 },
		FeedsOutdated: n.feedsOutdated,
		ForgetAfter:   n.policy.Load().ForgetAfter, Members: members, MaxMembers: n.cfg.MaxMembers,
		Confirmed: clock.Confirmed, ClockTrials: trials,
	}, steady(), rescind.MillisOf(n.cfg.Now()))
}

// writeCommits makes commits durable, one at a time. What arrives meanwhile
// makes up the next: a group commit. What is under way when ctx ends has a little
// longer.
func (n *Node) writeCommits(ctx context.Context) {
	ctx, cancel := lingering(ctx, handOver)
	defer cancel()
	for c := range n.commits {
		n.committed <- n.write(ctx, c)
	}
}

// write commits c. What a slow disk has let grow beyond one batch goes in
// several; the last one holds the numbers and watermarks that say so.
func (n *Node) write(ctx context.Context, c *gossip.Commit) error {
	b := n.batch(c)
	for len(b.Records) > diskstore.MaxBatch {
		if err := n.store.Commit(ctx, diskstore.Batch{Records: b.Records[:diskstore.MaxBatch]}); err != nil {
			return err
		}
		b.Records = b.Records[diskstore.MaxBatch:]
	}
	return n.store.Commit(ctx, b)
}

// batch gives each record the times that the set holds by now, so that the
// disk keeps the join whatever the order of writes.
func (n *Node) batch(c *gossip.Commit) diskstore.Batch {
	b := diskstore.Batch{Own: c.Own, Records: c.Records, Complete: c.Complete, Founder: uint64(c.Founder)}
	b.Filling = !n.ready.Load() && !c.Complete
	n.set.JoinAll(b.Records)
	for o, at := range c.Watermarks {
		b.Watermarks = append(b.Watermarks, diskstore.Watermark{Origin: uint64(o), Position: diskstore.Position(at)})
	}
	for o, m := range c.Notes {
		b.Notes = append(
			b.Notes,
			diskstore.Note{Origin: uint64(o), Name: m.Name, Fate: uint8(m.Fate), Epoch: m.Epoch, Heard: m.Heard, Leave: m.Leave},
		)
	}
	if c.Roll != nil {
		b.Roll = c.Roll.Encode()
	}
	for _, o := range c.Forget {
		b.Forget = append(b.Forget, uint64(o))
	}
	return b
}

// sweep forgets what has lapsed, in memory a little at a time, on disk later and by
// whole ranges, unless the clock that says so is in doubt. Now and then it looks
// whether memory still holds what its sums say.
func (n *Node) sweep(ctx context.Context, clock diskClock) {
	interval := firstDrop
	memory, disk := time.NewTicker(replica.SweepEvery), time.NewTicker(interval)
	defer memory.Stop()
	defer disk.Stop()
	dropped := steady()
	var reported legacyReport
	for {
		select {
		case <-ctx.Done():
			_ = n.dropLapsed(ctx, &clock, steady()-dropped) // Close reports a failed disk
			return
		case <-memory.C:
			n.shareClock()
			n.reportLegacy(&reported)
			now, trusted := n.lapsing()
			if !trusted {
				now = 0 // what was withdrawn goes all the same: peers have dropped it
			}
			swept, corrupted := n.replica.Sweep(now, auditShards)
			n.counters.Swept.Add(uint64(swept))
			if corrupted > 0 {
				n.counters.Unsound.Add(uint64(corrupted))
				n.log.Error("part of the revocation set in memory is corrupted; it will be repaired from the peers")
			}
		case <-disk.C:
			now := steady()
			if err := n.dropLapsed(ctx, &clock, now-dropped); err != nil {
				n.fail(err)
				return
			}
			dropped = now
			interval = min(2*interval, dropEvery)
			disk.Reset(interval)
		}
	}
}

// loop is the part of a node that its one goroutine owns.
type loop struct {
	node      *Node // what all goroutines share; the rest is the loop's alone
	core      *gossip.Core
	loaded    time.Duration // when the disk was loaded
	lastHeard time.Duration // of any peer
	readAsOf  time.Duration // all that was acknowledged by then has been read in the shared log
	fromLog   bool          // the shared log alone has told this node all that there is
	warned    bool          // that it serves without having met a peer
	wasReady  bool          // the node has been ready at some time
	metAt     time.Duration // when the first peer was met, see listensForOutdated
	mergedAt  time.Duration // when the meeting of clusters was that has been logged
	told      states        // to whoever watches
	due       *time.Timer   // when the core has a commit
	clock     *time.Timer   // when the next tick is due
	ticked    time.Duration // when the last one was
	looked    time.Duration // at the staleness bound
	limited   time.Duration // when the transports were asked for their limits
	gaps      gaps
	taken     []proposal     // and not proposed yet; empty between turns
	quorum    *gossip.Quorum // of named members, as last looked at
	quorumAt  time.Duration
}

func (l *loop) run(ctx context.Context) {
	l.due, l.clock = time.NewTimer(time.Hour), time.NewTimer(0)
	defer l.due.Stop()
	defer l.clock.Stop()
	for {
		proposals := l.node.proposals
		if l.core.Full() {
			proposals = nil // their callers wait for the disk
		}
		select {
		case <-ctx.Done():
			l.core.Leave()
			l.work()
			return
		case p := <-proposals:
			l.taken = append(l.taken, p)
			l.take()
			l.propose()
		case m := <-l.node.inbox.messages:
			l.step(m)
		case o := <-l.node.readers.done:
			o.deliver()
		case err := <-l.node.committed:
			if err != nil {
				l.node.fail(fmt.Errorf("write revocations to disk: %w", err))
				<-ctx.Done()
				return
			}
			l.advance()
		case o := <-l.node.orders:
			o.done <- o.do(l.core)
		case <-l.due.C: // work asks the core
		case <-l.node.connected:
			l.core.Connected()
		case <-l.node.vouched:
			l.vouchFor()
		case <-l.clock.C:
		}
		l.work()
		if err := l.tick(); err != nil {
			l.node.fail(err)
			<-ctx.Done()
			return
		}
	}
}

// tick lets the core do what is due and publishes what follows. It is called after each
// event, and does so at once, but at most once in gossip.TickWithin: what happens sooner
// waits for the clock. While nothing happens, only the core's next deadline wakes the node.
func (l *loop) tick() error {
	now := steady()
	if next := l.ticked + gossip.TickWithin; l.ticked != 0 && now < next {
		l.clock.Reset(next - now)
		return nil
	}
	l.ticked = now
	l.core.SetForgetAfter(l.node.policy.Load().ForgetAfter)
	l.core.Tick(now, rescind.MillisOf(l.node.cfg.Now()))
	l.publish()
	switch {
	case l.core.Superseded():
		if copied, known := l.core.Copied(now); known {
			l.work() // the others are told
			return l.superseded(copied)
		}
	case l.core.Replaced():
		return fmt.Errorf("a node with another data directory has taken the name %s, and a majority of the members "+
			"counts that node; start this node with a new data directory, or give it another name", l.node.cfg.Name)
	}
	l.work()
	next := l.core.Next()
	if !l.node.ready.Load() {
		next = now + gossip.TickWithin // transports and time-outs decide, too
	} else if l.node.cfg.alone() && l.node.feed == nil {
		next = now + time.Second // nobody waits for its heartbeats
	}
	l.clock.Reset(next - now)
	return nil
}

// superseded returns why this node ends. Where another process runs from a copy of the folder,
// the folder remembers that: started again it would only supersede the other one. Else it
// begins above what the cluster knows when it is started again.
func (l *loop) superseded(copied bool) error {
	if copied {
		return errors.Join(errors.New("the cluster knows a later epoch of this data directory: another process runs "+
			"from a copy of it; give each node a data directory of its own"), l.node.store.Supersede())
	}
	return errors.Join(errors.New("the cluster knows a later epoch of this data directory: it was restored from an "+
		"old copy while the clock was behind; restart this node, and it will continue with a higher epoch"),
		l.node.store.BeginAbove(l.core.Reached()))
}

// advance releases the callers whose records the last commit has made durable.
func (l *loop) advance() {
	before := l.core.Durable()
	l.node.counters.Commits.Add(1)
	l.core.Advance()
	l.node.acks.Durable(l.core.Durable())
	if released := int(l.core.Durable() - before); released > 1 && !l.core.Full() {
		l.awaitReturn(released)
	}
}

// awaitReturn lets callers that were just released propose again. Busy ones do so at once, and without them
// every commit would hold half of the callers. It yields instead of sleeping, which would take a millisecond.
func (l *loop) awaitReturn(released int) {
	const (
		each     = 5 * time.Microsecond // about twice what a call takes
		patience = 64                   // turns in a row that bring nobody
	)
	until := steady() + each*time.Duration(released)
	for empty := 0; len(l.taken) < min(released, drain) && empty < patience && steady() < until; empty++ {
		runtime.Gosched()
		if l.take() {
			empty = 0
		}
	}
	l.propose()
}

// take takes the proposals that wait, and reports whether there were any.
func (l *loop) take() (some bool) {
	for ; len(l.taken) < drain; some = true {
		select {
		case p := <-l.node.proposals:
			l.taken = append(l.taken, p)
		default:
			return some
		}
	}
	return some
}

// propose proposes what was taken, as one batch.
func (l *loop) propose() {
	if len(l.taken) == 0 {
		return
	}
	telemetry.MarkStage(l.node.cfg.Name, telemetry.Taken)
	records := make([]rescind.Record, len(l.taken))
	for i, p := range l.taken {
		records[i] = p.record
		l.node.counters.accepted[p.record.Digest.Scope()].Add(1)
	}
	l.node.passOn(records...)
	last := l.core.Propose(records)
	for i, p := range l.taken {
		l.node.acks.Enter(p.waiter, last-uint64(len(records)-1-i))
	}
	l.node.counters.Revoked.Add(uint64(len(records)))
	l.taken = slices.Delete(l.taken, 0, len(l.taken))
}

// step takes m and whatever else has arrived.
func (l *loop) step(m arrival) {
	now := steady()
	for i := 0; ; i++ {
		l.node.inbox.taken(m)
		l.core.Step(now, m.Message)
		if i == drain {
			return
		}
		select {
		case m = <-l.node.inbox.messages:
		default:
			return
		}
	}
}

// work does what the core orders, in the order that gossip states.
func (l *loop) work() {
	now := steady()
	r := l.core.Ready(now)
	r.Send = slices.DeleteFunc(r.Send, l.askAhead)
	l.node.apply(r.Apply)
	l.node.passOn(r.Apply...)
	l.heal(r.Heal)
	for _, a := range r.Acks {
		l.node.acks.Acked(a, l.node.measured.window)
	}
	l.confirm()
	for _, out := range r.Send {
		l.node.move(out)
	}
	if r.Commit != nil {
		// What was just handed to the transports goes first: it is on the wire in microseconds, and the
		// disk keeps this processor for longer. But where several callers wait, the disk goes first.
		if r.Commit.Own <= l.core.Durable()+1 {
			runtime.Gosched()
		}
		l.node.commits <- r.Commit // never blocks: one is under way at most
	}
	if r.Due != 0 {
		l.due.Reset(r.Due - now)
	}
	l.orderReads(r)
}

// askAhead sends a request for the next part of a transfer, and reports whether out was one. The donor
// then scans while this node merges the last part.
func (l *loop) askAhead(out gossip.Outgoing) bool {
	_, asks := out.Message.Body.(*gossip.StateRequest)
	if asks {
		l.node.move(out)
		runtime.Gosched() // to the transport
	}
	return asks
}
