package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/gossip"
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
		receipt, err = n.writer.submit(ctx, start, rev.Issuer, record, ack)
	}
	n.counters.countRevokeError(err)
	receipt.Warnings = rev.Key.Warnings()
	if rev.Scope == rescind.ScopeKID || rev.Scope == rescind.ScopeClientID || rev.Scope == rescind.ScopeIss {
		receipt.Warnings = append(receipt.Warnings, n.cfg.forgottenAtRestart("revocation")...)
	}
	return receipt, err
}

const (
	// ackTimeout limits the wait for other nodes when the caller's context has no deadline.
	ackTimeout = 5 * time.Second

	// storageGrace is how long a write keeps waiting for this node's own storage after the caller's deadline has
	// passed. Giving up sooner would leave the caller unsure whether the revocation was stored.
	storageGrace = time.Second

	// maxProposals is the capacity of the queue in which new records wait for the event loop.
	maxProposals = 1024
)

// proposal is a new record that waits for the event loop to give it a sequence number, store it and replicate it.
type proposal struct {
	record rescind.Record
	waiter *ackWaiter
}

// writer is the write path for every record that this node accepts. A write has three steps: add the record to the
// in-memory set, queue (propose) it for the event loop to store and replicate, and wait for the storage and then for
// the peers.
//
// It guarantees that a record is in effect on this node before it is proposed, and that a write succeeds only after
// this node has stored the record. All methods are safe for concurrent use.
type writer struct {
	name     string // The node's name, used to label latency measurements.
	life     *lifecycle
	state    *nodeState
	mode     mode
	gate     confirmGate
	store    storage
	records  *recordSet
	replica  *replica.Replica
	counters *counters

	isAckConfigured atomic.Bool // The policy names an ack level, instead of leaving it to the default.

	proposals chan proposal // The loop receives from this channel.
	wantsAcks chan struct{} // A signal makes the loop ask all peers to acknowledge the records that it has sent.
	acks      ackTracker    // The loop reports commits and acknowledgements to this tracker.
	dedup     dedupCache
}

// submit adds a record to the set, and waits until the record is as durable as the ack level requires. The record
// counts towards the given issuer's quota. The parameter start is the time of the request, from which the propagation
// delay is measured.
func (w *writer) submit(
	ctx context.Context, start time.Time, issuer string, record rescind.Record, ack rescind.Ack,
) (rescind.Receipt, error) {
	if w.records.exceedsWithdrawals(record) {
		return rescind.Receipt{}, fmt.Errorf(
			"%w: %w (the limit is %d); revoke this issuer without withdrawing it, or wait for a withdrawal to expire",
			rescind.ErrFull, rescind.ErrTooManyWithdrawals, maxWithdrawn)
	}
	joined, changed, err := w.records.addForIssuer(ctx, issuer, record)
	if err != nil {
		return rescind.Receipt{}, err
	}
	telemetry.MarkStage(w.name, telemetry.Merged)
	return w.replicate(ctx, start, joined, changed, ack)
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
	return w.persist(ctx, time.Now(), joined)
}

// replicate stores a record and waits for the acknowledgements that the ack level requires. The record must already be
// in the set. The parameter changed is false if the set held the same record before this request.
func (w *writer) replicate(
	ctx context.Context, start time.Time, record rescind.Record, changed bool, ack rescind.Ack,
) (receipt rescind.Receipt, err error) {
	// Even a record that was already in the set may not be durable, because an earlier request may still be writing it.
	// So write the record again, unless the cache w.dedup shows that an earlier write of it got enough
	// acknowledgements.
	waiter := w.newWaiter(ctx, start, ack)
	if changed || !w.dedup.satisfies(record, waiter) {
		if !changed {
			waiter = w.newWaiter(ctx, start, ack) // Use a fresh waiter: dedup.satisfies may have modified the old one.
		}
		registered := w.waitForRegistered(ctx, record, waiter, ack)
		if seq, ok := w.dedup.writtenEnough(record); ok && !changed {
			w.acks.Rejoin(waiter, seq)
			signal(w.wantsAcks) // The earlier writes may have asked only a sample of the peers.
		} else if err := w.propose(ctx, record, waiter); err != nil {
			return rescind.Receipt{}, err
		}
		err = w.awaitStored(ctx, waiter)
		if err == nil && registered != nil {
			registered.await(ctx, waiter, &w.acks)
			err = w.awaitFollowersReturn(ctx)
		}
		if err == nil {
			err = w.awaitPeers(ctx, waiter)
		}
		if err == nil || errors.Is(err, rescind.ErrUnconfirmed) {
			w.dedup.remember(record, waiter)
		}
	}
	receipt = waiter.Receipt()
	if err != nil {
		receipt.Reason = w.gate.blockedBy(w.replica.Ack(ack))
	}
	receipt.Digest = record.Digest
	receipt.IssuedBefore, receipt.ExpiresAt = record.IssuedBefore.Time(), record.ExpiresAt.Time()
	id := w.store.Identity()
	receipt.Version = replica.Version{
		Origin: gossip.Origin(id.Origin),
		At:     gossip.Position{Epoch: id.Epoch, Seq: waiter.Number()},
	}.String()
	return receipt, err
}

// persist stores a record that is already in the set. The record replicates, but persist needs no acknowledgement.
func (w *writer) persist(ctx context.Context, start time.Time, record rescind.Record) error {
	waiter := newAckWaiter(start, rescind.AckLocal, nil)
	if w.state.traits.inMemory && rules.IsUrgentUse(ctx) {
		waiter.isUrgent, waiter.missing = true, w.state.ackMembers()
		waiter.awaited = &w.acks.replicas
	}
	if err := w.propose(ctx, record, waiter); err != nil {
		return err
	}
	return w.await(ctx, waiter)
}

// newWaiter returns an ackWaiter, which collects the peers' acknowledgements of one record. The ack level and the kind
// of cluster (w.mode) determine how many are required.
func (w *writer) newWaiter(ctx context.Context, start time.Time, ack rescind.Ack) *ackWaiter {
	isUrgent := w.isUrgent(ctx, ack)
	namesLevel := ack != rescind.AckDefault || w.isAckConfigured.Load()
	ack = w.replica.Ack(ack)
	waiter := newAckWaiter(start, ack, w.state.ackMembersFor(ack))
	w.mode.requireAcks(waiter, ack)
	waiter.isUrgent = isUrgent
	if isUrgent && !namesLevel {
		waiter.awaited = &w.acks.replicas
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
		changed, outage := w.store.Trouble()
		if outage != nil {
			return outageError(w.store, outage)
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

// await waits until this node has stored a proposed record, and then until enough peers have acknowledged it.
func (w *writer) await(ctx context.Context, waiter *ackWaiter) error {
	if err := w.awaitStored(ctx, waiter); err != nil {
		return err
	}
	return w.awaitPeers(ctx, waiter)
}

// awaitPeers waits until enough peers have acknowledged a record that this node has stored.
func (w *writer) awaitPeers(ctx context.Context, waiter *ackWaiter) error {
	if waiter.isUrgent {
		w.awaitEverywhere(ctx, waiter)
	}
	// If the record is already confirmed, return now. That avoids creating a timer, and succeeds even if ctx has ended.
	select {
	case <-waiter.confirmed:
		return nil
	default:
	}
	if _, bounded := ctx.Deadline(); !bounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, ackTimeout)
		defer cancel()
	}
	select {
	case <-waiter.confirmed:
		return nil
	case <-ctx.Done():
		w.acks.Leave(waiter)
		return rescind.ErrUnconfirmed
	}
}

// awaitStored waits until this node has stored a proposed record. It waits up to storageGrace beyond the deadline of
// ctx, because it cannot tell the caller the outcome until the storage has answered.
func (w *writer) awaitStored(ctx context.Context, waiter *ackWaiter) error {
	if _, bounded := ctx.Deadline(); bounded {
		var cancel context.CancelFunc
		ctx, cancel = extendDeadline(ctx, storageGrace)
		defer cancel()
	}
	for {
		changed, outage := w.store.Trouble()
		if outage != nil {
			select {
			case <-waiter.stored:
				return nil
			default:
				w.acks.Leave(waiter)
				return outageError(w.store, outage)
			}
		}
		select {
		case <-waiter.stored:
			return nil
		case <-changed:
		case <-w.life.failed:
			return w.life.unavailable()
		case <-w.life.stopped:
			return rescind.ErrClosed
		case <-ctx.Done():
			w.acks.Leave(waiter)
			return fmt.Errorf("wait for the store: %w", context.Cause(ctx))
		}
	}
}

// extendDeadline returns a context whose deadline is the deadline of ctx plus the duration extra. Cancelling ctx still
// cancels the returned context at once.
func extendDeadline(ctx context.Context, extra time.Duration) (context.Context, context.CancelFunc) {
	deadline, _ := ctx.Deadline()
	extended, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline.Add(extra))
	stop := context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.Canceled) {
			cancel()
		}
	})
	return extended, func() { stop(); cancel() }
}

// dedupGeneration is the capacity of each of the two maps in a dedupCache.
const dedupGeneration = 1 << 14

// dedupCache remembers the most recent revocations that this node has stored, and which peers acknowledged them. A
// repeated request for the same record can then be answered without a write. A record that has changed, or that has
// left the cache, is written again. The zero value is ready for concurrent use.
type dedupCache struct {
	mu sync.Mutex

	// The cache consists of two maps (generations). When the recent one is full, the older one is dropped as a whole.
	// Deleting entries one by one would leave tombstones in a Go map, which would double its size after some days.
	recent, older map[rescind.Digest]dedupEntry
}

type dedupEntry struct {
	record   rescind.Record
	seq      uint64            // The sequence number that this node gave the record.
	origins  []gossip.Origin   // The peers that acknowledged the record.
	by       []rescind.NodeAck // by[i] is the acknowledgement from the peer origins[i].
	inMemory int               // How many of those peers have no storage.
	writes   int               // How many calls have stored the record or waited for it.
}

// remember caches a stored record together with the acknowledgements that w has collected.
func (c *dedupCache) remember(record rescind.Record, w *ackWaiter) {
	w.mu.Lock()
	entry := dedupEntry{record, w.seq, slices.Clone(w.origins), slices.Clone(w.by), w.inMemory, 1}
	w.mu.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	if earlier, ok := c.findLocked(record); ok {
		entry.writes += earlier.writes
	}
	if c.recent == nil || len(c.recent) == dedupGeneration {
		c.recent, c.older = map[rescind.Digest]dedupEntry{}, c.recent
	}
	c.recent[record.Digest] = entry
}

func (c *dedupCache) findLocked(record rescind.Record) (dedupEntry, bool) {
	entry, ok := c.recent[record.Digest]
	if !ok {
		entry, ok = c.older[record.Digest]
	}
	return entry, ok && entry.record == record
}

// maxWrites is how often one record is written because it lacks acknowledgements. Writing it again helps, because a new
// write reaches the peers sooner than a repair does. The limit is needed because anyone with a token can ask for more
// acknowledgements than there are nodes, and each write lengthens a shared log.
const maxWrites = 3

// writtenEnough reports whether the record has been written maxWrites times, and returns its sequence number.
func (c *dedupCache) writtenEnough(record rescind.Record) (seq uint64, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	entry, ok := c.findLocked(record)
	return entry.seq, ok && entry.writes >= maxWrites
}

// satisfies reports whether the cache already has all the acknowledgements that the waiter w needs for the record. As a
// side effect, it copies any cached acknowledgements into w, even if they are too few.
func (c *dedupCache) satisfies(record rescind.Record, w *ackWaiter) bool {
	c.mu.Lock()
	entry, ok := c.findLocked(record)
	c.mu.Unlock()
	if !ok {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seq, w.inMemory = entry.seq, entry.inMemory
	w.origins, w.by = slices.Clone(entry.origins), slices.Clone(entry.by)
	for _, o := range entry.origins {
		delete(w.missing, o)
	}
	return w.isComplete()
}
