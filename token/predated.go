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
		return errPredated
	}
	now, next := rescind.MillisOf(v.config.Now()), v.nextNoIatLog.Load()
	if int64(now) >= next && v.nextNoIatLog.CompareAndSwap(next, int64(now.Add(logNoIatEvery))) {
		v.config.Logger.Warn("refused a token without iat, which counts as issued before the revocation list was "+
			"started, although it may come from a new login; add iat to the tokens", "iss", t.Token.Issuer)
	}
	return errPredatedNoIat
}
