package token

import (
	"sync/atomic"
	"time"

	"rescind"
)

// offsetTrustedFor is how long a measured clock offset is applied. Without this limit logouts would still reach
// into the future after the issuer's clock was corrected, and would refuse new logins for a while.
// A single token with a wrong date has the same effect, so the limit is short.
const offsetTrustedFor = time.Minute

// IssuerClock estimates how far an issuer's clock is ahead, from the tokens that arrive dated in
// the future. The zero value has seen none. It is safe for concurrent use, and takes no lock.
type IssuerClock struct {
	// latest is the latest time of issue of those tokens.
	latest atomic.Int64

	// offset is the greatest recent difference between a token's iat and its time of arrival, to within a second. The
	// issuer's clock is at least that far ahead. measuredAt is when that token arrived. Both are in milliseconds.
	offset, measuredAt atomic.Int64
}

// observe notes a token whose time of issue is later than now, if it is an access or refresh token.
func (c *IssuerClock) observe(a *signedToken, now rescind.Millis) {
	if a.Type != TypeRefresh && !a.isAccessToken() {
		return
	}
	if a.claims.issued > a.verifier.latestIssue(now, &verifyOptions{}) {
		return // No check accepts this token yet. It was verified only to be revoked.
	}
	issued := a.Token.IssuedAt
	if a.isDatedAfterLogin { // a logout also covers this session by the time of its login
		issued = a.loginAt
	}
	c.raiseLatest(issued)

	// Package issuer dates tokens ahead on purpose after a logout. Treating such a date as a clock offset would push each
	// logout further ahead than the one before.
	isAheadOnPurpose := (a.issuer.Keys != nil && a.issuer.AuthTime) || a.isDatedAfterLogin
	if isAheadOnPurpose {
		return
	}

	// An offset within a second of the stored one renews the measurement.
	if offset := a.claims.issued - now; offset > c.recentOffset(now).Add(-time.Second) {
		c.offset.Store(int64(offset))
		c.measuredAt.Store(int64(now))
	}
}

// raiseLatest sets c.latest to issued, unless it already holds a later time.
func (c *IssuerClock) raiseLatest(issued rescind.Millis) {
	for {
		old := c.latest.Load()
		if int64(issued) <= old || c.latest.CompareAndSwap(old, int64(issued)) {
			return
		}
	}
}

// recentOffset returns the measured offset, or 0 if the measurement is older than offsetTrustedFor.
func (c *IssuerClock) recentOffset(now rescind.Millis) rescind.Millis {
	if now > rescind.Millis(c.measuredAt.Load()).Add(offsetTrustedFor) {
		return 0
	}
	return rescind.Millis(c.offset.Load())
}

// Ahead returns how far after now the issuer's existing tokens may be dated.
func (c *IssuerClock) Ahead(now time.Time) time.Duration {
	at := rescind.MillisOf(now)
	return time.Duration(max(rescind.Millis(c.latest.Load())-at, c.recentOffset(at))) * time.Millisecond
}

// cutoff returns the IssuedBefore that covers all tokens that the issuer t has issued so far. It is at most
// rescind.MaxClockSkew after now.
//
// An issuer with AuthTime, or whose keys do not come from a URL, is usually the application itself. Each replica then
// dates tokens by its own clock, so the cutoff also allows for other nodes whose clocks are ahead.
func (pl Planner) cutoff(t *trusted, now time.Time) time.Time {
	ahead := t.Clock.Ahead(now)
	if t.AuthTime || t.remote == nil {
		ahead = max(ahead, pl.v.node.ClocksAhead())
	}
	return now.Add(min(ahead, rescind.MaxClockSkew))
}
