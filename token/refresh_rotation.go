package token

// A rotation replaces a refresh token with a new one, and retires the old token so that a replay is refused. This file
// connects tokens with package internal/tokens/rotation, which has the rules.

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"rescind"
	"rescind/internal/tokens/rotation"
	"rescind/token/internal/jws"
	"rescind/token/internal/names"
)

var errRetired = rotation.ErrRetired

// ownRotation describes the token for package rotation, without the counters of its session. Only a record for this
// very token can then retire it.
func (signed *signedToken) ownRotation(c jws.Compact) *rotation.Token {
	t := &rotation.Token{
		ID:     names.Derived("rotated\x00" + c.SigningInput),
		Stated: signed.claims.iat, Minted: signed.claims.issued, Dated: signed.Token.IssuedAt,
	}
	t.Fingerprint = crc32.ChecksumIEEE([]byte(t.ID))
	for _, issuer := range signed.issuer.issuerNames {
		t.Issuers = append(t.Issuers, issuer.name)
	}
	return t
}

// sessionRotation is like ownRotation, but adds the IDs of the session's counters. Call assignNames first.
//
// One session may have several clients and audiences, and both refresh tokens and refreshable access tokens. Each of
// those has its own chain of tokens, and so gets its own counters. Apart from the session, the counters' IDs derive
// only from standard claims, so that they survive a change of the settings.
func (signed *signedToken) sessionRotation(c jws.Compact, cl *claims) *rotation.Token {
	t := signed.ownRotation(c)
	isPlaceholder := strings.Trim(signed.Token.Session, "0-") == "" // such as "", "0" or the nil UUID
	if isPlaceholder || signed.Token.Session == signed.Token.Subject {
		return t // All logins of the user have this session, so their tokens form no single chain.
	}

	for _, session := range []string{signed.Token.Session, unless(signed.Token.Session, cl.SID)} {
		if session != "" {
			chain := fmt.Sprintf("rotations\x00%t\x00%s\x00%s\x00%s\x00%s", signed.Type == TypeRefresh, cl.Sub,
				cmp.Or(cl.ClientID, cl.AZP), session, strings.Join(slices.Sorted(slices.Values(cl.Aud)), "\x00"))
			t.Sessions = append(t.Sessions, names.Derived(chain))
		}
	}
	return t
}

// adoptSignedRotation is for a token that the application has verified with its own parser. If the verifier can
// authenticate raw too, the token gets the rotation.Token that a refresh route would compute. The application's claims
// are not enough for that: only the signing key may mark a refresh token (RefreshSecrets), and the time of issue that
// the caller passes may differ from iat.
func (signed *signedToken) adoptSignedRotation(raw string) {
	if signed.Type != TypeRefresh && signed.issuer.refreshKeys == 0 && signed.issuer.RefreshWindow == 0 {
		return
	}

	// The application's parser may accept white space and other forms of base64, which the verifier's parser refuses.
	parts := strings.Split(strings.Join(strings.Fields(raw), ""), ".")
	for i, part := range parts {
		parts[i] = usualBase64(part)
	}
	authenticated, err := signed.verifier.authenticate(strings.Join(parts, "."))
	if err == nil && authenticated.rotation != nil {
		signed.rotation = authenticated.rotation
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

// VerifyToRotate verifies a token for a guard's Rotate. It is like RefreshVerifier.Verify, but also accepts a retired
// token. The caller must therefore call Plan on the returned rotation.Token, which detects a replay.
func (v *Verifier) VerifyToRotate(raw string) (*Verified, *rotation.Token, error) {
	verified, err := v.verify(raw, verifyOptions{purpose: forRotation})
	if err != nil {
		return nil, nil, err
	}
	verified.terms.purpose = forRefresh // A stream that repeats this check must refuse a retired token.
	return verified, verified.rotation, nil
}

// SkippedRotations counts the tokens that a guard's Rotate could not retire, for the admin API to report.
func (v *Verifier) SkippedRotations() *rotation.SkipCount { return &v.skipped }
