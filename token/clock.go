package token

import (
	"errors"
	"time"

	"rescind"
)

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

// refuseByTime checks again a token that failed a time check, because the clock may have jumped. The rejection
// holds only if the clock is trusted both before and after it is read again. A revoked token is rejected in any
// case.
func (v *Verifier) refuseByTime(a *signedToken, r *verifyOptions) (now time.Time, err error) {
	trustedBefore := v.node.KnowsTime()
	now = v.config.Now()
	err = v.validateClaims(a, r, rescind.MillisOf(now))
	if err != nil && trustedBefore && v.node.KnowsTime() {
		return now, err
	}
	if refusal := v.checkRevocationAndStatus(a, r, rescind.MillisOf(now)); refusal != nil && !isUndecided(refusal) {
		return now, refusal
	}
	if err != nil {
		return now, errClock
	}
	return now, nil
}
