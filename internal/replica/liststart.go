package replica

import (
	"time"

	"rescind"
)

// listStart is the time since which the set knows every revocation. A value is immutable.
type listStart struct {
	at          rescind.Millis
	mayMoveBack bool // A list with an earlier start may yet be found.

	// lastExpiry is the latest time at which a token that was issued before the start can expire. isAged is true once
	// that time has passed.
	lastExpiry rescind.Millis
	isAged     bool
}

// isAfter reports whether t may have been issued before the start. If s is nil, the list has no start time.
func (s *listStart) isAfter(t *rescind.Token) bool {
	switch {
	case s == nil:
		return false
	case t.IssuedAt != 0:
		return t.IssuedAt < s.at
	}
	// The token has no time of issue. Its expiry is compared too, because a verifier's leeway would otherwise let a
	// token from before the start pass for a short time after lastExpiry.
	expiresLikeOlderToken := t.ExpiresAt != 0 && t.ExpiresAt <= s.lastExpiry
	return !s.isAged || expiresLikeOlderToken
}

// verdict returns the verdict on a token that may have been issued before the start. A token without any time is never
// Unknown, because callers check an empty token to find out whether the node is ready.
func (s *listStart) verdict(t *rescind.Token) rescind.Verdict {
	if s.mayMoveBack && (t.IssuedAt != 0 || t.ExpiresAt != 0) {
		return rescind.Unknown
	}
	return rescind.Predated
}

// SetListStart makes Check return rescind.Predated for the tokens that were issued before the time at. A token without
// a time of issue gets that verdict until the list is older than the maximum token lifetime, so the node repeats the
// call as its clock advances. The set must already hold the revocations since that time. Only one goroutine may call
// SetListStart.
//
// If mayMoveBack is true, a list with an earlier start may yet be found, and the verdict is rescind.Unknown instead.
func (r *Replica) SetListStart(at rescind.Millis, mayMoveBack bool, now time.Time) {
	lastExpiry := at.Add(time.Duration(r.maxLifetime.Load()))
	next := listStart{at: at, mayMoveBack: mayMoveBack, lastExpiry: lastExpiry, isAged: rescind.MillisOf(now) > lastExpiry}
	if current := r.listStart.Load(); current == nil || *current != next {
		r.listStart.Store(new(next))
	}
}
