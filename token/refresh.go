package token

import (
	"cmp"
	"context"
	"slices"
	"time"

	"rescind"
)

// RefreshVerifier verifies tokens for an application's own refresh route. It accepts refresh tokens and refuses
// access tokens. An issuer with a RefreshWindow refreshes its access tokens, so those are accepted too, until that long
// after their exp. All other checks are those of the Verifier. It is safe for concurrent use.
type RefreshVerifier struct{ verifier *Verifier }

// ForRefresh returns the verifier for a refresh route. It is the equivalent of require_type=refresh at /v1/check.
func (v *Verifier) ForRefresh() RefreshVerifier { return RefreshVerifier{v} }

// Verify is [Verifier.Verify] for a refresh route.
func (r RefreshVerifier) Verify(raw string) (*Verified, error) {
	return r.verifier.verify(raw, verifyOptions{purpose: forRefresh})
}

// VerifyFresh is [Verifier.VerifyFresh] for a refresh route.
func (r RefreshVerifier) VerifyFresh(ctx context.Context, raw string, f Freshness) (*Verified, error) {
	return r.verifier.verifyFresh(ctx, raw, f, verifyOptions{purpose: forRefresh})
}

// VerifyHeld is [Verifier.VerifyHeld] for a refresh route.
func (r RefreshVerifier) VerifyHeld(ctx context.Context, raw string, f Freshness, h Holder) (*Verified, error) {
	return r.verifier.verifyHeld(ctx, raw, f, h, forRefresh)
}

// RequireRefreshToken makes Middleware guard a refresh route. It then accepts what [RefreshVerifier] accepts.
func RequireRefreshToken() Option {
	return func(m *middleware) { m.purpose = forRefresh }
}

// refreshWindow returns how long after its exp the application still refreshes v.
func (v *Verified) refreshWindow() time.Duration {
	if v.issuer.RefreshWindow == 0 {
		return 0
	}
	if isAccessOrRefresh := v.Type == TypeRefresh || slices.Contains(v.issuer.types, v.Type); !isAccessOrRefresh {
		return 0
	}
	return v.issuer.RefreshWindow
}

// checkRefreshWindow refuses to refresh an expired token that was issued before its issuer got a refresh window. The
// record of its logout may have expired with it.
func (v *Verifier) checkRefreshWindow(signed *signedToken, opts *verifyOptions, now rescind.Millis) error {
	if !opts.purpose.rules().needsRefreshable || signed.refreshWindow() == 0 {
		return nil
	}

	hasExpired := signed.claims.exp != 0 && now > signed.claims.exp.Add(v.config.Leeway)
	if hasExpired && cmp.Or(signed.claims.issued, signed.claims.exp) < v.keeper.WindowSince(signed.issuer.Issuer) {
		return errExpired
	}
	return nil
}

// hasWindowElsewhere reports whether another program, or another release of this one, may refresh v after its exp.
func (v *Verified) hasWindowElsewhere() bool {
	lacksWindow := v.issuer.RefreshWindow == 0 && v.Type != TypeOneTime
	return lacksWindow && v.verifier != nil && v.verifier.keeper.HasWindow(v.issuer.Issuer)
}
