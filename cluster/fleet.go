package cluster

import (
	"maps"
	"slices"
	"time"

	"rescind/cluster/internal/store"
)

// In a large fleet, the replicas of one database are too many to exchange heartbeats. They acknowledge a record at once
// if its write asks all of them, and otherwise only on request. This file chooses when a write asks. The store
// chooses whom.

const (
	// askAfter is how long a write waits for a further acknowledgement before its first request. The time counts from the
	// latest acknowledgement, because a large fleet's answers can take longer than that to arrive.
	askAfter = 10 * time.Millisecond

	// Each round of requests quadruples the pause. That happens at most maxRounds times.
	maxRounds = 4
)

// largeFleet returns the number of replicas if they are too many to be each other's members, and otherwise 0.
func (s *nodeState) largeFleet() int {
	if s.store.Registry == nil {
		return 0
	}
	return s.store.Registry.Large()
}

// isQuiet reports whether this node belongs to a large fleet, and exchanges heartbeats with nobody.
func (s *nodeState) isQuiet() bool { return s.largeFleet() > 0 && len(s.members()) == 0 }

// ackRequests is the progress of one write's requests. The mutex of its ackWaiter guards it.
type ackRequests struct {
	rounds    int
	idleSince time.Time // This is the time of the latest commit, acknowledgement or request.
}

func (r ackRequests) isDue(now time.Time) bool { return now.Sub(r.idleSince) >= askAfter<<(2*r.rounds) }

// Overdue implements store.Member.
func (t *ackTracker) Overdue() (writes []store.Overdue, hasWaiters bool) {
	now := time.Now()
	t.eachWaiting(func(w *ackWaiter) {
		hasWaiters = true
		r := &w.requests
		isListing := w.pending.has(registeredReplicas) && w.registered == nil
		if isListing || !r.isDue(now) {
			return
		}

		writes = append(writes, w.overdue(now))
		r.idleSince = now
		r.rounds = min(r.rounds+1, maxRounds)
	})
	return writes, hasWaiters
}

// overdue describes what w still lacks. The caller holds w.mu.
func (w *ackWaiter) overdue(now time.Time) store.Overdue {
	o := store.Overdue{Rounds: w.requests.rounds, Age: now.Sub(w.start)}
	switch {
	case w.pending.has(registeredReplicas) && len(w.registered) > 0:
		o.Registered = slices.Collect(maps.Keys(w.registered))
	case store.DependsOnMembers(w.level):
		o.Voters = slices.Collect(maps.Keys(w.missing))
	case len(w.by) < int(w.level):
		o.Needs = int(w.level)
	}
	return o
}
