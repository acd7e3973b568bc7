// Package checkers asks a token.Checker the questions that both the verifier and the issuer have.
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
