package token

// This file refuses the tokens that need a missing claim or a missing setting.

import (
	"errors"
	"slices"
	"strings"

	"rescind"
)

// These refusals have the status 503. A setting cures each of them, so the client must keep its token.
var (
	errNoUser = refuseClaim(ErrNotReady, "claims", "sub", "the token names no user, so a ban would miss it",
		`set guard.Config.UserClaim to the claim that names the user, or add "sub" to guard.Config.AllowMissing`)
	errNoIat = refuseClaim(ErrNotReady, "claims", "iat", "the token has no iat, so a logout cannot tell its age",
		`add iat to the tokens, set guard.Config.Issuer.AccessLifetime if they all last equally long, or add "iat" to `+
			`guard.Config.AllowMissing`)
	errNoSession = refuseClaim(ErrNotReady, "claims", "sid",
		"the refresh token has no sid, so the logout of its access token would miss it",
		`give all tokens of a login the same random sid, or add "sid" to guard.Config.AllowMissing`)
)

// missingClaim returns the refusal for a claim that signed lacks and its issuer requires, or nil.
func (signed *signedToken) missingClaim() error {
	isAccess, isRefresh := signed.isAccessToken(), signed.Type == TypeRefresh
	requires := func(claim string) bool { return slices.Contains(signed.issuer.RefuseMissing, claim) }

	switch {
	case (isAccess || isRefresh) && signed.Token.Subject == "" && requires("sub") && !signed.IsOfMachine():
		return errNoUser
	case isAccess && !signed.hasIat && requires("iat"):
		return errNoIat
	case isRefresh && signed.Token.Session == "" && requires("sid"):
		return errNoSession
	}
	return nil
}

// IsOfMachine reports whether v is an access token that names a client, and neither a session nor a user. Many issuers
// repeat the client in sub, where Auth0 appends "@clients".
func (v *Verified) IsOfMachine() bool {
	t := &v.Token
	if t.ClientID == "" || t.Session != "" || v.Type == TypeRefresh {
		return false
	}
	if t.Subject == "" {
		return v.likelyUser() == ""
	}
	return strings.TrimSuffix(t.Subject, "@clients") == t.ClientID
}

// refuseUnfit returns the refusal of a token that has signedToken.unfit. listed is the list's refusal, or nil. That
// refusal prevails if the token has certainly ended, because no setting would then help the client.
func (v *Verifier) refuseUnfit(a *signedToken, listed error) error {
	isDateGuessed := !a.hasIat && errors.Is(a.unfit, ErrNotReady)
	if listed == nil || isDateGuessed && v.restsOnDate(a, listed) {
		return a.unfit
	}
	return listed
}

// refuseWithoutAudience returns errNoAudience and logs it once, unless the token has ended.
func (v *Verifier) refuseWithoutAudience(a *signedToken, r verifyOptions, now rescind.Millis) error {
	if listed := v.checkRevocationAndStatus(a, r, now); listed != nil && !isUndecided(listed) {
		return listed
	}

	if v.config.Review != nil {
		v.reviewRefusal(errNoAudience, r)
	} else if seen := &a.issuer.seen.lacksAudience; !seen.Load() && !seen.Swap(true) {
		v.config.Logger.Warn("refused a token with 503, because it has aud and its issuer has no audience here; set "+
			"audience, or allow-any-audience (in Go, TrustedIssuer.Audience or AllowAnyAudience)", "iss", a.Token.Issuer)
	}
	return errNoAudience
}

// restsOnDate reports whether the list refuses a only because of its time of issue.
func (v *Verifier) restsOnDate(a *signedToken, listed error) bool {
	if listed != errRevoked {
		return errors.Is(listed, ErrPredated)
	}
	withoutUser := a.Token
	withoutUser.Subject = ""
	return a.verdictOf(v.config.Checker, &withoutUser) != rescind.Revoked
}
