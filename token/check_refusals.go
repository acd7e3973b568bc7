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

// revokedError returns the error for a token that checker has found revoked: errSuspended or errRevoked.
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

// errPredatedNoIat is errPredated for a token without iat. Its time of issue is only an estimate, so even a token from
// a new login may get this error.
var errPredatedNoIat = refuseClaim(ErrPredated, "revocation", "iat",
	"the token has no iat, so it counts as issued before the revocation list was started; log in again",
	"add iat to the tokens; without it, a token from a new login can be refused too")

// logNoIatEvery is the shortest interval between two warnings of errPredatedNoIat, which clients can cause at will.
const logNoIatEvery = time.Minute

// lateEmptyUntil is the advice for tokens that predate the list. It names both possible causes, because a verifier does
// not know its node's settings.
const lateEmptyUntil = "store.empty-until (RESCIND_STORE_EMPTY_UNTIL) is not set, or its time had passed when the " +
	"list started; only for a first deployment, set it to a future time, and restart one replica"

// predatedError returns the error for a token that the Checker has found to be rescind.Predated.
func (v *Verifier) predatedError(t *Verified) error {
	if t.hasIat {
		// Warn here and not when the list starts, because only an older token shows that users are affected.
		v.addFacts(t, refusedAsPredated)
		return errPredated
	}
	now, next := rescind.MillisOf(v.config.Now()), v.nextNoIatLog.Load()
	if int64(now) >= next && v.nextNoIatLog.CompareAndSwap(next, int64(now.Add(logNoIatEvery))) {
		v.config.Logger.Warn("refused a token without iat, which counts as issued before the revocation list was "+
			"started, although it may come from a new login; add iat to the tokens; "+lateEmptyUntil, "iss", t.Token.Issuer)
	}
	return errPredatedNoIat
}
