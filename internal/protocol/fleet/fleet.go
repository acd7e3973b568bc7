// Package fleet defines when the replicas that share a database form a large fleet.
//
// Members send heartbeats to all members, so their cost grows with the square of their number. With a database, the log
// already gives repair, readiness and a staleness bound. The replicas of a large fleet therefore rely on the log alone,
// and exchange messages only about new records: a writer sends each record at once, and the replicas acknowledge the
// records of logouts.
//
// Three packages each play a part:
//
//	internal/storage/sqllog    counts the registrations, and reads all of them only for a logout (largefleet.go)
//	gossip                     stops the heartbeats, and resumes them for members that need them (fleet.go)
//	cluster/internal/database  connects the two, and reports the fleet's status (fleet.go)
package fleet

import (
	"time"

	"rescind/internal/protocol/progress"
)

const (
	// A fleet becomes large at LargeFrom registered replicas, and stays large until it has fewer than SmallBelow.
	LargeFrom  = 51
	SmallBelow = 40

	// MaxReplicas limits the replicas of one list. It lets a fleet of 2,000 grow by a quarter during a deploy.
	MaxReplicas = 2500

	// MaxProcesses is the size of a table with an entry for each running or recently stopped process.
	MaxProcesses = 2 * MaxReplicas
)

// IsLarge reports whether a fleet with this many replicas is large.
func IsLarge(replicas int, wasLarge bool) bool {
	if wasLarge {
		return replicas >= SmallBelow
	}
	return replicas >= LargeFrom
}

// Replica is what the protocol needs from a node with a database. Its methods do no I/O, and are safe for concurrent
// use.
type Replica interface {
	// IsLarge reports whether the fleet is large.
	IsLarge() bool

	// IsRegistered reports whether the node with this origin is registered in the same database.
	IsRegistered(origin uint64) bool

	// ClockOff reports whether the registrations of a large fleet prove this node's clock wrong.
	ClockOff() (behind time.Duration, isOff bool)

	// ClockLead returns how far this node's clock is ahead of the database's. isKnown is false if the database's clock
	// has not been read, or has jumped.
	ClockLead() (lead time.Duration, isKnown bool)

	// Unacknowledged returns the replicas whose acknowledgements should be requested now. The value for a replica is true
	// if an earlier request has not helped. hasWaiters reports whether a stored write still waits, so that a later call
	// may return more replicas.
	Unacknowledged() (isOverdue map[progress.Origin]bool, hasWaiters bool)
}
