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

// awaitedReplicas is the set of replicas that logouts wait for. All waiting logouts share it, so a logout also waits
// for a replica that this node meets during the call.
type awaitedReplicas struct {
	origins atomic.Pointer[[]gossip.Origin] // The slice is immutable.

	// ackTracker.mu guards these fields.
	members    []gossip.Member
	overdueSeq uint64 // This is the latest record whose deadline has passed without all acknowledgements.
}

// update selects the awaited replicas among the members, and reports whether the set has changed. latest holds each
// member's latest acknowledgement.
//
// A replica that is merely slow may be answering checks, so every logout waits for it. Logouts also wait for a replica
// without recent heartbeats until it misses a deadline, because this node may itself have been frozen.
func (r *awaitedReplicas) update(latest map[gossip.Origin]gossip.PeerAck) (hasChanged bool) {
	var origins []gossip.Origin
	for _, m := range r.members {
		isCutOff := !m.Alive && latest[m.Origin].Seq < r.overdueSeq
		if m.Synced && !m.Left && !isCutOff {
			origins = append(origins, m.Origin)
		}
	}

	previous := r.origins.Swap(&origins)
	return previous == nil || !slices.Equal(*previous, origins)
}

// all returns the awaited replicas. It returns none if r is nil.
func (r *awaitedReplicas) all() []gossip.Origin {
	if r == nil || r.origins.Load() == nil {
		return nil
	}
	return *r.origins.Load()
}

// SetReplicas replaces the members that logouts may have to wait for.
func (t *ackTracker) SetReplicas(members []gossip.Member) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.replicas.members = members
	if t.replicas.update(t.latest) {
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

// refreshAwaitedReplicas makes logouts wait for the replicas that the core has met since the latest view. Such a
// replica may already be ready, so the loop calls this method before any logout can complete.
func (l *loop) refreshAwaitedReplicas() {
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
	return !slices.ContainsFunc(w.awaited.all(), w.lacksAckOf) && w.need(w)
}

func (w *ackWaiter) lacksAckOf(o gossip.Origin) bool {
	return !slices.Contains(w.origins, o)
}

// awaitEverywhere waits until the call that waiter tracks is complete, gossip.UrgentFor has passed, or ctx ends. After
// that, the call waits only for its ack level. This node must have stored the record.
func (w *writer) awaitEverywhere(ctx context.Context, waiter *ackWaiter) {
	began := time.Now()
	deadline := time.NewTimer(gossip.UrgentFor)
	defer deadline.Stop()
	select {
	case <-waiter.confirmed:
	case <-deadline.C:
		wasFrozen := time.Since(began) > 2*gossip.UrgentFor // The acknowledgements may be waiting in the socket.
		missing := w.acks.GiveUp(waiter, !wasFrozen)
		w.counters.MissedDeadlines.Add(uint64(missing))
	case <-ctx.Done(): // A client's short timeout says nothing about the replicas.
		w.acks.GiveUp(waiter, false)
	}
}

// GiveUp ends w's wait for every replica, and returns how many replicas have not acknowledged w's record. isOverdue is
// true if those replicas have missed the deadline.
func (t *ackTracker) GiveUp(w *ackWaiter, isOverdue bool) (missing int) {
	t.mu.Lock()
	defer t.mu.Unlock()

	w.mu.Lock()
	for _, o := range w.awaited.all() {
		if w.lacksAckOf(o) {
			missing++
		}
	}
	w.awaited = nil
	w.mu.Unlock()

	if isOverdue && missing > 0 {
		t.replicas.overdueSeq = max(t.replicas.overdueSeq, w.Number())
		t.replicas.update(t.latest)
	}
	t.settleLocked()
	return missing
}
