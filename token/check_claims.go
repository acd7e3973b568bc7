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
func (v *Verifier) checkClaims(signed *signedToken, opts *verifyOptions, now rescind.Millis) error {
	if err := signed.checkType(opts); err != nil {
		return err
	}
	if err := signed.checkAudience(opts); err != nil {
		return err
	}
	if err := v.checkLifetime(signed, opts, now); err != nil {
		return v.withNeeds(err, signed, opts)
	}
	if err := signed.checkKeyPeriod(now); err != nil {
		return err
	}
	return v.checkTimes(signed, opts, now)
}

// headerType is the value of Error.Claim for the typ in the JOSE header. Plain "typ" would be ambiguous, because some
// issuers also have a claim of that name.
const headerType = "header typ"

// checkType refuses a token of a type that the caller does not accept.
func (signed *signedToken) checkType(opts *verifyOptions) error {
	const otherType = "this type of token is not accepted here"
	claim := cmp.Or(signed.claims.typeClaim, headerType)
	needsRefreshable := opts.purpose.rules().needsRefreshable

	switch {
	case signed.issuer.EventsOnly && signed.Type != TypeEvent:
		return refuseClaim(ErrType, "type", claim, "the issuer is trusted for security events only",
			"remove events-only to accept the issuer's access tokens")
	case needsRefreshable && (signed.Type == TypeRefresh || signed.refreshWindow() > 0):
		return nil
	case needsRefreshable:
		return refuseClaim(ErrType, "type", claim, problem.AccessForRefresh,
			"a claim such as token_type must say refresh; set refresh-window if the application refreshes access tokens")
	case signed.isAccessToken(), opts.acceptsOtherType(signed.Type):
		return nil
	case signed.Type == TypeRefresh:
		return refuseClaim(ErrType, "type", claim, problem.RefreshForAccess,
			"send the access token; a refresh route asks with require_type=refresh, or in Go with Guard.CheckRefresh or "+
				"Verifier.ForRefresh")
	case signed.Type == typeIncomplete:
		return refuseClaim(ErrType, "type", claim, "the token lacks a claim that access tokens of its issuer have",
			"require-claims asks for it")
	case signed.Type == typeRefused:
		return refuseClaim(ErrType, "type", claim, "the token has a claim that access tokens of its issuer do not have",
			"refuse-claims lists it; send an access token")
	case signed.Type == typeID && signed.claims.typeClaim != "":
		return refuseClaim(ErrType, "type", claim, otherType, "it usually marks an ID token or a logout token; "+
			"send an access token, or set allow-id-tokens if the tokens for your API have it")
	case signed.claims.typeClaim != "":
		return refuseClaim(ErrType, "type", claim, otherType,
			"it marks a logout token or a security event; send an access token")
	}
	return refuseClaim(ErrType, "type", claim, otherType, "")
}

// checkAudience refuses a token that has none of the expected audiences. If neither the caller nor the issuer's
// settings expect an audience, the token passes here, and checkAudienceIsSet decides later.
func (signed *signedToken) checkAudience(opts *verifyOptions) error {
	expectsOne := len(opts.relaxed.Audience) > 0 || len(signed.issuer.Audience) > 0
	if expectsOne && !signed.passesAudience(opts) {
		return refuse(ErrAudience, "audience", "the token is meant for another audience")
	}
	return nil
}

// passesAudience reports whether the token is meant for this service, or whether opts skip the audience check.
func (signed *signedToken) passesAudience(opts *verifyOptions) bool {
	return opts.purpose.rules().ignoresAudience || opts.relaxed.AnyAudience || signed.forAudience(opts.relaxed.Audience)
}

// forAudience reports whether the token has one of the expected audiences. If expected is empty, the issuer's Audience
// applies. If that is empty too, a token with aud needs AllowAnyAudience, unless it is a one-time token.
//
// A refresh token always passes if its aud names its own issuer. If a one-time token has the aud names.OneTimeAudience,
// the audiences in its claim names.SessionAudience are compared instead.
func (signed *signedToken) forAudience(expected []string) bool {
	if len(expected) == 0 {
		expected = signed.issuer.Audience
	}
	isForIssuer := signed.Type == TypeRefresh && slices.Contains(signed.Audience, signed.Token.Issuer)
	if len(expected) == 0 {
		return len(signed.Audience) == 0 || signed.issuer.AllowAnyAudience || isForIssuer || signed.Type == TypeOneTime
	}
	audience := signed.Audience
	if signed.Type == TypeOneTime && slices.Contains(audience, names.OneTimeAudience) {
		audience = *signed.claims.sessionAud
	}
	return isForIssuer || slices.ContainsFunc(audience, func(aud string) bool { return slices.Contains(expected, aud) })
}

// newKeyWithin is how long a node may still sign with a replaced key, because it has not read the new key file yet.
const newKeyWithin = 10 * time.Minute

// errKeyExpired refuses a token whose signing key has expired. All genuine tokens of that key have expired by then.
var errKeyExpired = refuse(ErrUnknownKey, "key", "the key that signed the token has expired")

// checkKeyPeriod refuses a token whose key has expired, or had been replaced before the token was issued.
func (signed *signedToken) checkKeyPeriod(now rescind.Millis) error {
	switch {
	case signed.key.Until != 0 && signed.key.Until <= now:
		return errKeyExpired
	case signed.key.SignsUntil != 0 && signed.claims.iat > signed.key.SignsUntil.Add(newKeyWithin):
		return refuse(ErrUnknownKey, "key", "the key had been replaced when the token was issued")
	}
	return nil
}

// checkTimes compares exp, nbf and iat with now. Many issuers set nbf to iat, so an nbf that is no later than iat gets
// the larger tolerance that iat has for an issuer whose clock is ahead.
func (v *Verifier) checkTimes(signed *signedToken, opts *verifyOptions, now rescind.Millis) error {
	c, leeway := &signed.claims, v.config.Leeway
	switch {
	case v.expiry(signed, opts).Add(leeway) <= now && !opts.relaxed.AllowExpired:
		return errExpired
	case c.nbf > now.Add(leeway+opts.relaxed.Early) && c.nbf > c.iat:
		return refuseClaim(ErrNotYetValid, "time", "nbf", "the token is not valid yet", "")
	case max(c.iat, c.nbf) > v.latestIssue(now, opts):
		return refuseClaim(ErrIssuedInFuture, "time", signed.iatClaim(), "the token was issued in the future", "")
	}
	return nil
}
