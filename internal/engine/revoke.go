package engine

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/nodeapi"
	"rescind/internal/replica"
	"rescind/internal/rules"
	"rescind/internal/telemetry"
)

// Revoke implements [rescind/cluster.Node.Revoke].
func (n *Node) Revoke(ctx context.Context, rev rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	start := time.Now()
	var record rescind.Record
	var receipt rescind.Receipt
	err := n.state.checkAccepting()
	if err == nil {
		record, err = n.replica.Record(rev, ack, n.cfg.Now())
	}
	if err == nil {
		s := submission{start: start, issuer: rev.Issuer, ack: ack, purpose: rev.Purpose}
		receipt, err = n.writer.submit(ctx, record, s)
	}
	n.counters.countRevokeError(err)
	receipt.Warnings = rev.Key.Warnings()
	if rev.Scope == rescind.ScopeKID || rev.Scope == rescind.ScopeClientID || rev.Scope == rescind.ScopeIss {
		receipt.Warnings = append(receipt.Warnings, n.backend.restartWarnings("revocation")...)
	}
	return receipt, err
}

// maxProposals is the capacity of the queue in which new records wait for the event loop.
const maxProposals = 1024

// proposal is a new record that waits for the event loop to give it a sequence number, store it and replicate it.
type proposal struct {
	record rescind.Record
	waiter *ackWaiter
}

// writer is the write path for every record that this node accepts. A write has three steps: add the record to the
// in-memory set, queue (propose) it for the event loop to store and replicate, and wait as the write's plan says; see
// plan.go.
//
// It guarantees that a record is in effect on this node before it is proposed, and that a write succeeds only after
// this node has stored the record. All methods are safe for concurrent use.
type writer struct {
	name     string // The node's name, used to label latency measurements.
	life     *lifecycle
	state    *nodeState
	backend  backend
	records  *recordSet
	replica  *replica.Replica
	feed     *followerFeed
	counters *counters

	deadlines missedDeadlines

	isAckConfigured atomic.Bool // The policy names an ack level, instead of leaving it to the default.

	proposals chan proposal // The loop receives from this channel.
	wantsAcks chan struct{} // A signal makes the loop ask all peers to acknowledge the records that it has sent.
	acks      ackTracker    // The loop reports commits and acknowledgements to this tracker.
	dedup     dedupCache
}

// submission is what a caller of writer.submit knows besides the record.
type submission struct {
	start   time.Time // The propagation delay is measured from this time of the request.
	issuer  string    // The record counts towards this issuer's quota.
	ack     rescind.Ack
	purpose rules.Purpose
}

// submit adds a record to the set, and waits until the record is as durable as the ack level requires.
func (w *writer) submit(ctx context.Context, record rescind.Record, s submission) (rescind.Receipt, error) {
	if w.records.exceedsWithdrawals(record) {
		return rescind.Receipt{}, fmt.Errorf(
			"%w: %w (the limit is %d); revoke this issuer without withdrawing it, or wait for a withdrawal to expire",
			rescind.ErrFull, rescind.ErrTooManyWithdrawals, maxWithdrawn)
	}
	joined, changed, err := w.records.addForIssuer(ctx, record, s)
	if err != nil {
		return rescind.Receipt{}, err
	}
	telemetry.MarkStage(w.name, telemetry.Merged)
	return w.replicate(ctx, joined, changed, s)
}

// submitInternal is like submit, but for a revocation that the node itself initiates, such as ending a session after
// its one-time token was used twice. No issuer's quota applies, and the call waits only for this node's storage.
func (w *writer) submitInternal(ctx context.Context, record rescind.Record) error {
	if err := w.state.checkAccepting(); err != nil {
		return err
	}
	joined, err := w.records.add(record)
	if err != nil {
		return fmt.Errorf("revoke a session: %w", err)
	}
	return w.persist(ctx, time.Now(), joined, localWrite)
}

// replicate stores a record and waits as its plan requires. The record must already be in the set. The parameter
// changed is false if the set held the same record before this request.
func (w *writer) replicate(
	ctx context.Context, record rescind.Record, changed bool, s submission,
) (receipt rescind.Receipt, err error) {
	kind := kindOfRevocation(s.purpose, record)
	plan := w.plan(s.ack, kind)
	reliesOnLaterWrite := s.ack == rescind.AckLocal || kind == importWrite // See dedupCache.lastLocal.

	// Even a record that was already in the set may not be durable, because an earlier request may still be writing it,
	// or because a peer has sent it. Only the cache w.dedup shows what earlier calls have achieved.
	earlier, lastLocal, isCached := w.dedup.find(record)
	isRepeat := isCached && !changed
	upTo := earlier.seq
	if !reliesOnLaterWrite {
		upTo = max(upTo, lastLocal)
	}

	waiter := w.newWaiter(s.start, plan)
	isFulfilled := isRepeat && earlier.fulfils(waiter)
	if !isFulfilled || upTo > earlier.seq {
		if isRepeat {
			waiter = w.newWaiter(s.start, plan) // The first waiter holds the earlier call's acknowledgements.
		}
		isWrittenEnough := isRepeat && earlier.writes >= maxWrites
		if isFulfilled || isWrittenEnough {
			w.acks.Rejoin(waiter, upTo)
			signal(w.wantsAcks) // The earlier writes may have asked only a sample of the peers.
		} else if err := w.propose(ctx, record, waiter); err != nil {
			return rescind.Receipt{}, err
		}
		err = w.await(ctx, waiter)
		if nodeapi.Stored(err) {
			w.dedup.remember(record, waiter)
		}
	}
	if reliesOnLaterWrite && nodeapi.Stored(err) {
		w.dedup.noteLocal(waiter.Number())
	}

	receipt = waiter.Receipt()
	if err != nil {
		receipt.Reason = w.backend.obstacle(plan.level)
	}
	receipt.Digest = record.Digest
	receipt.IssuedBefore, receipt.ExpiresAt = record.IssuedBefore.Time(), record.ExpiresAt.Time()
	id := w.backend.Identity()
	receipt.Version = replica.Version{
		Origin: gossip.Origin(id.Origin),
		At:     gossip.Position{Epoch: id.Epoch, Seq: waiter.Number()},
	}.String()
	return receipt, err
}

// persist stores a record that is already in the set, and that has no ack level and no receipt.
func (w *writer) persist(ctx context.Context, start time.Time, record rescind.Record, kind writeKind) error {
	waiter := w.newWaiter(start, w.plan(rescind.AckDefault, kind))
	if err := w.propose(ctx, record, waiter); err != nil {
		return err
	}
	return w.await(ctx, waiter)
}

// plan returns the plan for a write at this node, under the present policy.
func (w *writer) plan(ack rescind.Ack, kind writeKind) writePlan {
	level := ackLevel{
		ack:     w.replica.Ack(ack),
		isNamed: ack != rescind.AckDefault || w.isAckConfigured.Load(),
	}
	return planWrite(w.backend.writeMode(), level, kind)
}

// newWaiter returns an ackWaiter, which collects the peers' acknowledgements of one record. The parameter start is the
// time at which the call began.
func (w *writer) newWaiter(start time.Time, plan writePlan) *ackWaiter {
	waiter := &ackWaiter{
		writePlan: plan,
		start:     start,
		state:     w.state,
		replicas:  &w.acks.replicas,
		stored:    make(chan struct{}),
		pending:   plan.awaits,
		asksAll:   asksAll(w.backend.writeMode(), plan),
	}
	if plan.awaits.has(ackQuorum) {
		waiter.beginCount()
	}
	return waiter
}

// propose queues a record for the event loop to store and replicate. The record must already be in the set. If the
// queue is full, propose waits. It stops waiting and returns an error if the storage has an outage.
func (w *writer) propose(ctx context.Context, record rescind.Record, waiter *ackWaiter) error {
	p := proposal{record, waiter}
	for {
		// Try to queue the record even if ctx has ended: the record is already in effect on this node, so it must
		// replicate.
		select {
		case w.proposals <- p:
			return nil
		default:
		}
		changed, outage := w.backend.outage()
		if outage != nil {
			return outage
		}
		select {
		case w.proposals <- p:
			return nil
		case <-changed:
		case <-w.life.failed:
			return w.life.unavailable()
		case <-w.life.stopped:
			return rescind.ErrClosed
		case <-ctx.Done():
			return fmt.Errorf("put the revocation into the stream: %w", context.Cause(ctx))
		}
	}
}
