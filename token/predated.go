package token

import (
	"time"

	"rescind"
)

// errPredatedNoIat may refuse a token from a new login, because the token's time of issue is only an estimate.
var errPredatedNoIat = refuseClaim(ErrPredated, "revocation", "iat",
	"the token has no iat, so it counts as issued before the revocation list was started; log in again",
	"add iat to the tokens; without it, a token from a new login can be refused too")

// logNoIatEvery limits a warning whose cause clients can repeat at will.
const logNoIatEvery = time.Minute

// predatedError returns the error for a token that the Checker has found to be rescind.Predated.
func (v *Verifier) predatedError(t *Verified) error {
	if t.hasIat {
		// Warn here and not when the list starts, because only an older token shows that users are affected.
		if seen := &t.issuer.seen.predated; !seen.Load() && !seen.Swap(true) {
			v.config.Logger.Warn("refused a token that is older than the revocation list, so its user must log in again. "+
				"store.empty-until (RESCIND_STORE_EMPTY_UNTIL) prevents that, but is only for a first deployment: after the "+
				"loss of a list it undoes logouts, and suspensions must be repeated",
				"iss", t.Token.Issuer)
		}
		return errPredated
	}
	now, next := rescind.MillisOf(v.config.Now()), v.nextNoIatLog.Load()
	if int64(now) >= next && v.nextNoIatLog.CompareAndSwap(next, int64(now.Add(logNoIatEvery))) {
		v.config.Logger.Warn("refused a token without iat, which counts as issued before the revocation list was "+
			"started, although it may come from a new login; add iat to the tokens, or at a first deployment set "+
			"store.empty-until", "iss", t.Token.Issuer)
	}
	return errPredatedNoIat
}
