package token

// A rotation is stored as a jti record under an ID of its own, whose cutoff is the time of the first use. The ID comes
// from the token's content, because the successor may have the same jti.

import (
	"fmt"
	"time"

	"rescind"
	"rescind/token/internal/names"
)

var errRetired = refuse(fmt.Errorf("%w: %w", ErrRevoked, ErrReused), "revocation",
	"the token has already been exchanged for a new one")

func (c compact) rotationID() string { return names.Derived("rotated\x00" + c.signingInput) }

// PlanRotation is Verify for a route that exchanges each refresh token once. It stores nothing; guard.Guard.Rotate is
// the complete operation. For the first use, it returns the revocation that retires the token. For a repeat within
// grace, retire is nil. For a later repeat, the error matches ErrReused, and retire ends the token's session, if any.
func (r RefreshVerifier) PlanRotation(
	raw string, grace time.Duration,
) (_ *Verified, retire *rescind.Revocation, _ error) {
	options := refreshOptions
	options.allowRetired = true
	t, err := r.verifier.verify(raw, options)
	switch {
	case err != nil:
		return nil, nil, err
	case !t.retiredSince(0):
		retire = new(t.This())
		retire.ID, retire.IssuedBefore = t.rotation, later(t.at, t.Token.IssuedAt.Time())
	case !t.retiredSince(rescind.MillisOf(t.at.Add(-grace))):
		if t.Token.Session != "" {
			retire = new(t.Session())
		}
		return nil, retire, errRetired
	}
	return t, retire, nil
}

// retiredSince reports whether a rotation has retired the token at the given time or later.
func (v *Verified) retiredSince(at rescind.Millis) bool {
	if v.rotation == "" || v.verifier.config.Checker == nil {
		return false
	}
	// The lookup is not older than the token, so that an earlier revocation of the whole issuer does not cover it.
	lookup := rescind.Token{ID: v.rotation, IssuedAt: max(at, v.Token.IssuedAt), ExpiresAt: v.Token.ExpiresAt}
	for _, issuer := range v.issuer.issuerNames {
		if lookup.Issuer = issuer.name; v.verifier.config.Checker.Check(lookup) == rescind.Revoked {
			return true
		}
	}
	return false
}
