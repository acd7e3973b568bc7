// Package checkers asks a token.Checker the questions that both the verifier and the issuer have. Most of the methods
// that answer them are optional, and package token documents them. Each function here has an answer for a Checker that
// lacks the method.
package checkers

import (
	"sort"
	"time"

	"rescind"
)

// Checker is token.Checker.
type Checker interface {
	Check(rescind.Token) rescind.Verdict
}

// KnowsTime reports whether c trusts this machine's clock; see token.ClockChecker. It returns true if c is nil.
func KnowsTime(c Checker) bool {
	switch c := c.(type) {
	case nil:
		return true
	case interface{ KnowsTime() bool }:
		return c.KnowsTime()
	default:
		return c.Check(rescind.Token{}) != rescind.Unknown // an empty token reveals only whether c is ready
	}
}

// ClocksAhead returns the lead of the fastest clock that c has measured, or 0; see token.PeersChecker.
func ClocksAhead(c Checker) time.Duration {
	if peers, ok := c.(interface{ ClocksAhead() time.Duration }); ok {
		return peers.ClocksAhead()
	}
	return 0
}

// Remembers returns how long c keeps a revocation that has no explicit expiry; see token.LifetimeChecker.
func Remembers(c Checker) time.Duration {
	if limited, ok := c.(interface{ MaxLifetime() time.Duration }); ok {
		return limited.MaxLifetime()
	}
	return rescind.MaxLifetimeLimit
}

// suspensionChecker is token.SuspensionChecker.
type suspensionChecker interface {
	SuspendedUntil(issuer, subject string) (until time.Time, ok bool)
}

// SuspendedUntil returns when the suspension of a subject ends. ok is false if the subject is not suspended, or if
// checker knows nothing of suspensions.
func SuspendedUntil(checker any, issuer, subject string) (until time.Time, ok bool) {
	if c, can := checker.(suspensionChecker); can && subject != "" {
		return c.SuspendedUntil(issuer, subject)
	}
	return time.Time{}, false
}

// Cutoff returns the latest time of issue at which c refuses t, or 0 if c refuses t at no time of issue. It
// searches up to the latest cutoff that any node may have chosen by now.
func Cutoff(c Checker, t rescind.Token, now time.Time) rescind.Millis {
	refused := func(at rescind.Millis) bool {
		t.IssuedAt = at
		return c.Check(t) == rescind.Revoked
	}
	if !refused(1) {
		return 0
	}
	limit := rescind.MillisOf(now.Add(2 * rescind.MaxClockSkew))
	return rescind.Millis(sort.Search(int(limit), func(at int) bool { return !refused(rescind.Millis(at + 1)) }))
}

// Combine returns the verdict of a token from the verdicts of two of its names. A refusal takes precedence over a
// node's doubt, which a caller may choose to accept.
func Combine(a, b rescind.Verdict) rescind.Verdict {
	switch {
	case a == rescind.Revoked || b == rescind.Revoked:
		return rescind.Revoked
	case a == rescind.Valid || b == rescind.Predated:
		return b
	}
	return a
}
