package rescind

import (
	"errors"
	"fmt"
	"time"
)

// MaxSuspension is how long a suspension lasts if it has no end and nobody lifts it: a little over five years.
const MaxSuspension = 5 * 366 * 24 * time.Hour

var (
	// ErrSuspended is the ErrRevoked of a token whose subject is suspended right now.
	ErrSuspended = fmt.Errorf("%w: its subject is suspended", ErrRevoked)

	// ErrMemberTooOld means that a suspension was refused because a member runs a release that would not enforce it.
	ErrMemberTooOld = errors.New("a member is too old to enforce suspensions")
)

// Suspension refuses all tokens of a subject, also those that are issued later, until it ends. It ends like a
// "log out everywhere" at that moment: the tokens that were issued up to then stay refused.
//
// Of two suspensions or reinstatements of one subject, the later one wins on every node, in whatever order they
// arrive. So a second suspension can shorten the first.
type Suspension struct {
	Issuer, Subject string

	// Until is when the suspension ends. The zero value means MaxSuspension from now. Until is rounded up to a
	// second if it is within 14 days, to a minute within a year, and else to a quarter of an hour.
	Until time.Time
}

// Key returns the key of the suspended subject.
func (s Suspension) Key() Key { return Key{Scope: ScopeSub, Issuer: s.Issuer, ID: s.Subject} }

// Reinstatement lifts the suspension of a subject. Tokens that were issued up to then stay refused. If the subject
// is not suspended, a reinstatement ends no token.
type Reinstatement struct {
	Issuer, Subject string

	// IssuedBefore is the time of issue up to which tokens stay refused. Set it if the issuer's clock is ahead. It
	// may lie up to MaxClockSkew ahead. The zero value and any time in the past mean now.
	IssuedBefore time.Time
}

// Key returns the key of the reinstated subject.
func (r Reinstatement) Key() Key { return Key{Scope: ScopeSub, Issuer: r.Issuer, ID: r.Subject} }

// Decision describes a suspension or a reinstatement to the watchers of a node. The zero value is no decision.
type Decision struct {
	Subject   Digest // the digest of the subject's key
	Suspended bool   // false for a reinstatement

	// IssuedBefore is when the suspension ends, or when it was lifted.
	IssuedBefore Millis
}
