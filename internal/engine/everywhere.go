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
	current atomic.Pointer[[]awaitedReplica] // The slice is immutable.
}

type awaitedReplica struct {
	origin gossip.Origin
	name   string
}

// update selects the awaited replicas among the members, and reports whether the set has changed.
//
// A replica that is slow, frozen or cut off may be answering checks, or may answer one at any moment. So every logout
// waits for a member until that member has announced its shutdown, or is off the member list.
func (r *awaitedReplicas) update(members []gossip.Member) (hasChanged bool) {
	var awaited []awaitedReplica
	for _, m := range members {
		if m.Synced && !m.Left {
			awaited = append(awaited, awaitedReplica{origin: m.Origin, name: m.Name})
		}
	}

	previous := r.current.Swap(&awaited)
	return previous == nil || !slices.Equal(*previous, awaited)
}

// all returns the awaited replicas. It returns none if r is nil.
func (r *awaitedReplicas) all() []awaitedReplica {
	if r == nil || r.current.Load() == nil {
		return nil
	}
	return *r.current.Load()
}

// SetReplicas replaces the members that logouts may have to wait for.
func (t *ackTracker) SetReplicas(members []gossip.Member) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.replicas.update(members) {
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

func (w *ackWaiter) lacksAckOf(r awaitedReplica) bool {
	return !slices.Contains(w.origins, r.origin)
}

// awaitEverywhere waits until the call that waiter tracks is complete, gossip.UrgentFor has passed, or ctx ends. After
// that, the call waits only for its ack level. This node must have stored the record.
func (w *writer) awaitEverywhere(ctx context.Context, waiter *ackWaiter) {
	deadline := time.NewTimer(gossip.UrgentFor)
	defer deadline.Stop()
	select {
	case <-waiter.confirmed:
	case <-deadline.C:
		missing := w.acks.GiveUp(waiter)
		w.counters.MissedDeadlines.Add(uint64(missing))
	case <-ctx.Done(): // A client's short timeout says nothing about the replicas.
		w.acks.GiveUp(waiter)
	}
}

// GiveUp ends w's wait for every replica, and returns how many replicas have not acknowledged w's record.
func (t *ackTracker) GiveUp(w *ackWaiter) (missing int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	w.mu.Lock()
	defer w.mu.Unlock()

	for _, r := range w.awaited.all() {
		if w.lacksAckOf(r) {
			w.late = append(w.late, r)
		}
	}
	w.awaited = nil

	w.settle()
	if w.done {
		delete(t.waiting, w)
	}
	return len(w.late)
}
