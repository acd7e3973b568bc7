package engine

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/rules"
)

// In memory, a logout that names no ack level answers only once every replica enforces it, so that the client's next
// request gets 401 wherever it arrives. This wait is separate from the wait for a confirmation, and never makes a
// logout fail. It ends at a deadline, after gossip.UrgentFor.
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

// awaitedReplicas is the set of replicas that logouts wait for. All waiting logouts share it, so a logout also waits for
// a replica that this node meets during the call.
type awaitedReplicas struct {
	origins atomic.Pointer[[]gossip.Origin] // The slice is immutable.

	// ackTracker.mu guards these fields.
	members    []gossip.Member
	overdueSeq uint64 // This is the latest record whose deadline has passed without all acknowledgements.
}

// update selects the awaited replicas among the members, and reports whether the set has changed.
//
// A replica that is merely slow may be answering checks, so every logout waits for it. Missing heartbeats alone do not
// excuse a replica either, because this node may be the one that was frozen.
func (r *awaitedReplicas) update() (hasChanged bool) {
	var origins []gossip.Origin
	for _, m := range r.members {
		isCutOff := !m.Alive && m.Acked < r.overdueSeq
		if m.Synced && !m.Left && !isCutOff {
			origins = append(origins, m.Origin)
		}
	}

	previous := r.origins.Swap(&origins)
	return previous == nil || !slices.Equal(*previous, origins)
}

// countMissing returns how many awaited replicas are not in acked. It returns 0 if r is nil.
func (r *awaitedReplicas) countMissing(acked []gossip.Origin) (missing int) {
	if r == nil || r.origins.Load() == nil {
		return 0
	}
	for _, o := range *r.origins.Load() {
		if !slices.Contains(acked, o) {
			missing++
		}
	}
	return missing
}

// SetReplicas replaces the members that logouts may have to wait for.
func (t *ackTracker) SetReplicas(members []gossip.Member) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.replicas.members = members
	if t.replicas.update() {
		t.settleLocked()
	}
}

// replicasAmong returns the members that this node's logouts may have to wait for. A node with a store waits only for
// the members in memory, which cannot read that store.
func (s *nodeState) replicasAmong(members []gossip.Member) (replicas []gossip.Member) {
	if s.traits.inMemory {
		return members
	}
	for _, m := range members {
		if m.InMemory {
			replicas = append(replicas, m)
		}
	}
	return replicas
}

// awaitNewReplicas makes logouts wait for the replicas that the core has met since the latest view. Such a replica may
// already be ready, so the loop calls awaitNewReplicas before any logout can complete.
func (l *loop) awaitNewReplicas() {
	if !l.mayHaveNewReplicas {
		return
	}
	l.mayHaveNewReplicas = false

	if l.state.traits.inMemory || len(l.state.replicasAmong(l.state.members())) > 0 {
		l.writer.acks.SetReplicas(l.state.replicasAmong(l.core.Members(steady())))
	}
}

// isUrgent reports whether a revocation should take effect everywhere at once. With every store, an urgent record is
// sent again and gossiped if a peer does not acknowledge it. In memory, a record is not urgent if the call or the
// policy names an ack level, so that most peers need not acknowledge it at once. The rows of an import are never
// urgent.
func (w *writer) isUrgent(ctx context.Context, ack rescind.Ack) bool {
	optsOut := w.state.traits.inMemory && (ack != rescind.AckDefault || w.isAckConfigured.Load())
	return !optsOut && !rules.IsImport(ctx)
}

// isComplete reports whether the call may return. The caller holds w.mu.
func (w *ackWaiter) isComplete() bool {
	return w.awaited.countMissing(w.origins) == 0 && w.need(w)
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

// GiveUp ends w's wait for every replica, and returns how many replicas have not acknowledged w's record. isOverdue
// says that they have had the whole deadline for that.
func (t *ackTracker) GiveUp(w *ackWaiter, isOverdue bool) (missing int) {
	t.mu.Lock()
	defer t.mu.Unlock()

	w.mu.Lock()
	missing = w.awaited.countMissing(w.origins)
	w.awaited = nil
	w.mu.Unlock()

	if isOverdue && missing > 0 {
		t.replicas.overdueSeq = max(t.replicas.overdueSeq, w.Number())
		t.replicas.update()
	}
	t.settleLocked()
	return missing
}
