package cluster

import (
	"slices"
	"sync/atomic"

	"rescind/gossip"
)

// This file keeps the set of members, in memory or with disks, for which a logout waits; waits.go has the wait.
//
// A logout waits for a replica in memory only once that replica is known to hold the list. So a new replica in memory
// becomes ready only when every peer knows that it holds the list, and it has the records that those peers wrote before
// they knew. A member with a disk becomes ready without that handshake, so a logout waits for it from its first
// heartbeat.

// awaitedReplicas is the set of replicas that logouts wait for. All waiting logouts share it, so a logout also waits
// for a replica that this node meets during the call.
type awaitedReplicas struct {
	current atomic.Pointer[[]awaitedReplica] // The slice is immutable.
}

type awaitedReplica struct {
	origin gossip.Origin
	name   string
}

// awaited returns the members whose acknowledgements a logout may need. Without a shared log, those are all members.
// With one, they are only the replicas in memory, because the other members read that log.
func (s *nodeState) awaited(members []gossip.Member) (replicas []gossip.Member) {
	if s.store.Shared == nil {
		return members
	}
	for _, m := range members {
		if m.InMemory {
			replicas = append(replicas, m)
		}
	}
	return replicas
}

// SetReplicas selects the members that logouts wait for.
//
// A replica that is slow, frozen or cut off may be answering checks, or may answer one at any moment. So every logout
// waits for a member until that member has announced its shutdown, or is off the member list.
func (t *ackTracker) SetReplicas(members []gossip.Member) {
	var awaited []awaitedReplica
	for _, m := range members {
		mayAnswerChecks := m.Synced || m.Alive && !m.InMemory
		if mayAnswerChecks && !m.Left {
			awaited = append(awaited, awaitedReplica{origin: m.Origin, name: m.Name})
		}
	}

	// A waiting logout may have lacked only the acknowledgement of a replica that has just left the set.
	if t.replicas.replace(awaited) {
		t.WakeConfirmed()
	}
}

// replace sets the awaited replicas, and reports whether they have changed. Only the loop calls it.
func (r *awaitedReplicas) replace(replicas []awaitedReplica) (changed bool) {
	changed = !slices.Equal(r.all(), replicas)
	r.current.Store(&replicas)
	return changed
}

// all returns the awaited replicas.
func (r *awaitedReplicas) all() []awaitedReplica {
	if r.current.Load() == nil {
		return nil
	}
	return *r.current.Load()
}
