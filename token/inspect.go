package token

import (
	"time"

	"rescind"
	"rescind/token/internal/checkers"
)

// Inspection lists the checks that VerifyIgnoringRevocation and VerifyToRevoke relax.
type Inspection struct {
	// AllowExpired accepts a token after its exp.
	AllowExpired bool

	// WithoutExp accepts a token without exp until this long after its iat, but for no longer than MaxLifetime,
	// regardless of the issuer's settings. 0 means that the issuer's settings apply.
	WithoutExp time.Duration

	// Early is how far iat and nbf may be in the future, in addition to the verifier's leeway.
	Early time.Duration

	// Types lists the token types to accept in addition to access tokens, such as TypeRefresh. See Verified.Type.
	Types []string

	// Audience, if not empty, replaces the issuer's Audience: aud must contain one of these values.
	Audience []string

	// AnyAudience skips the audience check and overrides Audience. Use it to revoke a token that is meant for
	// another service.
	AnyAudience bool
}

// Inspected holds the claims of a token that may be revoked. It is a distinct type so that it cannot be passed by
// mistake to code that grants access to a *Verified.
type Inspected Verified

// VerifyIgnoringRevocation is like Verify, but skips the revocation check and relaxes the checks that i lists. It
// is for endpoints that describe a token. To verify a token that authorises a revocation, use
// [Verifier.VerifyToRevoke].
func (v *Verifier) VerifyIgnoringRevocation(raw string, i Inspection) (*Inspected, error) {
	verified, err := v.verify(raw, verifyOptions{purpose: forInspection, relaxed: i})
	return (*Inspected)(verified), err
}

// VerifyToRevoke is like VerifyIgnoringRevocation, but for a token that authorises a revocation: a logout, a report
// of theft, or a message that ends sessions. A revoked token, session or subject is accepted. A revoked signing key
// or a withdrawn issuer is not, because a stolen key could log anyone out. The error is then ErrRevoked, or
// ErrNotReady if this node cannot decide yet.
//
// It also accepts a token that lives longer than this verifier allows, if a revocation can
// outlast it. For a user's own logout, see VerifyToEndSession.
func (v *Verifier) VerifyToRevoke(raw string, i Inspection) (*Verified, error) {
	verified, err := v.verify(raw, verifyOptions{purpose: forLogout, relaxed: i})
	if err == nil {
		err = v.checkSigner(verified)
	}
	if err != nil {
		return nil, err
	}
	return verified, nil
}

// checkSigner returns nil if neither the token's signing key nor its issuer is revoked, so that the token may authorise
// a revocation. It also fails while the node cannot decide, or does not trust its clock.
func (v *Verifier) checkSigner(verified *Verified) error {
	if v.config.Checker == nil {
		return nil
	}
	t := verified.Token
	signer := rescind.Token{Issuer: t.Issuer, KeyID: t.KeyID, IssuedAt: rescind.Ever, ExpiresAt: t.ExpiresAt}
	verdict := v.config.Checker.Check(signer)
	for name := range verified.heldNames {
		// Of the names under one alias, only the copy of verified.Token has this label and an ID.
		if isFirstOfAlias := name.label == aliasLabel && name.ID != ""; isFirstOfAlias {
			signer.Issuer = name.Issuer
			verdict = checkers.Combine(verdict, v.config.Checker.Check(signer))
		}
	}
	switch verdict {
	case rescind.Valid, rescind.Stale: // a stale node must not block logouts
		if !v.node.KnowsTime() {
			return errClock // a wrong clock could make a live token look expired
		}
		return nil
	case rescind.Revoked:
		return v.signerError(verified)
	default:
		return VerdictError(rescind.Unknown)
	}
}

var errSignerRevoked = refuse(ErrRevoked, "revocation", "the token's signing key or issuer has been revoked")
