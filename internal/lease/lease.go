// Package lease extends a database's promise to the direct followers of its members: once a logout has returned, the
// next check refuses the token.
//
// After each complete read of the database, a member sends its followers the records and then a proof, which says when
// that read began. A follower's checks wait for a fresh proof, as the member's own checks wait for a fresh read.
// Followers acknowledge nothing. Instead, every logout waits for [freshness.Window] while any member sends proofs.
//
// This package holds what the parts of that path say to each other:
//
//	internal/storage/sqllog/followers.go  reports rows and reads to a [Feed], and makes logouts wait
//	follow/leases.go                      sends proofs, and dates them on the follower's clock
//	follow/rows.go                        lets a follower resume at another member
//	[Gate]                                holds the follower's checks back
//
// This package is not for applications, which use [rescind/guard]. Its released API keeps working, but does not grow.
package lease

import (
	"time"

	"rescind"
	"rescind/internal/progress"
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

	// IsProof says that every logout that the read has missed is answered freshness.Window after its commit, or later.
	IsProof bool
}

// Feed is the side of a follow.Feed that serves the followers that ask for proofs. No method blocks.
type Feed interface {
	// SetSettings sends those followers text, which is a JSON object with the recorded settings of each issuer.
	SetSettings(text string)

	// OfferProofs must precede the calls below, and the first follow.Feed.Publish. The feed calls wanted several times a
	// second for each follower that asks for proofs. wanted must not block.
	OfferProofs(wanted func())

	// Append is follow.Feed.Append.
	Append(records ...rescind.Record)

	// NoteRow lets followers resume from a row. Until ForgetRows, the caller must append the records of each later row
	// when it reads that row, even if the feed has had them before. Rows that only repeat earlier rows are exempt.
	NoteRow(Row)

	// ForgetRows withdraws all calls of NoteRow.
	ForgetRows()

	// NoteRead reports a read whose records have all been appended.
	NoteRead(Read)

	// NoteLate tells the followers not to wait for proofs. It lasts until the next NoteRead.
	NoteLate()
}

// Receiver takes what a follow.Child learns from its parents. No method may block.
type Receiver interface {
	// SetOffered says whether the present parent sends proofs.
	SetOffered(isOffered bool)

	// SetSettings takes the text that a member has passed to Feed.SetSettings.
	SetSettings(text string)

	// Prove says that the set holds every logout that is answered by the time until, on the child's steady clock.
	Prove(until time.Duration)

	// EndLease withdraws all calls of Prove, for the checks that arrive from now on.
	EndLease()

	// NoteLate says that the parent is late.
	NoteLate()
}
