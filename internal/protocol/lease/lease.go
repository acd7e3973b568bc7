// Package lease provides the guarantee of a cluster with a database: once a logout has returned, the next check refuses
// the token at every member, and at every direct follower of a member. One rule does that (Gray and Cheriton, "Leases:
// An Efficient Fault-Tolerant Mechanism for Distributed File Cache Consistency", 1989):
//
//	A node answers under a lease of [freshness.Window], and a logout returns when every lease holder has it, or
//	that lease has run out.
//
// A member gets its lease by reading the database while it is registered there. A writer waits for the registered
// members, but does not know their followers. So a member that grants leases acknowledges for its followers:
//
//  1. After each read, the parent sends a follower every record of its feed, and then a lease, which says when that
//     read began. A logout that the read has missed waits for the parent.
//  2. After records, the parent sends the feed's position. The follower merges the records, and sends the position
//     back.
//  3. The parent holds back its acknowledgements, and the answers to its own logouts, until each holder of an unexpired
//     lease has acknowledged the feed's end.
//  4. A follower that leaves stops using its lease, and then gives it back. A parent that leaves stays registered
//     until its leases have ended.
//
// These are the parts of that path:
//
//	internal/storage/sqllog/followers.go  reports rows and reads to a [Feed]
//	follow/leases.go                      grants leases, and dates them on the follower's clock
//	follow/rows.go                        lets a follower resume at another member
//	[Table]                               waits for the followers' acknowledgements
//	cluster/followers_acks.go             holds back the parent's messages
//	[Gate]                                holds back the follower's checks
//
// This package is not for applications, which use [rescind/guard].
package lease

import (
	"time"

	"rescind"
	"rescind/internal/protocol/progress"
)

// Row names a row of the database's log. After a restore, a number may be used again, but with another random ID. The
// zero value names no row.
type Row struct{ Number, ID uint64 }

// Read is a complete read of the log.
type Read struct {
	Began time.Duration // This time is on the clock that the caller passes to follow.Parent.Next.
	Last  Row           // The member holds every row up to this one.

	// Logged says how many of each member's records the rows up to Last hold.
	Logged []progress.Stream

	// Replicas is the number of registered replicas, the member included. 0 means that it is unknown.
	Replicas int

	// GivesLease says that the member was registered during the read, so a logout that the read has missed waits for it.
	GivesLease bool

	// IsLate tells the followers not to wait for further leases. A read that gives no lease has the same effect.
	IsLate bool
}

// Feed is the side of a follow.Feed that serves the followers that ask for leases. No method blocks.
type Feed interface {
	// SetSettings sends text to those followers. The text is a JSON object with the recorded settings of each issuer.
	SetSettings(text string)

	// OfferLeases must precede the calls below, and the first follow.Feed.Publish. Its arguments are those of NewTable.
	OfferLeases(steady func() time.Duration, onExpiry func(holders []string))

	// AfterAcks is Table.After for all records that have been appended.
	AfterAcks(done func())

	// AfterLeases is Table.After for End. The feed must grant no lease afterwards.
	AfterLeases(done func())

	// Append is follow.Feed.Append.
	Append(records ...rescind.Record)

	// NoteRow lets followers resume from a row. Until ForgetRows, the caller must append the records of each later row
	// when it reads that row, even if the feed has had them before. Rows that only repeat earlier rows are exempt.
	NoteRow(Row)

	// ForgetRows withdraws all calls of NoteRow.
	ForgetRows()

	// NoteRead reports a read whose records have all been appended.
	NoteRead(Read)

	// NoteLate tells the followers not to wait for leases. It lasts until the next NoteRead.
	NoteLate()
}

// Receiver takes what a follow.Child learns from its parents. No method may block.
type Receiver interface {
	// SetOffered says whether the present parent grants leases.
	SetOffered(isOffered bool)

	// SetSettings takes the text that a member has passed to Feed.SetSettings.
	SetSettings(text string)

	// Prove extends the lease to the time until, on the child's steady clock. The set holds every logout that returns
	// by that time.
	Prove(until time.Duration)

	// EndLease withdraws all calls of Prove, for the checks that arrive from now on. The child is leaving its parent.
	// That ends the parent's lateness, unless the lease is already overdue.
	EndLease()

	// NoteLate says that the parent is late. If the grant also has a lease, call Prove first, because Prove may
	// end the lateness.
	NoteLate()

	// Promise is Gate.Promise. The child searches for a better parent while it returns an error.
	Promise() error
}
