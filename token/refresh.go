package token

import (
	"context"
	"time"
)

// RefreshVerifier verifies tokens for an application's own refresh route. It accepts refresh tokens and refuses
// access tokens. An issuer with a RefreshWindow refreshes its access tokens, so those are accepted too, until that long
// after their exp. All other checks are those of the Verifier. It is safe for concurrent use.
type RefreshVerifier struct{ verifier *Verifier }

// ForRefresh returns the verifier for a refresh route. It is the equivalent of require_type=refresh at /v1/check.
func (v *Verifier) ForRefresh() RefreshVerifier { return RefreshVerifier{v} }

var refreshOptions = verifyOptions{refresh: true, inWindow: true}

// Verify is [Verifier.Verify] for a refresh route.
func (r RefreshVerifier) Verify(raw string) (*Verified, error) {
	return r.verifier.verify(raw, refreshOptions)
}

// VerifyFresh is [Verifier.VerifyFresh] for a refresh route.
func (r RefreshVerifier) VerifyFresh(ctx context.Context, raw string, f Freshness) (*Verified, error) {
	return r.verifier.verifyFresh(ctx, raw, f, refreshOptions)
}

// VerifyHeld is [Verifier.VerifyHeld] for a refresh route.
func (r RefreshVerifier) VerifyHeld(ctx context.Context, raw string, f Freshness, h Holder) (*Verified, error) {
	return r.verifier.verifyHeld(ctx, raw, f, h, refreshOptions)
}

// RequireRefreshToken makes Middleware guard a refresh route. It then accepts what [RefreshVerifier] accepts.
func RequireRefreshToken() Option {
	return func(m *middleware) { m.options = refreshOptions }
}

// refreshWindow returns how long after its exp the application still refreshes a.
func (a *signedToken) refreshWindow() time.Duration {
	if a.issuer.RefreshWindow == 0 || a.Type != TypeRefresh && !a.isAccessToken() {
		return 0
	}
	return a.issuer.RefreshWindow
}
