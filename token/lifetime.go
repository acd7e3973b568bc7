package token

import (
	"time"

	"rescind"
)

// FollowingChecker is a LifetimeChecker that takes its lifetimes from another node, so that
// they can change while it runs. *follower.Node is one. A Verifier follows these changes.
type FollowingChecker interface {
	LifetimeChecker

	// ClusterLifetime returns how long the cluster keeps a revocation that names no expiry. It
	// is at least MaxLifetime. It must not block.
	ClusterLifetime() time.Duration
}

// maxLifetime returns the longest lifetime of a token that the verifier accepts now.
func (v *Verifier) maxLifetime() time.Duration {
	if v.following == nil {
		return v.config.MaxLifetime
	}
	return min(v.config.MaxLifetime, v.following.MaxLifetime())
}

// clusterLifetime returns the longest lifetime of a token that any node may accept, which is
// also the longest time that a revocation can last.
func (v *Verifier) clusterLifetime() time.Duration {
	switch c := v.config.Checker.(type) {
	case FollowingChecker:
		return c.ClusterLifetime()
	case LifetimeChecker:
		return c.MaxLifetime()
	}
	return v.config.MaxLifetime
}

// expiry returns when a expires. A token without exp expires as the settings or the caller say.
func (v *Verifier) expiry(a *authentic, r rules) rescind.Millis {
	switch {
	case a.claims.exp != 0:
		return a.claims.exp
	case r.withoutExp > 0:
		return a.claims.iat.Add(min(r.withoutExp, v.maxLifetime()))
	}
	return a.claims.iat.Add(v.maxLifetime())
}

// checkLifetime refuses a token that could outlive its own revocation.
func (v *Verifier) checkLifetime(a *authentic, r rules, now rescind.Millis) error {
	c, allowNoExp := &a.claims, a.issuer.AllowNoExp || r.withoutExp > 0
	switch {
	case c.exp == 0 && !allowNoExp:
		return refuse(ErrClaims, "time", "the token has no expiry")
	case c.exp == 0 && c.iat == 0:
		return refuse(ErrClaims, "time", "the token has neither an expiry nor an issue time")
	case c.exp > v.horizon(c.iat, now, r):
		return refuse(ErrLifetime, "time", "the token lives longer than allowed")
	}
	return nil
}

// horizon returns the latest exp that a token issued at iat may have. A token without iat
// counts as issued now. A token that is to be revoked (r.toRevoke) only has to expire before its revocation does,
// because another node may accept a token that this node refuses.
func (v *Verifier) horizon(iat, now rescind.Millis, r rules) rescind.Millis {
	switch {
	case r.toRevoke:
		return max(iat, now).Add(v.clusterLifetime())
	case iat == 0:
		return now.Add(v.maxLifetime())
	}
	return iat.Add(v.maxLifetime())
}
