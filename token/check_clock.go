package token

import (
	"errors"
	"time"

	"rescind"
)

// checkClaimsNow reads the clock and calls checkClaims. It returns the time that it used. It also drops an expired
// token from the cache.
func (v *Verifier) checkClaimsNow(signed *signedToken, opts *verifyOptions) (now time.Time, err error) {
	now = v.config.Now()
	err = v.checkClaims(signed, opts, rescind.MillisOf(now))
	if err == nil || !dependsOnTime(err) {
		return now, err
	}

	now, err = v.checkClaimsAgain(signed, opts)
	if errors.Is(err, ErrExpired) {
		v.cache.Get().drop(signed.raw)
	}
	return now, err
}

// checkClaimsAgain repeats checkClaims after a refusal that depends on the time, because the clock may have jumped. A
// second refusal is returned only if the node trusts its clock both before and after the new reading. Otherwise the
// result is errClock, unless the revocation list or the status list refuses the token anyway.
func (v *Verifier) checkClaimsAgain(signed *signedToken, opts *verifyOptions) (now time.Time, err error) {
	wasTrusted := v.node.KnowsTime()
	now = v.config.Now()
	err = v.checkClaims(signed, opts, rescind.MillisOf(now))
	if err == nil || wasTrusted && v.node.KnowsTime() {
		return now, err
	}

	if listErr := v.checkLists(signed, opts, rescind.MillisOf(now)); isRefusal(listErr) {
		return now, listErr
	}
	return now, errClock
}

// errClock replaces a rejection that depends on the time while the clock is not trusted. A 401 would make the
// client discard a token that may be valid.
var errClock = refuse(ErrNotReady, "time", "this node cannot confirm right now that its clock is correct")

// dependsOnTime reports whether the rejection err depends on the current time.
func dependsOnTime(err error) bool {
	if err == errKeyExpired {
		return true
	}
	for _, e := range []error{ErrExpired, ErrNotYetValid, ErrIssuedInFuture, ErrLifetime} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// PeersChecker is a Checker that measures the clocks of the other nodes that issue tokens for the same issuer.
// *cluster.Node implements it.
type PeersChecker interface {
	Checker

	// ClocksAhead returns how far the fastest of the other nodes' clocks is ahead of this machine's. The result is
	// between 0 and rescind.MaxClockSkew. It must not block.
	ClocksAhead() time.Duration
}
