package engine

import (
	"context"
	"slices"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/rules"
)

// In memory, a logout that names no ack level answers only once every reached replica enforces it, so that the client's
// next request gets 401 wherever it arrives. This wait is separate from the wait for a confirmation, and never makes a
// logout fail. It ends after gossip.UrgentFor. A replica that misses that deadline is late, and is not waited for again
// until it has caught up.
//
// A logout waits only for the replicas that are known to hold the list. So a new replica becomes ready only once every
// peer knows that, and once it holds the records that those peers wrote before they knew.

// introducedWithin limits how long a new replica waits for that. A peer may be frozen, or hear nothing. On an
// overloaded machine, a healthy fleet needs several seconds.
const introducedWithin = 10 * time.Second

// isIntroduced reports whether this replica, whose heartbeats have announced its list since the given time, may become
// ready. A member's staleness bound reaches that time when the member has echoed such a heartbeat, and this replica
// holds what the member had written by then.
func (v *view) isIntroduced(since time.Duration) bool {
	mayBeUnaware := func(m gossip.Member) bool { return m.Alive && (!m.Known || v.at-m.Staleness < since) }
	return !slices.ContainsFunc(v.members, mayBeUnaware) || v.at-since >= introducedWithin
}

// awaitNewReplicas makes the logouts in the batch wait for the replicas that the core has met since their calls began.
func (l *loop) awaitNewReplicas() {
	isInMemory := func(m gossip.Member) bool { return m.InMemory }
	hasStore := !l.state.traits.inMemory
	if hasStore && !slices.ContainsFunc(l.state.members(), isInMemory) {
		return
	}

	var members []gossip.Member
	for _, p := range l.batch {
		if !p.waiter.awaitsReplicas {
			continue
		}
		if members == nil {
			members = l.core.Members(steady())
			if hasStore {
				members = membersInMemory(members)
			}
		}
		l.writer.acks.Await(p.waiter, members)
	}
}

// lateReplicas is the set of late replicas. ackTracker.mu guards it.
type lateReplicas map[gossip.Origin]bool

func (l *lateReplicas) add(o gossip.Origin) {
	if *l == nil {
		*l = lateReplicas{}
	}
	(*l)[o] = true
}

// isUrgent reports whether a revocation should take effect everywhere at once. With every store, an urgent record is
// sent again and gossiped if a peer does not acknowledge it. In memory, a record is not urgent if the call or the
// policy names an ack level, so that most peers need not acknowledge it at once. The rows of an import are never
// urgent.
func (w *writer) isUrgent(ctx context.Context, ack rescind.Ack) bool {
	optsOut := w.state.traits.inMemory && (ack != rescind.AckDefault || w.isAckConfigured.Load())
	return !optsOut && !rules.IsImport(ctx)
}

// Await makes w wait for those of the members that answer checks and are not late.
func (t *ackTracker) Await(w *ackWaiter, members []gossip.Member) {
	t.mu.Lock()
	defer t.mu.Unlock()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.awaitsReplicas = true
	for _, m := range members {
		if isHolder(m) && !t.late[m.Origin] && !slices.Contains(w.awaited, m.Origin) {
			w.awaited = append(w.awaited, m.Origin)
		}
	}
}

// isComplete reports whether the call may return. The caller holds w.mu.
func (w *ackWaiter) isComplete() bool {
	return !slices.ContainsFunc(w.awaited, w.lacksAckOf) && w.need(w)
}

func (w *ackWaiter) lacksAckOf(o gossip.Origin) bool {
	return !slices.Contains(w.origins, o)
}

// awaitEverywhere waits until the call that waiter tracks is complete, gossip.UrgentFor has passed, or ctx ends. After
// that, the call waits only for its ack level. This node must have stored the record.
func (w *writer) awaitEverywhere(ctx context.Context, waiter *ackWaiter) {
	deadline := time.NewTimer(gossip.UrgentFor)
	defer deadline.Stop()
	select {
	case <-waiter.confirmed:
	case <-deadline.C:
		w.counters.MissedDeadlines.Add(uint64(w.acks.GiveUp(waiter, true)))
	case <-ctx.Done(): // A client's short timeout says nothing about the replicas.
		w.acks.GiveUp(waiter, false)
	}
}

// GiveUp ends w's wait for every replica. If areLate is true, the replicas that have not acknowledged become late, and
// no other call waits for them either. GiveUp returns how many replicas have become late.
func (t *ackTracker) GiveUp(w *ackWaiter, areLate bool) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	before := len(t.late)
	w.mu.Lock()
	for _, o := range w.awaited {
		if areLate && w.lacksAckOf(o) {
			t.late.add(o)
		}
	}
	w.awaited = nil
	w.mu.Unlock()
	t.settleLocked()
	return len(t.late) - before
}

// noteCatchUpLocked removes the sender of the acknowledgement a from the late replicas, unless the first record that
// the sender lacks is overdue.
func (t *ackTracker) noteCatchUpLocked(a gossip.PeerAck, now time.Time) {
	size := uint64(len(t.started))
	if a.Seq >= t.last || t.last-a.Seq < size && now.Sub(t.started[(a.Seq+1)%size]) < gossip.UrgentFor/2 {
		delete(t.late, a.Origin)
	}
}
