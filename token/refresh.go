package token

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"rescind"
	"rescind/internal/tokens/rotation"
	"rescind/token/internal/jws"
	"rescind/token/internal/names"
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
	if v.issuer.RefreshWindow == 0 || v.Type != TypeRefresh && !slices.Contains(v.issuer.types, v.Type) {
		return 0
	}
	return v.issuer.RefreshWindow
}

// checkRefreshWindow refuses to refresh an expired token that was issued before its issuer got a refresh window. The
// record of its logout may have expired with it.
func (v *Verifier) checkRefreshWindow(a *signedToken, r *verifyOptions, now rescind.Millis) error {
	if !r.purpose.rules().needsRefreshable || a.refreshWindow() == 0 {
		return nil
	}

	hasExpired := a.claims.exp != 0 && now > a.claims.exp.Add(v.config.Leeway)
	if hasExpired && cmp.Or(a.claims.issued, a.claims.exp) < v.names.WindowSince(a.issuer.Issuer) {
		return errExpired
	}
	return nil
}

// hasWindowElsewhere reports whether another program, or another release of this one, may refresh v after its exp.
func (v *Verified) hasWindowElsewhere() bool {
	lacksWindow := v.issuer.RefreshWindow == 0 && v.Type != TypeOneTime
	return lacksWindow && v.verifier != nil && v.verifier.names.HasWindow(v.issuer.Issuer)
}

// The code below connects tokens with package internal/tokens/rotation, which has the rules of a rotation.

var errRetired = rotation.ErrRetired

// ownRotation returns the token's rotation.Token without Sessions, so only the token's own record can retire it.
func (a *signedToken) ownRotation(c jws.Compact) *rotation.Token {
	t := &rotation.Token{
		ID:     names.Derived("rotated\x00" + c.SigningInput),
		Stated: a.claims.iat, Minted: a.claims.issued, Dated: a.Token.IssuedAt,
	}
	t.Fingerprint = crc32.ChecksumIEEE([]byte(t.ID))
	for _, issuer := range a.issuer.issuerNames {
		t.Issuers = append(t.Issuers, issuer.name)
	}
	return t
}

// sessionRotation is like ownRotation, but adds the IDs of the session's counters. Call assignNames first.
//
// One session may have several clients and audiences, and both refresh tokens and refreshable access tokens. Each of
// those has its own chain of tokens, and so gets its own counters. Apart from the session, the counters' IDs derive
// only from standard claims, so that they survive a change of the settings.
func (a *signedToken) sessionRotation(c jws.Compact, cl *claims) *rotation.Token {
	t := a.ownRotation(c)
	if id := a.Token.Session; id == a.Token.Subject || strings.Trim(id, "0-") == "" {
		return t // All logins of the user have this session, so their tokens form no single chain.
	}
	for _, session := range []string{a.Token.Session, unless(a.Token.Session, cl.SID)} {
		if session != "" {
			chain := fmt.Sprintf("rotations\x00%t\x00%s\x00%s\x00%s\x00%s", a.Type == TypeRefresh, cl.Sub,
				cmp.Or(cl.ClientID, cl.AZP), session, strings.Join(slices.Sorted(slices.Values(cl.Aud)), "\x00"))
			t.Sessions = append(t.Sessions, names.Derived(chain))
		}
	}
	return t
}

// adoptSignedRotation is for a token that the application has verified. It gives the token the rotation that it has at
// a refresh route, if the verifier can authenticate raw. The signature may be all that marks a refresh token, and the
// caller's time of issue may differ from iat.
func (a *signedToken) adoptSignedRotation(raw string) {
	if a.Type != TypeRefresh && a.issuer.refreshKeys == 0 && a.issuer.RefreshWindow == 0 {
		return
	}
	parts := strings.Split(strings.Join(strings.Fields(raw), ""), ".")
	for i, part := range parts {
		parts[i] = usualBase64(part)
	}
	if signed, err := a.verifier.authenticate(strings.Join(parts, ".")); err == nil && signed.rotation != nil {
		a.rotation = signed.rotation
	}
}

// isRetired reports whether a rotation has retired the token.
func (v *Verified) isRetired() bool {
	return v.rotation != nil && v.verifier.config.Checker != nil && v.rotation.IsRetired(v.verifier.config.Checker)
}

// isReplay reports whether the token is retired, and the guard's Rotate would not accept it as a repeat either.
func (v *Verified) isReplay() bool {
	options := v.verifier.config.Repeats
	options.Now = rescind.MillisOf(v.at)
	return v.isRetired() && v.rotation.Plan(v.verifier.config.Checker, options).IsReplay
}

// VerifyToRotate is the check of a guard's Rotate. It is that of a refresh route, but accepts a retired token, so the
// caller must follow the plan of the rotation.Token.
func (v *Verifier) VerifyToRotate(raw string) (*Verified, *rotation.Token, error) {
	verified, err := v.verify(raw, verifyOptions{purpose: forRotation})
	if err != nil {
		return nil, nil, err
	}
	verified.terms.purpose = forRefresh // A stream that repeats this check has no plan to follow.
	return verified, verified.rotation, nil
}

// SkippedRotations counts the tokens that a guard's Rotate could not retire, for the admin API to report.
func (v *Verifier) SkippedRotations() *rotation.SkipCount { return &v.skipped }
