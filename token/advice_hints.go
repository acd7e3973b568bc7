package token

// This file logs a hint when a token first shows that the settings and the tokens do not match. Clients can repeat
// every cause at will, so each hint is logged once, and contains no text that a client has chosen.

import (
	"bytes"
	"cmp"
	"strings"

	"rescind"
	"rescind/internal/base/misprint"
)

// logHints logs the hints for the facts that the token t has added.
func (v *Verifier) logHints(t *Verified, added facts) {
	log, issuer := v.config.Logger, t.issuer

	// With RefuseMissing, a token without any subject needs no hint. Either the check refuses that token and reports
	// why (see check_missing.go), or such tokens are allowed.
	isHandledByCheck := t.Token.Subject == "" && issuer.RefuseMissing != nil
	if added.has(missedUser) && !isHandledByCheck {
		log.Warn(`a token lacks the claim that names its user, so suspensions and "log out everywhere" by that `+
			"name do not end such tokens; set the issuer's subject-claim (in Go, TrustedIssuer.SubjectClaim or "+
			"guard.Config.UserClaim) to the claim that names the user, or add the claim to the tokens",
			"iss", issuer.Issuer, "claim", cmp.Or(issuer.SubjectClaim, "sub"), "refresh_token", t.Type == TypeRefresh)
	}
	if added.has(colonInUser) {
		log.Warn(`a user's ID contains a colon, and the issuer has a subject-prefix-claim; logging out user B with the `+
			`prefix A also ends the tokens of any user whose ID is "A:B"; name users by a claim without colons`,
			"iss", issuer.Issuer)
	}
	if added.has(longSession) {
		log.Warn("a token's auth_time shows a session that outlasts the record of a logout, so a session that "+
			"is logged out only here can return; unless the issuer asks Rescind at each refresh, raise "+
			"tokens.max-lifetime to the issuer's longest session", "iss", issuer.Issuer, "lifetime", v.clusterLifetime())
	}
	if added.has(refusedAsPredated) {
		log.Warn("refused a token that is older than the revocation list, so its user must log in again; "+
			lateEmptyUntil+"; after the loss of a list, that setting undoes logouts, and suspensions must be repeated",
			"iss", issuer.Issuer)
	}

	if v.config.Guard != nil {
		v.logGuardHints(t, added)
	}
}

// logGuardHints logs the hints for an application that mints its own tokens.
func (v *Verifier) logGuardHints(t *Verified, added facts) {
	const orSessionClaim = ", or set guard.Config.Issuer.SessionClaim (Claims.Session with your own parser)"
	log := v.config.Logger

	if added.has(accessHadNoSession) {
		log.Warn("a token has no session, so its logout leaves the earlier, renewed and refresh tokens of its login " +
			"valid; give all tokens of a login the same random sid" + orSessionClaim)
	}
	if added.has(sessionIsNoLogin) {
		log.Warn("a token's session is zero, or is its user; a logout ends all tokens with that session, including " +
			"later logins; give each login a random sid" + orSessionClaim)
	}
	if added.has(userBesideSub) {
		log.Warn(`a token has a user's ID that differs from its sub; if sub is a constant, "log out everywhere" logs ` +
			"all users out; set guard.Config.UserClaim to the claim that names the user, even if that is sub")
	}

	logMisprint := func(name string, scope rescind.Scope) {
		if kind := misprint.KindOf(t.Token.Value(scope)); added&hadMisprint(scope, kind) != 0 {
			log.Warn("a token has a wrongly formatted " + name + ", so a logout with the correct ID misses it; " +
				"the value " + kind.String())
		}
	}
	logMisprint("user", rescind.ScopeSub)
	logMisprint("sid", rescind.ScopeSID)
}

// hasColonInUser reports whether the issuer has a SubjectPrefixClaim, and the user's own ID in the token a contains a
// colon, as "acme:2" does.
//
// Such an ID is ambiguous. A check also looks a user up without the prefix, to find revocations from before
// SubjectPrefixClaim was set. So the revocation of user 2 of the tenant acme also refuses the user whose ID is
// "acme:2".
func (a *signedToken) hasColonInUser() bool {
	if a.issuer.SubjectPrefixClaim == "" {
		return false
	}
	return strings.Index(a.issuer.withoutPrefix(a.Token.Subject), ":") > 0 || strings.Index(a.claims.sub, ":") > 0
}

// isOfLongSession reports whether a provider has issued the access token a for a login that is older than the maximum
// token lifetime. The provider knows nothing of a logout here, and keeps refreshing the session after that logout's
// record has expired.
//
// A token counts as a provider's if a public key verifies it, wherever that key comes from. The tokens of the packages
// sessions and issuer are exempt, because those ask Rescind at each refresh.
func (a *signedToken) isOfLongSession() bool {
	if a.claims.authTime == 0 {
		return false
	}

	_, hasSecret := a.key.Public.([]byte)
	isOfSessions := a.refreshedAt != 0
	isOwn := hasSecret || isOfSessions || a.isAppVerified || a.issuer.Keys != nil
	return !isOwn && a.claims.issued > a.claims.authTime.Add(a.verifier.clusterLifetime())
}

// hasUserBesideSub reports whether the verifier takes the token's user from sub, although a claim such as user_id has
// another value. Such a sub may be a constant that all users share.
func (a *signedToken) hasUserBesideSub() bool {
	text := func(claim string) string { return string(bytes.Trim(a.Claim(claim), `"`)) }
	sub := text("sub")
	user := cmp.Or(text("UserId"), text("UserID"), text("userId"), text("userID"), text("user_id"), text("uid"), sub)
	return sub == a.Token.Subject && user != sub
}

// hintAtWrongKey warns a guard if its very first token has a bad signature, as in a service with the wrong secret. It
// ignores all later tokens, so forged tokens can cause at most one line.
func (v *Verifier) hintAtWrongKey() {
	if v.config.Guard != nil && v.facts.add(judgedFirstSignature) != 0 {
		v.config.Logger.Warn("the first token's signature matches none of this service's keys; if every request " +
			"gets 401, give this service the secret or public key of the service that signs the tokens")
	}
}

// reportNeeds reports a token that was refused because it lacks a claim, or because its issuer lacks a setting. It
// passes the refusal to Review.Refusal, and logs each distinct message once for each issuer.
func (v *Verifier) reportNeeds(a *signedToken, refusal *Error) {
	if v.config.Review.takesRefusals() {
		v.config.Review.Refusal(refusal)
	}
	if v.config.Guard != nil { // A guard logs the refusals that its Review gets.
		return
	}

	message := "refused a well-signed token: " + refusal.Reason + "; " + refusal.Advice
	if _, isLogged := a.issuer.seen.loggedNeeds.LoadOrStore(message, nil); !isLogged {
		v.config.Logger.Warn(message, "iss", a.Token.Issuer)
	}
}
