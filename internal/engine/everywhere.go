package engine

import (
	"slices"
	"sync/atomic"

	"rescind/gossip"
)

// This file keeps the set of replicas in memory for which a logout waits; plan.go has the wait.
//
// A logout waits only for the replicas that are known to hold the list. So a new replica becomes ready only once every
// peer knows that, and once it holds the records that those peers wrote before they knew.

// awaitedReplicas is the set of replicas that logouts wait for. All waiting logouts share it, so a logout also waits
// for a replica that this node meets during the call.
type awaitedReplicas struct {
	current atomic.Pointer[[]awaitedReplica] // The slice is immutable.
}

type awaitedReplica struct {
	origin gossip.Origin
	name   string
}

// SetReplicas selects the members that logouts wait for.
//
// A replica that is slow, frozen or cut off may be answering checks, or may answer one at any moment. So every logout
// waits for a member until that member has announced its shutdown, or is off the member list.
func (t *ackTracker) SetReplicas(members []gossip.Member) {
	var awaited []awaitedReplica
	for _, m := range members {
		if m.Synced && !m.Left {
			awaited = append(awaited, awaitedReplica{origin: m.Origin, name: m.Name})
		}
	}

	previous := t.replicas.current.Swap(&awaited)
	if previous == nil || !slices.Equal(*previous, awaited) {
		t.Again()
	}
}

// all returns the awaited replicas.
func (r *awaitedReplicas) all() []awaitedReplica {
	if r.current.Load() == nil {
		return nil
	}
	return *r.current.Load()
}

// refreshAwaitedReplicas makes logouts wait for the replicas that the core has met since the latest view. Such a
// replica may already be ready, so the loop calls this method before any logout can complete.
func (l *loop) refreshAwaitedReplicas() {
	if !l.mayHaveNewReplicas {
		return
	}
	l.mayHaveNewReplicas = false

	// Listing the core's members is costly. It is needless if the view has members, and logouts wait for none of them.
	if known := l.state.members(); len(known) == 0 || len(l.backend.awaited(known)) > 0 {
		l.writer.acks.SetReplicas(l.backend.awaited(l.core.Members(steady())))
	}
}
