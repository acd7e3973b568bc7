package token

import (
	"cmp"
	"slices"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/token/internal/names"
)

// checkClaims runs the steps of a check that compare the token with the time, its issuer's settings and the purpose.
func (v *Verifier) checkClaims(a *signedToken, r *verifyOptions, now rescind.Millis) error {
	if err := a.checkType(r); err != nil {
		return err
	}
	if err := a.checkAudience(r); err != nil {
		return err
	}
	if err := v.checkLifetime(a, r, now); err != nil {
		return v.withNeeds(err, a, r)
	}
	if err := a.checkKeyPeriod(now); err != nil {
		return err
	}
	return v.checkTimes(a, r, now)
}

// headerType is how a refusal names the header's typ, since some issuers also have a claim typ.
const headerType = "header typ"

// checkType refuses a token of a type that the caller does not accept.
func (a *signedToken) checkType(r *verifyOptions) error {
	const otherType = "this type of token is not accepted here"
	claim := cmp.Or(a.claims.typeClaim, headerType)
	needsRefreshable := r.purpose.rules().needsRefreshable

	switch {
	case a.issuer.EventsOnly && a.Type != TypeEvent:
		return refuseClaim(ErrType, "type", claim, "the issuer is trusted for security events only",
			"remove events-only to accept the issuer's access tokens")
	case needsRefreshable && (a.Type == TypeRefresh || a.refreshWindow() > 0):
		return nil
	case needsRefreshable:
		return refuseClaim(ErrType, "type", claim, problem.AccessForRefresh,
			"a claim such as token_type must say refresh; set refresh-window if the application refreshes access tokens")
	case a.isAccessToken(), r.acceptsOtherType(a.Type):
		return nil
	case a.Type == TypeRefresh:
		return refuseClaim(ErrType, "type", claim, problem.RefreshForAccess,
			"send the access token; a refresh route asks with require_type=refresh, or in Go with Guard.CheckRefresh or "+
				"Verifier.ForRefresh")
	case a.Type == typeIncomplete:
		return refuseClaim(ErrType, "type", claim, "the token lacks a claim that access tokens of its issuer have",
			"require-claims asks for it")
	case a.Type == typeRefused:
		return refuseClaim(ErrType, "type", claim, "the token has a claim that access tokens of its issuer do not have",
			"refuse-claims lists it; send an access token")
	case a.Type == typeID && a.claims.typeClaim != "":
		return refuseClaim(ErrType, "type", claim, otherType, "it usually marks an ID token or a logout token; "+
			"send an access token, or set allow-id-tokens if the tokens for your API have it")
	case a.claims.typeClaim != "":
		return refuseClaim(ErrType, "type", claim, otherType,
			"it marks a logout token or a security event; send an access token")
	}
	return refuseClaim(ErrType, "type", claim, otherType, "")
}

// checkAudience refuses a token for another audience than the expected one. If none is expected, checkAudienceIsSet
// decides.
func (a *signedToken) checkAudience(r *verifyOptions) error {
	expectsOne := len(r.relaxed.Audience) > 0 || len(a.issuer.Audience) > 0
	if expectsOne && !a.passesAudience(r) {
		return refuse(ErrAudience, "audience", "the token is meant for another audience")
	}
	return nil
}

// passesAudience reports whether the token is meant for this service, or the verification ignores that.
func (a *signedToken) passesAudience(r *verifyOptions) bool {
	return r.purpose.rules().ignoresAudience || r.relaxed.AnyAudience || a.forAudience(r.relaxed.Audience)
}

// forAudience reports whether the token has one of the expected audiences, which default to the issuer's. A refresh
// token may also have its issuer as the audience. A one-time token whose aud is names.OneTimeAudience has its audiences
// in the claim names.SessionAudience.
func (a *signedToken) forAudience(expected []string) bool {
	if len(expected) == 0 {
		expected = a.issuer.Audience
	}
	isForIssuer := a.Type == TypeRefresh && slices.Contains(a.Audience, a.Token.Issuer)
	if len(expected) == 0 {
		return len(a.Audience) == 0 || a.issuer.AllowAnyAudience || isForIssuer || a.Type == TypeOneTime
	}
	audience := a.Audience
	if a.Type == TypeOneTime && slices.Contains(audience, names.OneTimeAudience) {
		audience = *a.claims.sessionAud
	}
	return isForIssuer || slices.ContainsFunc(audience, func(aud string) bool { return slices.Contains(expected, aud) })
}

// newKeyWithin is how long a node may still sign with a replaced key, because it has not read the new key file yet.
const newKeyWithin = 10 * time.Minute

// errKeyExpired refuses a token whose signing key has expired. All genuine tokens of that key have expired by then.
var errKeyExpired = refuse(ErrUnknownKey, "key", "the key that signed the token has expired")

// checkKeyPeriod refuses a token whose key has expired, or had been replaced before the token was issued.
func (a *signedToken) checkKeyPeriod(now rescind.Millis) error {
	switch {
	case a.key.Until != 0 && a.key.Until <= now:
		return errKeyExpired
	case a.key.SignsUntil != 0 && a.claims.iat > a.key.SignsUntil.Add(newKeyWithin):
		return refuse(ErrUnknownKey, "key", "the key had been replaced when the token was issued")
	}
	return nil
}

// checkTimes compares exp, nbf and iat with now. An nbf that is no later than iat is judged like iat, which allows for
// an issuer whose clock is ahead.
func (v *Verifier) checkTimes(a *signedToken, r *verifyOptions, now rescind.Millis) error {
	c, leeway := &a.claims, v.config.Leeway
	switch {
	case v.expiry(a, r).Add(leeway) <= now && !r.relaxed.AllowExpired:
		return errExpired
	case c.nbf > now.Add(leeway+r.relaxed.Early) && c.nbf > c.iat:
		return refuseClaim(ErrNotYetValid, "time", "nbf", "the token is not valid yet", "")
	case max(c.iat, c.nbf) > v.latestIssue(now, r):
		return refuseClaim(ErrIssuedInFuture, "time", a.iatClaim(), "the token was issued in the future", "")
	}
	return nil
}
