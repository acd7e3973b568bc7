package token

import (
	"time"

	"rescind"
	"rescind/internal/base/duration"
	"rescind/internal/protocol/nodeapi"
)

// FollowingChecker is a LifetimeChecker that gets its lifetimes from another node, so they can change at run time.
// *follower.Node implements it. A Verifier always uses the current values.
type FollowingChecker interface {
	LifetimeChecker

	// ClusterLifetime returns how long the cluster keeps a revocation that has no explicit expiry. It is at least
	// MaxLifetime. It must not block.
	ClusterLifetime() time.Duration
}

// maxLifetime returns the longest lifetime of a token that the verifier accepts now.
func (v *Verifier) maxLifetime() time.Duration {
	if !v.node.Has(nodeapi.IsFollower) {
		return v.config.MaxLifetime
	}
	return min(v.config.MaxLifetime, v.node.MaxLifetime())
}

// StatedLifetime returns VerifierConfig.MaxLifetime, or a follower's current limit if that is shorter. The revocation
// of a session or a subject must last that long. It returns 0 if the field was not set.
func (v *Verifier) StatedLifetime() time.Duration { return min(v.statedLifetime, v.maxLifetime()) }

// clusterLifetime returns the longest lifetime of a token that any node may accept, which is
// also the longest time that a revocation can last.
func (v *Verifier) clusterLifetime() time.Duration {
	switch retention := v.node.Retention(); {
	case retention > 0: // After a lifetime is lowered, the retention still covers the earlier one.
		return retention
	case v.node.Has(nodeapi.HasLifetime):
		return v.node.ClusterLifetime()
	}
	return v.config.MaxLifetime
}

// expiry returns when a expires under r. A token without exp expires after r.relaxed.WithoutExp, or else after the maximum
// lifetime.
func (v *Verifier) expiry(a *signedToken, r *verifyOptions) rescind.Millis {
	switch {
	case a.claims.exp != 0 && r.purpose.rules().addsWindow:
		return a.claims.exp.Add(a.refreshWindow())
	case a.claims.exp != 0:
		return a.claims.exp
	case r.relaxed.WithoutExp > 0:
		return a.claims.iat.Add(min(r.relaxed.WithoutExp, v.maxLifetime(), v.node.LifetimeAt(a.claims.iat)))
	}
	return a.claims.iat.Add(min(v.maxLifetime(), v.node.LifetimeAt(a.claims.iat)))
}

// recordExpiry returns until when the revocation of this one token must last. A refresh window may be raised later, or
// be longer at another node. So the record of a token with a window lasts as long as any window could, which horizon
// bounds. The result is the same for each repeat of a logout, unless the token has no time of issue.
func (v *Verified) recordExpiry() time.Time {
	if v.issuer == nil || v.refreshWindow() == 0 && !v.hasWindowElsewhere() {
		return v.lastExpiry()
	}

	issued := v.Token.ExpiresAt
	if v.hasIat {
		issued = max(v.listedAt(), v.refreshedAt)
	}
	issued = min(issued, rescind.MillisOf(v.at))
	return duration.Later(v.lastExpiry(), issued.Add(v.verifier.clusterLifetime()).Time())
}

// checkLifetime refuses a token that could outlive its own revocation.
func (v *Verifier) checkLifetime(a *signedToken, r *verifyOptions, now rescind.Millis) error {
	c, allowNoExp := &a.claims, a.issuer.AllowNoExp || r.relaxed.WithoutExp > 0
	allowsLongLived := r.purpose.rules().allowsLongLived

	// c.issued is derived from the issuer's settings, if the token has no iat or a backdated one.
	isDatedTooLate := c.issued > v.latestIssue(now, r) && !allowsLongLived

	switch {
	case c.exp == 0 && !allowNoExp:
		return refuseClaim(ErrClaims, "time", "exp", "the token has no expiry",
			"have the issuer add exp, or set allow-no-exp if its tokens have a time of issue")
	case c.exp == 0 && c.iat == 0:
		return refuseClaim(ErrClaims, "time", "exp", "the token has neither an expiry nor an issue time",
			"such a token would outlive every revocation; have the issuer add exp or iat, or set issued-at-claim")
	case isDatedTooLate && c.iat == 0 && a.Type == TypeRefresh:
		return refuseClaim(ErrLifetime, "time", "exp", "the token lives longer than allowed",
			"set RefreshLifetime to the longest lifetime that the issuer gives a refresh token")
	case isDatedTooLate && c.iat == 0:
		return errLongerThanAccessLifetime
	case isDatedTooLate && c.iat != c.issued:
		return errNotBackdated
	case c.exp.Add(a.refreshWindow()) > v.horizon(a, now, r):
		return refuseClaim(ErrLifetime, "time", "exp", "the token lives longer than allowed",
			"the time from issue to exp, plus any refresh-window, must fit within tokens.max-lifetime")
	case c.iat == 0 || c.exp == 0 || allowsLongLived:
		return nil
	case lastUse(a, r, now) > c.iat.Add(v.node.LifetimeAt(c.iat)+v.slack(r)):
		return errLongerThanFormerLifetime
	}
	return nil
}

// maxSlack is how much longer than the maximum lifetime a token with iat may live. An application that reads its clock
// once for iat and again for exp sometimes issues a token that is a second too long.
const maxSlack = 5 * time.Second

// slack returns how far a token with iat may exceed a lifetime. Records outlast that lifetime by rescind.MaxLeeway, and
// the slack takes only what the verifier's leeway leaves of that time. A logout allows the most, because another node
// may have less leeway.
func (v *Verifier) slack(r *verifyOptions) time.Duration {
	if r.purpose.rules().allowsLongLived {
		return maxSlack
	}
	return min(maxSlack, rescind.MaxLeeway-v.config.Leeway)
}

// LeewayEnd returns the time from which no leeway may excuse the expiry of t, because its revocation may be forgotten.
// That is rescind.MaxLeeway after exp, or after the end of the maximum lifetime if t exceeds that.
func (pl Planner) LeewayEnd(t *Verified) time.Time {
	expiry := t.Token.ExpiresAt
	if t.hasIat {
		issued := max(t.listedAt(), t.refreshedAt)
		issued -= issued % 1000 // IssuedAtPrecision may have rounded it up.
		expiry = min(expiry, issued.Add(min(pl.v.maxLifetime(), pl.v.node.LifetimeAt(issued))))
	}
	return expiry.Add(rescind.MaxLeeway).Time()
}

// lastUse returns the expiry of a, or now if a is being refreshed after its expiry. The rest of the refresh window does
// not count, because that window may have grown together with the lifetime.
func lastUse(a *signedToken, r *verifyOptions, now rescind.Millis) rescind.Millis {
	if r.purpose.rules().addsWindow {
		return max(a.claims.exp, min(now, a.claims.exp.Add(a.refreshWindow())))
	}
	return a.claims.exp
}

var errLongerThanFormerLifetime = refuseClaim(ErrLifetime, "time", "exp",
	"the token lives longer than was allowed when it was issued; log in again",
	"the lifetime was raised later, so the token may have outlived its logout; only at a first deployment, set "+
		"store.empty-until to accept such tokens")

// These two refusals mean that the issuer's settings date a token too late. The token is accepted once that date has
// come, and a logout before then misses it.
var (
	errLongerThanAccessLifetime = refuseClaim(ErrLifetime, "time", "exp", "the token lives longer than allowed",
		"set access-lifetime to the longest lifetime that the issuer gives an access token")
	errNotBackdated = refuseClaim(ErrIssuedInFuture, "time", "iat", "the token was issued in the future",
		"iat plus issued-at-offset lies in the future; lower that setting to what the issuer subtracts")
)

// latestIssue returns the latest time of issue that a token may have at now.
func (v *Verifier) latestIssue(now rescind.Millis, r *verifyOptions) rescind.Millis {
	return now.Add(max(v.config.Leeway, rescind.MaxClockSkew) + r.relaxed.Early)
}

// horizon returns the latest time until which a may be used or refreshed. A token without iat
// counts as issued now. A token that is to be revoked only has to expire before its revocation does,
// because another node may accept a token that this node refuses.
func (v *Verifier) horizon(a *signedToken, now rescind.Millis, r *verifyOptions) rescind.Millis {
	iat, lifetime := a.claims.iat, v.maxLifetime()
	if window := a.refreshWindow(); window > a.issuer.own.RefreshWindow && v.node.Has(nodeapi.IsFollower) {
		// A follower's own lifetime does not allow for a refresh window that it has inherited, so add that window.
		lifetime = min(lifetime+window, v.node.ClusterLifetime())
	}

	switch allowsLongLived := r.purpose.rules().allowsLongLived; {
	case allowsLongLived && iat == 0:
		return now.Add(v.clusterLifetime())
	case allowsLongLived:
		return max(iat, now).Add(v.clusterLifetime() + v.slack(r))
	case iat == 0:
		return now.Add(lifetime)
	}
	return iat.Add(lifetime + v.slack(r))
}
