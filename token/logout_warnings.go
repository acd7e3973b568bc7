package token

// This file finds the tokens that a logout leaves valid, although its caller probably wants to end them.

import (
	"slices"

	"rescind"
	"rescind/internal/base/problem"
)

// foreignToken is an access token for another audience.
type foreignToken struct {
	raw      string
	verified *Verified
}

// spared returns the request's tokens for other audiences that stay valid. If no token has been logged out, it returns
// none, because the logout then fails with an error instead.
func (p *logoutPlanner) spared() (tokens []string) {
	if !p.results.has(loggedOut) {
		return nil
	}
	for _, foreign := range p.foreign {
		if p.staysValid(foreign.verified) {
			tokens = append(tokens, foreign.raw)
		}
	}
	return tokens
}

// staysValid reports whether t, a token for another audience, is still valid after the plan's steps.
func (p *logoutPlanner) staysValid(t *Verified) bool {
	endsToken := func(step LogoutStep) bool {
		hasName := step.Issuer == t.Token.Issuer && step.ID != "" && step.ID == t.Token.Value(step.Scope)

		// A limited step covers only the tokens up to its cutoff, and only until it expires.
		isWithinLimits := !t.Token.IssuedAt.Time().After(step.IssuedBefore) && !t.lastExpiry().After(step.ExpiresAt)
		return hasName && step.Scope != rescind.ScopeJTI && (!step.limited || isWithinLimits)
	}
	return t.lastExpiry().After(t.at) && !slices.ContainsFunc(p.Steps, endsToken)
}

// warnings returns LogoutPlan.Warnings for a plan whose other fields are complete.
func (p *logoutPlanner) warnings() (warnings []string) {
	if len(p.Spared) > 0 {
		warnings = append(warnings, problem.OtherAudienceLives)
	}
	if slices.ContainsFunc(p.Steps, func(s LogoutStep) bool { return s.limited }) {
		warnings = append(warnings, problem.LaterLoginsLive)
	}
	if warning := p.otherKindWarning(); warning != "" {
		warnings = append(warnings, warning)
	}
	return warnings
}

// otherKindWarning returns the warning for a logout that presents only access tokens or only refresh tokens, and may
// leave the login's tokens of the other kind valid. It returns "" for all other logouts.
func (p *logoutPlanner) otherKindWarning() string {
	isAccess := func(t *Verified) bool { return !t.countsAsRefreshToken() }
	hasRefresh := p.EndsRefreshToken || slices.ContainsFunc(p.holders, (*Verified).countsAsRefreshToken)
	hasAccess := slices.ContainsFunc(p.holders, isAccess)
	if p.Ends == rescind.ScopeSub || (hasAccess && hasRefresh) {
		return ""
	}

	warning := ""
	for _, t := range p.holders {
		known := t.issuer.seen.facts.load()
		noRefreshHadSession := known.has(refreshHadNoSession) && !known.has(refreshHadSession)
		switch {
		case t.Token.Session == "" && hasRefresh:
			return problem.AccessTokensLive
		case t.Token.Session == "" && t.issuer.hasRefreshTokens():
			return problem.RefreshTokenMayLive
		case hasAccess && noRefreshHadSession:
			warning = problem.RefreshTokensLackSession
		}
	}
	return warning
}

// hasRefreshTokens reports whether the issuer is likely to have refresh tokens. A node may never see one, but an issuer
// marks its access tokens only if it has tokens of another kind.
func (t *trusted) hasRefreshTokens() bool {
	return t.seen.facts.load().has(marksKinds) || len(t.RequireClaims) > 0
}
