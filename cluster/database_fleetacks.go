package cluster

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/storage/sqllog"
)

// The replicas of a large fleet acknowledge a record at once if its write asks all of them, and otherwise only on
// request. This file chooses whom a write asks, and when. Package gossip has the messages, in quiet_asker.go.

const (
	// askAfter is how long a write waits for a further acknowledgement before its first request. The time counts from the
	// latest acknowledgement, because a large fleet's answers can take longer than that to arrive.
	askAfter = 10 * time.Millisecond

	// Each round of requests quadruples the pause, and the number of replicas that a numeric ack level asks. That happens
	// at most maxRounds times.
	maxRounds = 4

	// spareAcks is how many more replicas a write asks than it needs, so that a killed one does not delay it.
	spareAcks = 2
)

// ackRequests is the progress of one write's requests. The mutex of its ackWaiter guards it.
type ackRequests struct {
	rounds    int
	idleSince time.Time // This is the time of the latest commit, acknowledgement or request.
}

func (r ackRequests) growth() int { return 1 << (2 * r.rounds) }

func (r ackRequests) isDue(now time.Time) bool {
	return now.Sub(r.idleSince) >= askAfter*time.Duration(r.growth())
}

// acknowledgers returns the running replicas that this node's messages can reach.
func (f *fleetReplica) acknowledgers() (origins []gossip.Origin) {
	for _, p := range f.running() {
		isReached := f.network.nats != nil
		if f.network.memberlist != nil {
			isReached = p.Address != ""
		}
		if isReached {
			origins = append(origins, gossip.Origin(p.Origin))
		}
	}
	return origins
}

// ackMembers adds the replicas of a large fleet, if the level counts them.
func (d *databaseBackend) ackMembers(level rescind.Ack) map[gossip.Origin]string {
	if !d.IsLarge() || !dependsOnMembers(level) {
		return d.state.ackMembers()
	}
	members := map[gossip.Origin]string{}
	for _, origin := range d.fleet.acknowledgers() {
		members[origin] = origin.String()
	}
	maps.Copy(members, d.fleet.reachedByGossip())
	maps.Copy(members, d.state.ackMembers())
	return members
}

// Unacknowledged implements fleet.Replica.
func (f *fleetReplica) Unacknowledged() (isOverdue map[gossip.Origin]bool, hasWaiters bool) {
	now := time.Now()
	isOverdue = map[gossip.Origin]bool{}
	f.acks.eachWaiting(func(w *ackWaiter) {
		hasWaiters = true
		r := &w.requests
		isListing := w.pending.has(registeredReplicas) && w.registered == nil
		if isListing || !r.isDue(now) {
			return
		}

		for _, origin := range f.missingFrom(w) {
			isOverdue[origin] = isOverdue[origin] || r.rounds > 0
		}
		r.idleSince = now
		r.rounds = min(r.rounds+1, maxRounds)
	})
	return isOverdue, hasWaiters
}

// missingFrom returns the replicas that w asks in its next round. The caller holds w.mu.
func (f *fleetReplica) missingFrom(w *ackWaiter) (origins []gossip.Origin) {
	switch {
	case w.pending.has(registeredReplicas) && len(w.registered) > 0:
		return slices.Collect(maps.Keys(w.registered))
	case dependsOnMembers(w.level):
		for origin := range w.missing {
			origins = append(origins, origin)
			if time.Since(w.start) > sqllog.FreshFor { // The replica may have been killed.
				f.Recheck(uint64(origin))
			}
		}
	case len(w.by) < int(w.level):
		all := f.acknowledgers()
		sample := min((int(w.level)+spareAcks)*w.requests.growth(), len(all))
		for _, i := range rand.Perm(len(all))[:sample] {
			origins = append(origins, all[i])
		}
	}
	return origins
}
