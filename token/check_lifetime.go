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

// expiry returns when the token expires for this check. If the purpose allows a refresh, that time includes the refresh
// window.
//
// A token without exp expires one lifetime after its iat. That lifetime is the shortest of the current maximum, the
// maximum that applied at iat, and Inspection.WithoutExp if that is set.
func (v *Verifier) expiry(signed *signedToken, opts *verifyOptions) rescind.Millis {
	c := &signed.claims
	switch {
	case c.exp != 0 && opts.purpose.rules().addsWindow:
		return c.exp.Add(signed.refreshWindow())
	case c.exp != 0:
		return c.exp
	case opts.relaxed.WithoutExp > 0:
		return c.iat.Add(min(opts.relaxed.WithoutExp, v.maxLifetime(), v.node.LifetimeAt(c.iat)))
	}
	return c.iat.Add(min(v.maxLifetime(), v.node.LifetimeAt(c.iat)))
}

// recordExpiry returns until when the revocation of this one token must last. Without a refresh window, that is the
// token's last possible expiry.
//
// A refresh window may be raised later, or be longer at another node. But no node refreshes a token beyond the
// cluster's maximum lifetime (see latestExpiry), so the revocation of a token with a window lasts that long. Each
// repeat of a logout gets the same result, unless the token has no time of issue.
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
func (v *Verifier) checkLifetime(signed *signedToken, opts *verifyOptions, now rescind.Millis) error {
	c, allowNoExp := &signed.claims, signed.issuer.AllowNoExp || opts.relaxed.WithoutExp > 0
	allowsLongLived := opts.purpose.rules().allowsLongLived

	// If the token has no iat, or a backdated one, c.issued comes from the issuer's settings: exp minus AccessLifetime
	// or RefreshLifetime, or iat plus IssuedAtOffset. A result in the future shows that the setting is wrong.
	isDatedTooLate := c.issued > v.latestIssue(now, opts) && !allowsLongLived

	switch {
	case c.exp == 0 && !allowNoExp:
		return refuseClaim(ErrClaims, "time", "exp", "the token has no expiry",
			"have the issuer add exp, or set allow-no-exp if its tokens have a time of issue")
	case c.exp == 0 && c.iat == 0:
		return refuseClaim(ErrClaims, "time", "exp", "the token has neither an expiry nor an issue time",
			"such a token would outlive every revocation; have the issuer add exp or iat, or set issued-at-claim")
	case isDatedTooLate && c.iat == 0 && signed.Type == TypeRefresh:
		return refuseClaim(ErrLifetime, "time", "exp", "the token lives longer than allowed",
			"set RefreshLifetime to the longest lifetime that the issuer gives a refresh token")
	case isDatedTooLate && c.iat == 0:
		return errLongerThanAccessLifetime
	case isDatedTooLate && c.iat != c.issued:
		return errNotBackdated
	case c.exp.Add(signed.refreshWindow()) > v.latestExpiry(signed, now, opts):
		return refuseClaim(ErrLifetime, "time", "exp", "the token lives longer than allowed",
			"the time from issue to exp, plus any refresh-window, must fit within tokens.max-lifetime")
	case c.iat == 0 || c.exp == 0 || allowsLongLived:
		return nil
	case lastUse(signed, opts, now) > c.iat.Add(v.node.LifetimeAt(c.iat)+v.slack(opts)):
		return errLongerThanFormerLifetime
	}
	return nil
}

// maxSlack is how much longer than the maximum lifetime a token with iat may live. An application that reads its clock
// once for iat and again for exp sometimes issues a token that is a second too long.
const maxSlack = 5 * time.Second

// slack returns by how much a token with iat may exceed a maximum lifetime. A revocation outlasts that lifetime by
// rescind.MaxLeeway, so the slack and the verifier's leeway together must fit into that time. A logout always gets
// maxSlack, because a node with less leeway allows more slack, and may accept the token.
func (v *Verifier) slack(opts *verifyOptions) time.Duration {
	if opts.purpose.rules().allowsLongLived {
		return maxSlack
	}
	return min(maxSlack, rescind.MaxLeeway-v.config.Leeway)
}

// LeewayEnd returns the time from which t must be refused whatever the caller's leeway, because a revocation of t may
// have expired. That is rescind.MaxLeeway after exp, or after the end of the maximum lifetime if that comes first.
func (pl Planner) LeewayEnd(t *Verified) time.Time {
	expiry := t.Token.ExpiresAt
	if t.hasIat {
		issued := max(t.listedAt(), t.refreshedAt)
		issued -= issued % 1000 // IssuedAtPrecision may have rounded it up.
		expiry = min(expiry, issued.Add(min(pl.v.maxLifetime(), pl.v.node.LifetimeAt(issued))))
	}
	return expiry.Add(rescind.MaxLeeway).Time()
}

// lastUse returns the token's exp, or now if the token is being refreshed within its refresh window. The unused rest of
// the window does not count, because the window may have been raised together with the maximum lifetime.
func lastUse(signed *signedToken, opts *verifyOptions, now rescind.Millis) rescind.Millis {
	if opts.purpose.rules().addsWindow {
		return max(signed.claims.exp, min(now, signed.claims.exp.Add(signed.refreshWindow())))
	}
	return signed.claims.exp
}

var errLongerThanFormerLifetime = refuseClaim(ErrLifetime, "time", "exp",
	"the token lives longer than was allowed when it was issued; log in again",
	"the lifetime was raised later, so the token may have outlived its logout; only at a first deployment, set "+
		"store.empty-until to accept such tokens")

// These two refusals mean that a wrong AccessLifetime or IssuedAtOffset puts the token's time of issue in the future.
// Once that time has come, the token is accepted, even if its user has logged out everywhere in between.
var (
	errLongerThanAccessLifetime = refuseClaim(ErrLifetime, "time", "exp", "the token lives longer than allowed",
		"set access-lifetime to the longest lifetime that the issuer gives an access token")
	errNotBackdated = refuseClaim(ErrIssuedInFuture, "time", "iat", "the token was issued in the future",
		"iat plus issued-at-offset lies in the future; lower that setting to what the issuer subtracts")
)

// latestIssue returns the latest time of issue that a token may have at now.
func (v *Verifier) latestIssue(now rescind.Millis, opts *verifyOptions) rescind.Millis {
	return now.Add(max(v.config.Leeway, rescind.MaxClockSkew) + opts.relaxed.Early)
}

// latestExpiry returns the latest time that the token's exp plus its refresh window may reach. A token without iat
// counts as issued now.
//
// For a logout, the limit is the cluster's lifetime instead of this verifier's, because another node may accept a token
// that this node refuses. The token then only has to expire before its revocation does.
func (v *Verifier) latestExpiry(signed *signedToken, now rescind.Millis, opts *verifyOptions) rescind.Millis {
	iat, lifetime := signed.claims.iat, v.maxLifetime()
	if window := signed.refreshWindow(); window > signed.issuer.own.RefreshWindow && v.node.Has(nodeapi.IsFollower) {
		// A follower's own lifetime does not allow for a refresh window that it has inherited, so add that window.
		lifetime = min(lifetime+window, v.node.ClusterLifetime())
	}

	switch allowsLongLived := opts.purpose.rules().allowsLongLived; {
	case allowsLongLived && iat == 0:
		return now.Add(v.clusterLifetime())
	case allowsLongLived:
		return max(iat, now).Add(v.clusterLifetime() + v.slack(opts))
	case iat == 0:
		return now.Add(lifetime)
	}
	return iat.Add(lifetime + v.slack(opts))
}
