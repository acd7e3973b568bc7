package token

import (
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/protocol/nodeapi"
)

var errSuspended = refuse(problem.ErrSubjectSuspended, "revocation", "the token's subject is suspended")

// suspended reports whether checker knows the token's subject to be suspended, under any of its names.
func (v *Verified) suspended(checker *nodeapi.Adapter) bool {
	if _, ok := checker.SuspendedUntil(v.Token.Issuer, v.Token.Subject); ok {
		return true
	}
	for name := range v.heldNames {
		if _, ok := checker.SuspendedUntil(name.Issuer, name.Subject); ok {
			return true
		}
	}
	return false
}

// revokedError returns the error for the token, which checker has refused.
func (v *Verified) revokedError(checker *nodeapi.Adapter) error {
	if v.suspended(checker) {
		return errSuspended
	}
	return errRevoked
}

// suspendedUntil returns the end of the suspension that f has found, or the zero time.
func (f Finding) suspendedUntil(checker *nodeapi.Adapter) time.Time {
	if f.Scope != rescind.ScopeSub {
		return time.Time{}
	}
	until, _ := checker.SuspendedUntil(f.key.Issuer, f.key.ID)
	return until
}
