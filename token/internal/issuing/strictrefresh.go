package issuing

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"rescind"
)

// claim records when StrictRefresh first answered for a refresh token, and when that token expires.
type claim struct{ since, expires time.Time }

// SweepClaims is the number of claims at which those of expired tokens are removed. Most claims are settled
// immediately, so the maps are usually smaller.
const SweepClaims = 256

// claim asks StrictRefresh, if it is set, whether this node may consume v. The caller must have acquired v.
func (i *Issuer) claim(ctx context.Context, v *Verified) error {
	if i.Config.StrictRefresh == nil || i.hasClaimed(v) {
		return nil
	}
	err := i.Config.StrictRefresh.Consume(ctx, rescind.Token{
		Issuer: v.Token.Issuer, ID: derivedID("strict refresh", v.Token.ID), IssuedAt: v.Token.IssuedAt,
		ExpiresAt: v.Token.ExpiresAt,
	}, rescind.Strict)
	switch {
	case err == nil:
		i.remember(i.claimed, v)
		return nil
	case !errors.Is(err, rescind.ErrConsumed):
		return fmt.Errorf("issuer: consuming the refresh token: %w", i.tokens.ConsumeError(err))
	case i.Config.Now().Sub(i.remember(i.contested, v)) > i.Config.RetryGrace+rescind.MaxClockSkew:
		return i.tokens.Refuse(rescind.ErrRevoked, "use",
			"the refresh token was consumed by a node that did not finish; sign in again")
	default:
		return i.tokens.Refuse(rescind.ErrUndecided, "use",
			"the refresh token is being used on another node; try again")
	}
}

func (i *Issuer) hasClaimed(v *Verified) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	_, ok := i.claimed[v.Token.ID]
	return ok
}

// remember adds v to claims, which is i.claimed or i.contested, and returns when v was first added.
func (i *Issuer) remember(claims map[string]claim, v *Verified) (since time.Time) {
	i.mu.Lock()
	defer i.mu.Unlock()
	now := i.Config.Now()
	if len(claims) >= SweepClaims {
		maps.DeleteFunc(claims, func(_ string, c claim) bool { return c.expires.Before(now) })
	}
	c, ok := claims[v.Token.ID]
	if !ok {
		c = claim{now, v.Token.ExpiresAt.Time()}
		claims[v.Token.ID] = c
	}
	return c.since
}

// unclaim removes the claim on v. From then on, a revocation record shows that v was used.
func (i *Issuer) unclaim(v *Verified) {
	i.mu.Lock()
	defer i.mu.Unlock()
	delete(i.claimed, v.Token.ID)
}
