// Package rescind defines the types and errors that all packages of Rescind share. Rescind revokes JSON Web Tokens
// (JWTs) before they expire. This package does nothing by itself.
//
// # Where to start
//
// Most programs need three packages:
//
//   - [rescind/guard/gossipguard] opens a node as the environment describes it, and returns a guard.
//   - [rescind/guard] protects routes and logs users out.
//   - [rescind/token] gives a handler the token's claims, and has the finer settings of verification.
//
// To configure the node in code, use [rescind/cluster] for a member or [rescind/follow/follower] for a follower. To
// issue tokens, use [rescind/token/issuer]. To test handlers, use [rescind/rescindtest].
//
// # Revocations
//
// A [Revocation] is an order to reject, until ExpiresAt, every token from Issuer whose claim named by Scope equals
// ID and that was issued at or before IssuedBefore. A node stores a revocation as a [Record], in which a keyed
// [Digest] replaces (scope, issuer, id), so raw identifiers never leave the node that accepted them. Checking a
// [Token] against the records yields a [Verdict].
//
// Records form a join semilattice (a state-based CRDT; Shapiro et al., 2011): [Record.Join] takes the maximum of
// each time. Records may therefore arrive in any order, any number of times and from any peer, and all nodes
// converge on the same set. A revocation cannot be undone. The user logs in again and gets a newer token.
//
// A [Suspension] also rejects the tokens that are issued to a subject later, until it ends or a [Reinstatement]
// lifts it.
package rescind

import (
	"time"
)

const (
	// MaxIDLen is the maximum length of an identifier or an issuer, in bytes.
	MaxIDLen = 1024

	// MaxLeeway is the largest clock leeway that a verifier may be configured
	// with.
	MaxLeeway = 60 * time.Second

	// MaxClockSkew is the largest difference between two nodes' wall clocks that Rescind assumes.
	MaxClockSkew = 30 * time.Second

	// RetentionMargin is how long a record is kept after its ExpiresAt. It is
	// a constant, not a setting, because it must cover the leeway of every
	// verifier in the cluster: otherwise a token could outlive its own
	// revocation on the node with the largest leeway.
	RetentionMargin = MaxLeeway + MaxClockSkew

	// MaxLifetimeLimit is the largest value that can be configured as the maximum token lifetime. It keeps time
	// arithmetic from overflowing, and records from occupying memory forever.
	MaxLifetimeLimit = 5 * 366 * 24 * time.Hour
)

// Millis is an instant in milliseconds since the Unix epoch. Records hold
// Millis and not [time.Time] because they fill tables of millions of entries,
// which must hold no pointers and have one binary form.
type Millis int64

// Ever is the IssuedBefore that covers every token, whenever it was issued.
const Ever = Millis(1<<63 - 1)

// Narrowed is the IssuedBefore of a record with [Revocation.Narrowed]. It lies in the year 9999, so it covers every
// token, and [Ever] wins over it.
const Narrowed = Millis(253_402_214_400_000)

// MillisOf returns t rounded down to a millisecond. Rounding down is safe for a token's issue time, because the
// token can then only appear older than it is.
func MillisOf(t time.Time) Millis {
	return Millis(t.UnixMilli())
}

// Time returns m as a UTC time. It returns the zero time, which means "no limit", for [Ever], [Narrowed] and the
// IssuedBefore of a consumed one-time token.
func (m Millis) Time() time.Time {
	if m == Ever || m == Narrowed || m.isUse() {
		return time.Time{}
	}
	return time.UnixMilli(int64(m)).UTC()
}

// Add returns m moved by d, which is truncated to milliseconds.
func (m Millis) Add(d time.Duration) Millis {
	return m + Millis(d.Milliseconds())
}

// Verdict is the result of a check. The zero value is Unknown rather than Valid, so an unset verdict fails closed.
type Verdict uint8

const (
	Unknown Verdict = iota // the node is still loading or synchronising
	Valid                  // no revocation on this node covers the token
	Revoked                // a revocation covers the token
	Stale                  // no revocation was found, but the node may lag more than its policy allows

	// Predated means that the token was issued before the start time of the revocation list, so the token may have had
	// a logout that no node remembers. The user must log in again. Every new list has a start time, unless
	// cluster.Config.EmptyUntil removes it.
	Predated
)

// String returns the verdict in lower case, as metrics and JSON show it.
func (v Verdict) String() string {
	switch v {
	case Valid:
		return "valid"
	case Revoked:
		return "revoked"
	case Stale:
		return "stale"
	case Predated:
		return "predated"
	default:
		return "unknown"
	}
}

// Token holds the claims that a revocation check needs. The token's signature and times must already have been
// verified. An empty string means that the token lacks the claim.
type Token struct {
	Issuer   string // iss
	ID       string // jti, or an ID derived from the signing input if the token has no jti
	Session  string // sid
	Subject  string // sub
	ClientID string // client_id, else azp
	KeyID    string // kid of the JOSE header

	// IssuedAt is iat rounded down, or 0 if the token has no iat. Such a token counts as older than every
	// IssuedBefore.
	IssuedAt Millis

	// ExpiresAt is exp rounded down.
	ExpiresAt Millis
}

// Value returns the token's value for the claim that scope matches, or "" if
// the token has none.
func (t *Token) Value(scope Scope) string {
	switch scope {
	case ScopeJTI:
		return t.ID
	case ScopeSID:
		return t.Session
	case ScopeSub:
		return t.Subject
	case ScopeClientID:
		return t.ClientID
	case ScopeKID:
		return t.KeyID
	case ScopeIss:
		return t.Issuer
	default:
		return ""
	}
}
