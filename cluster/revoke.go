package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/replica"
	"rescind/internal/telemetry"
)

// ackTimeout bounds the wait for other nodes where the caller's context has no
// deadline.
const ackTimeout = 5 * time.Second

// maxWithdrawn bounds how many issuers may be withdrawn at a time. Their records go with
// each part of a transfer, and of the smallest part, which fits a datagram, they may be
// half. Calls at the same time may exceed it by as many.
const maxWithdrawn = 8

// Revoke puts a revocation in force. It returns nil once the revocation is on
// this node's disk and on those of as many others as ack asks for. From the
// moment of the call, checks here refuse what it covers.
//
// Where ctx has no deadline, other nodes are awaited for five seconds.
// If ctx ends while others are awaited, the error is rescind.ErrUnconfirmed and
// the receipt says who has acknowledged; the revocation stands and goes on
// spreading. With any other error it was not accepted, or, if ctx ended before
// the local disk answered, its fate is unknown; revoking again is harmless.
// Errors: *rescind.InvalidError, rescind.ErrFull, ErrNotReady (the disk is not
// loaded yet, or the clock is off), ErrIsolated, ErrClosed, or ErrUnavailable with
// the disk's failure; with Config.SharedLog also ErrUnavailable while the stream
// does not answer, or ErrFull of the stream: then it is in force here and spreads,
// and its fate is unknown.
//
// Until a revocation is as durable as ack requires, Explain reports it as Unconfirmed. Calling Revoke again repeats
// the work.
func (n *Node) Revoke(ctx context.Context, rev rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	receipt, err := n.revoke(ctx, rev, ack)
	if err != nil && !errors.Is(err, rescind.ErrUnconfirmed) {
		n.counters.revokeRefused.count(err)
	}
	receipt.Warnings = rev.Key.Warnings()
	return receipt, err
}

func (n *Node) revoke(ctx context.Context, rev rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	start := time.Now()
	if err := n.accepting(); err != nil {
		return rescind.Receipt{}, err
	}
	record, err := n.replica.Record(rev, ack, n.cfg.Now())
	if err != nil {
		return rescind.Receipt{}, err
	}
	return n.keep(ctx, start, rev.Issuer, record, ack)
}

// keep puts a record in force and into this node's stream, and waits for whom ack names.
// issuer is the one that it is counted for.
func (n *Node) keep(
	ctx context.Context, start time.Time, issuer string, record rescind.Record, ack rescind.Ack,
) (rescind.Receipt, error) {
	if n.withdrawsTooMany(record) {
		return rescind.Receipt{}, fmt.Errorf(
			"%w: %w (the limit is %d); revoke this issuer without withdrawing it, or wait for a withdrawal to expire",
			rescind.ErrFull, rescind.ErrTooManyWithdrawals, maxWithdrawn)
	}
	ack = n.replica.Ack(ack)
	var joined rescind.Record
	var changed bool
	err := n.replica.Ledger.Begin(record, ack, func() (err error) {
		joined, changed, err = n.acceptFrom(issuer, record, rescind.ByAdministrator(ctx))
		return err
	})
	if err != nil {
		return rescind.Receipt{}, err
	}
	defer n.replica.Ledger.End(record.Digest)
	telemetry.MarkStage(n.cfg.Name, telemetry.Merged)
	receipt, err := n.commitRecord(ctx, start, joined, changed, ack)
	if err == nil {
		n.replica.Ledger.Confirm(joined, ack, receipt)
	}
	return receipt, err
}

// commitRecord makes a record that is already in the set as durable as ack requires. changed is false if the set
// held the record before the call.
func (n *Node) commitRecord(
	ctx context.Context, start time.Time, record rescind.Record, changed bool, ack rescind.Ack,
) (receipt rescind.Receipt, err error) {
	// A record that was known already is proposed again, unless this node knows
	// that it is durable where it should be: whoever asks must learn that, and the
	// first proposal may still be under way.
	w := n.waiterFor(start, ack)
	if changed || !n.repeats.answers(record, w) {
		if !changed {
			w = n.waiterFor(start, ack) // answers has written into the first
		}
		if err := n.propose(ctx, record, w); err != nil {
			return rescind.Receipt{}, err
		}
		err = n.await(ctx, w)
		if err == nil || errors.Is(err, rescind.ErrUnconfirmed) {
			n.repeats.remember(record, w)
		}
	}
	receipt = w.Receipt()
	if err != nil {
		receipt.Reason = n.uncounted(ack)
	}
	receipt.Digest = record.Digest
	receipt.IssuedBefore, receipt.ExpiresAt = record.IssuedBefore.Time(), record.ExpiresAt.Time()
	id := n.store.Identity()
	receipt.Version = replica.Version{
		Origin: gossip.Origin(id.Origin),
		At:     gossip.Position{Epoch: id.Epoch, Seq: w.Number()},
	}.String()
	return receipt, err
}

// withdrawsTooMany reports whether r would withdraw one issuer more than may be.
func (n *Node) withdrawsTooMany(r rescind.Record) bool {
	if !r.Withdraws() {
		return false
	}
	held, _ := n.set.Lookup(r.Digest)
	return !held.Withdraws() && len(n.set.Withdrawals()) >= maxWithdrawn
}

func (n *Node) waiterFor(start time.Time, ack rescind.Ack) *ackWaiter {
	w := newAckWaiter(start, ack, n.listed())
	if n.named() {
		n.stored.concern(w, ack)
		return w
	}
	if (ack == rescind.AckAll || ack == rescind.AckMajority) && !n.ready.Load() && !n.cfg.first() {
		w.Need = n.onceReady(ack)
	}
	n.onceCounted(w, ack)
	return w
}

// onceReady is what all and majority need where a node that looks for its peers is
// asked. It may list nobody because it has met nobody yet, and nobody is not all:
// they are counted when it is ready.
func (n *Node) onceReady(ack rescind.Ack) func(*ackWaiter) bool {
	return func(w *ackWaiter) bool {
		if !n.ready.Load() {
			return false
		}
		w.Missing = n.listed()
		others := len(w.Missing)
		for _, o := range w.Origins {
			delete(w.Missing, o)
		}
		if ack == rescind.AckAll {
			return len(w.Missing) == 0
		}
		return others-len(w.Missing) >= (others+1)/2
	}
}

// propose puts a record that the set holds already into this node's stream. While
// the store is in trouble, it does not wait for room there.
func (n *Node) propose(ctx context.Context, record rescind.Record, w *ackWaiter) error {
	p := proposal{record, w}
	for {
		select {
		case n.proposals <- p: // also where ctx has ended: the record is in force here, and must spread
			return nil
		default:
		}
		changed, trouble := n.store.Trouble()
		if trouble != nil {
			return unavailable(trouble)
		}
		select {
		case n.proposals <- p:
			return nil
		case <-changed:
		case <-n.failed:
			return n.unstored()
		case <-n.stopped:
			return rescind.ErrClosed
		case <-ctx.Done():
			return fmt.Errorf("put the revocation into the stream: %w", context.Cause(ctx))
		}
	}
}

// unstored is why a node that has failed accepts nothing, as its callers may see
// it: another node can do what this one can't.
func (n *Node) unstored() error {
	return fmt.Errorf("%w: %w", rescind.ErrUnavailable, n.failure)
}

// accept joins a record of this node's own into the set, within its limit, and
// tells whoever watches.
func (n *Node) accept(r rescind.Record) (joined rescind.Record, err error) {
	joined, changed, err := n.set.Add(r)
	if changed {
		n.replica.Notify(joined, true)
	}
	return joined, err
}

func (n *Node) accepting() error {
	v := n.view.Load()
	switch {
	case n.closing.Load():
		return rescind.ErrClosed
	case n.Err() != nil:
		return n.unstored()
	case v == nil:
		return rescind.ErrNotReady
	case v.clockOff: // "now" would be wrong
		return fmt.Errorf("%w: its clock differs from most of its peers' clocks by more than %v",
			rescind.ErrNotReady, rescind.MaxClockSkew)
	case n.hasJumped(v): // the others have not been asked yet whether that is right
		return fmt.Errorf("%w: its clock has just jumped", rescind.ErrNotReady)
	case n.isolated(), n.policy.Load().RefuseIsolated && !v.counted && !n.cfg.alone() && n.shared == nil:
		return rescind.ErrIsolated
	}
	return nil
}

// listed returns the names of the members that count.
func (n *Node) listed() map[gossip.Origin]string {
	v := n.view.Load()
	if len(v.members) == 0 {
		return nil
	}
	listed := make(map[gossip.Origin]string, len(v.members))
	for i, m := range v.members {
		switch {
		case m.Origin == 0:
			listed[gossip.Origin(i+1)] = m.Name // a named member that has not been met
		case n.named() || m.Counts && !m.Left:
			listed[m.Origin] = m.Name
		}
	}
	return listed
}

// await waits first for this node's disk, then for the others.
func (n *Node) await(ctx context.Context, w *ackWaiter) error {
	if err := n.awaitDisk(ctx, w); err != nil {
		return err
	}
	select {
	case <-w.Confirmed: // spares a timer, and wins against a context that has ended
		return nil
	default:
	}
	if _, bounded := ctx.Deadline(); !bounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, ackTimeout)
		defer cancel()
	}
	select {
	case <-w.Confirmed:
		return nil
	case <-ctx.Done():
		n.acks.Leave(w)
		return rescind.ErrUnconfirmed
	}
}

// awaitDisk waits for this node's disk. A deadline is for the others: one that
// ends before the disk has answered is overrun a little, since "not accepted"
// would be wrong and "accepted" not yet true.
func (n *Node) awaitDisk(ctx context.Context, w *ackWaiter) error {
	done, cancel := ctx, context.CancelFunc(func() {})
	if _, bounded := ctx.Deadline(); bounded {
		done, cancel = afterDeadline(ctx, diskGrace)
	}
	defer cancel()
	for {
		changed, trouble := n.store.Trouble()
		if trouble != nil {
			select {
			case <-w.Stored:
				return nil
			default:
				n.acks.Leave(w)
				return unavailable(trouble)
			}
		}
		select {
		case <-w.Stored:
			return nil
		case <-changed:
		case <-n.failed:
			return n.unstored()
		case <-n.stopped:
			return rescind.ErrClosed
		case <-done.Done():
			n.acks.Leave(w)
			return fmt.Errorf("wait for the disk: %w", context.Cause(done))
		}
	}
}

// diskGrace is how long a deadline is overrun for the local disk.
const diskGrace = time.Second

// afterDeadline returns a context that is cancelled with ctx, and whose deadline
// is later.
func afterDeadline(ctx context.Context, later time.Duration) (context.Context, context.CancelFunc) {
	deadline, _ := ctx.Deadline()
	extended, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline.Add(later))
	stop := context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.Canceled) {
			cancel()
		}
	})
	return extended, func() { stop(); cancel() }
}
