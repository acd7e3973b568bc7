package token

import (
	"cmp"
	"hash/crc32"
	"log/slog"
	"strings"
)

// noteUser notices if a, an access or refresh token, names no user. A node accepts a suspension of any subject,
// so only a verifier can see that such a call ends nothing. noteUser warns of that once for each issuer.
//
// After an access token has named its user, other access tokens may lack one, as those of machines do.
func (s *seen) noteUser(a *signedToken, log *slog.Logger) {
	t, isAccess := a.issuer, a.isAccessToken()
	if isAccess || a.Type == TypeRefresh {
		s.noteLookalike(a, log)
	}
	if t.EventsOnly || !isAccess && a.Type != TypeRefresh || isAccess && s.namedUser.Load() {
		return
	}
	isFirstMiss := !s.missedUser.Load() && !a.namesUser() && !s.missedUser.Swap(true)
	isJudgedByGuard := a.Token.Subject == "" && a.verifier.config.Review != nil // See Config.AllowMissing.
	if isFirstMiss && !isJudgedByGuard {
		log.Warn(`a token lacks the claim that names its user, so suspensions and "log out everywhere" by that `+
			"name do not end such tokens; set the issuer's subject-claim (in Go, TrustedIssuer.SubjectClaim or "+
			"guard.Config.UserClaim) to the claim that names the user, or add the claim to the tokens",
			"iss", t.Issuer, "claim", cmp.Or(t.SubjectClaim, "sub"), "refresh_token", !isAccess)
	}
}

// namesUser reports whether a has the claim by which its issuer's settings name a user.
func (a *signedToken) namesUser() bool {
	claim := a.issuer.SubjectClaim
	return a.Token.Subject != "" && (claim == "" || findNamed(a.Claims(), claim) != nil)
}

// noteLookalike records that the subject of a looks prefixed even without its prefix, as "acme:2" does. A revocation
// of user 2 of acme refuses that token too, because it has the same key as a revocation of "acme:2" that was made
// before SubjectPrefixClaim was set.
func (s *seen) noteLookalike(a *signedToken, log *slog.Logger) {
	if a.issuer.SubjectPrefixClaim == "" {
		return
	}
	bits := prefixBit(a.issuer.withoutPrefix(a.Token.Subject)) | prefixBit(a.claims.sub)
	if bits&^s.lookalikes.Load() != 0 && s.lookalikes.Or(bits) == 0 {
		log.Warn(`a user's ID contains a colon, and the issuer has a subject-prefix-claim; logging out user B with the `+
			`prefix A also ends the tokens of any user whose ID is "A:B"; name users by a claim without colons`,
			"iss", a.issuer.Issuer)
	}
}

// prefixBit returns one bit that depends on the text before the first colon of subject, or 0 if there is no such text.
func prefixBit(subject string) uint64 {
	if prefix, _, found := strings.Cut(subject, ":"); found && prefix != "" {
		return 1 << (crc32.ChecksumIEEE([]byte(prefix)) % 64)
	}
	return 0
}

// lacksUsers reports whether a token has lacked the claim that names its user, and no access token has had it.
func (s *seen) lacksUsers() bool { return s.missedUser.Load() && !s.namedUser.Load() }
