package token

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"rescind"
	"rescind/internal/base/duration"
	"rescind/internal/base/problem"
	"rescind/internal/base/secret"
)

// Planner works out which records a logout or a revocation needs, under which names and with which cutoff. It stores
// none of them. It is safe for concurrent use. An application needs only [Verifier.PlanLogout] and [Verifier.Complete],
// which build on it.
type Planner struct{ v *Verifier }

// Planner returns the planner of v.
func (v *Verifier) Planner() Planner { return Planner{v: v} }

// OwnLogout is what the holder of tokens sends to log out.
type OwnLogout struct {
	secret.Redacted[*OwnLogout]

	// Tokens are all the tokens that the request carries, such as several cookies. An invalid token is skipped if
	// another is valid. A token for another audience is not ended. If the request has no valid token, such a token makes
	// the logout fail with the status 403. Otherwise LogoutPlan.Spared lists it if it stays valid.
	Tokens []string

	// RefreshToken returns a refresh token that ends too, or "". The refresh token suffices if Tokens is empty. If
	// Tokens has an authentic token, both must belong to the same user. The function may be nil. If it returns an
	// error, the logout still ends Tokens, because a client that ignores the error must not stay logged in. If that
	// error matches ErrNoToken, the logout reports it, with the status 400, only if no token has ended.
	RefreshToken func() (string, error)

	// Everywhere asks to end all tokens of the user, and not only the session.
	Everywhere bool
}

// LogoutPlan lists what a logout has to store, and how to answer it.
type LogoutPlan struct {
	secret.Redacted[*LogoutPlan]

	// Steps must all be carried out, even if Err is set. There is at least one unless Err is set.
	Steps []LogoutStep

	// Err, if not nil, is the answer once all steps are confirmed.
	Err error

	// Ends is the widest scope that the logout ends for any of the request's Tokens, or else for its RefreshToken:
	// rescind.ScopeJTI, ScopeSID or ScopeSub.
	Ends rescind.Scope

	// EndsRefreshToken reports that the request's RefreshToken is refused once the steps are carried out.
	EndsRefreshToken bool

	// IsBySession reports that package sessions has issued the request's tokens. That package dates logins in
	// milliseconds, so the user's next login need not wait for the next second.
	IsBySession bool

	// Spared lists the request's Tokens that stay valid, because they are for another audience.
	Spared []string

	// Warnings name the tokens that stay valid although the caller probably wants to end them.
	Warnings []string
}

// LogoutStep is one revocation of a logout. Pass it to [Verifier.Complete], and store Before first.
type LogoutStep struct {
	rescind.Revocation
	Before []rescind.Revocation
	User   string // the subject of the token that asks for the step, or ""

	// TokenLasts is how much longer that token could be accepted or refreshed.
	TokenLasts time.Duration

	limited bool // an ended token has asked for it, so the cutoff is in the past
}

// PlanLogout decides what the holder of tokens may end. It accepts the same tokens as [Verifier.VerifyToEndSession] and
// [Verifier.VerifyToEndSubject], and also an expired token without a session. It stores nothing, and is safe for
// concurrent use. For each [LogoutStep] of the plan:
//
//  1. Call completed, before := v.Complete(step.Revocation).
//  2. Revoke the entries of step.Before and of before, with rescind.AckLocal. Stop if the node refuses one.
//  3. Revoke completed, with the acknowledgement level that you require.
//
// Then answer with the plan's Err, if any. Put the receipt's Version into the header [VersionHeader]. If the client
// sends that header back, any node waits for the logout before it checks the token.
func (v *Verifier) PlanLogout(req OwnLogout) LogoutPlan {
	p := logoutPlanner{verifier: v}
	for _, raw := range req.Tokens {
		p.note(p.addToken(raw, req.Everywhere))
	}
	if req.RefreshToken != nil {
		if raw, err := req.RefreshToken(); errors.Is(err, ErrNoToken) {
			p.refusal = notLoggedOut(err)
		} else if err != nil {
			p.Err = cmp.Or(p.Err, err)
		} else if raw != "" {
			p.addRefreshToken(raw, req.Everywhere)
		}
	}
	p.addStepsWithoutRow()
	p.reportShortfall()
	switch {
	case p.succeeded:
		p.spareForeign()
	case req.Everywhere && p.expired != nil && p.foreignErr != nil:
		p.Err = cmp.Or(p.Err, p.expired) // The client answers this 401 by refreshing and trying again.
	default:
		p.Err = cmp.Or(p.Err, p.foreignErr, p.refusal, errNoToken)
	}
	p.Ends = cmp.Or(p.Ends, rescind.ScopeJTI)
	hasOtherToken := slices.ContainsFunc(p.holders, func(t *Verified) bool { return t.refreshedAt == 0 })
	p.IsBySession = len(p.holders) > 0 && !hasOtherToken
	p.addWarnings()
	return p.LogoutPlan
}

// logoutPlanner builds a LogoutPlan from one token after the other.
type logoutPlanner struct {
	LogoutPlan
	verifier *Verifier

	holders   []*Verified // the genuine ones of OwnLogout.Tokens, or else the refresh token
	succeeded bool        // a token has got what it asked for
	refusal   error       // the answer if no token succeeds; a 401 only if no token may still be valid
	expired   error       // the refusal of a token that has expired

	foreign    []foreignToken
	foreignErr error // the answer if there is a foreign token, and no token succeeds

	withoutRow []rescind.Revocation // see endWithoutRow
	shortfall  error                // see fallShort
}

// foreignToken is an access token for another audience.
type foreignToken struct {
	raw      string
	verified *Verified
}

// note records the result for one token.
func (p *logoutPlanner) note(err error) {
	switch {
	case err == nil:
		p.succeeded = true
	case Status(err) == http.StatusUnauthorized:
		p.refusal = cmp.Or(p.refusal, err)
		if errors.Is(err, ErrExpired) {
			p.expired = err
		}
	default:
		p.Err = cmp.Or(p.Err, err)
	}
}

func (p *logoutPlanner) addToken(raw string, everywhere bool) error {
	if p.alreadyEnds(raw, everywhere) {
		return nil
	}
	t, err := p.verifier.Planner().verifyToLogOut(raw, Inspection{})
	if lacksRow(err) {
		return p.endWithoutRow(raw, err, everywhere)
	}
	if errors.Is(err, ErrType) || errors.Is(err, ErrAudience) {
		other, otherErr := p.verifier.Planner().verifyToLogOut(raw, anyRefreshToken)
		if otherErr == nil && (other.Type == TypeRefresh || other.Type == typeIncomplete) {
			p.holders = append(p.holders, other)
			return p.endOnlySession(other, everywhere)
		}
		if otherErr == nil {
			p.foreign = append(p.foreign, foreignToken{raw: raw, verified: other})
			p.foreignErr = err
			return ErrAudience // PlanLogout judges this token when it knows all steps.
		}
	}
	if err == errSignerRevoked {
		p.confirmSigner(t)
	}
	if err != nil {
		return err
	}
	p.holders = append(p.holders, t)
	if everywhere {
		return p.endSubject(raw, t)
	}
	return p.endOnlySession(t, false)
}

// spareForeign lists the tokens for other audiences that stay valid, and warns of them.
func (p *logoutPlanner) spareForeign() {
	for _, foreign := range p.foreign {
		if p.livesOn(foreign.verified) {
			p.Spared = append(p.Spared, foreign.raw)
		}
	}
	if len(p.Spared) > 0 {
		p.Warnings = append(p.Warnings, problem.OtherAudienceLives)
	}
}

// livesOn reports whether t, a token for another audience, is still valid after the plan's steps.
func (p *logoutPlanner) livesOn(t *Verified) bool {
	endsToken := func(step LogoutStep) bool {
		hasName := step.Issuer == t.Token.Issuer && step.ID != "" && step.ID == t.Token.Value(step.Scope)
		return hasName && step.Scope != rescind.ScopeJTI && !step.limited
	}
	return t.lastExpiry().After(t.at) && !slices.ContainsFunc(p.Steps, endsToken)
}

// anyRefreshToken admits every token that can be a refresh token. Some issuers mark only their access tokens, or
// neither kind. The audience is often the issuer itself.
var anyRefreshToken = Inspection{Types: []string{typeIncomplete}, AnyAudience: true}

// endOnlySession ends the session of t. That does not satisfy a request to log out everywhere.
func (p *logoutPlanner) endOnlySession(t *Verified, everywhere bool) error {
	err := p.endSession(t)
	if err == nil && everywhere {
		p.refusal = &rescind.InvalidError{Field: "refresh_token", Problem: "has ended only its own session, because it " +
			"lacks the user or the audience of access tokens; log in again, and send the access token"}
		return ErrType
	}
	if t.Token.Session != "" && !everywhere && slices.Contains(p.holders, t) {
		p.Ends = rescind.ScopeSID
	}
	return err
}

// confirmSigner repeats the revocation of t's signing key or issuer, so that the refusal of t rests on a confirmed
// record. It skips a withdrawal, which a repeat would extend.
func (p *logoutPlanner) confirmSigner(t *Verified) {
	for _, f := range p.verifier.signerRecords(t) {
		expiry := min(f.Record.ExpiresAt, rescind.MillisOf(t.at.Add(p.verifier.clusterLifetime()))).Time()
		isWithdrawal := f.Scope == rescind.ScopeIss && f.Record.IssuedBefore == rescind.Ever
		if !isWithdrawal && expiry.After(t.at) {
			r := rescind.Revocation{Key: f.key, IssuedBefore: f.Record.IssuedBefore.Time(), ExpiresAt: expiry}
			p.add(LogoutStep{Revocation: r})
			return
		}
	}
}

// endSession adds the revocation of t's session, or of t if it has none.
func (p *logoutPlanner) endSession(t *Verified) error {
	if !t.withinLifetimeAfterExpiry() {
		return errExpired
	}
	r := t.Session()
	if !t.canEnd(r) { // t has expired and has no session. Some issuers give its refresh token the same jti.
		r.ExpiresAt = r.ExpiresAt.Add(p.verifier.clusterLifetime())
	}
	p.add(t.ByHolder(r))
	return nil
}

// endSubject adds the revocation of t's subject, as far as t may ask for it.
func (p *logoutPlanner) endSubject(raw string, t *Verified) error {
	cutoff, fallsShort, err := p.verifier.Planner().cutoffFor(raw, t)
	if errors.Is(err, ErrPredated) || errors.Is(err, ErrRevoked) {
		return cmp.Or(p.endSession(t), err)
	}
	if err != nil {
		return err
	}
	p.Ends = rescind.ScopeSub
	r := t.Subject()
	if cutoff != 0 {
		// The expiry does not depend on the time of the request, so that every repeat yields the same record.
		lifetime := p.verifier.clusterLifetime()
		expiry := max(cutoff.Add(lifetime), rescind.MillisOf(t.lastExpiry()))
		r.IssuedBefore, r.ExpiresAt = cutoff.Time(), min(expiry, rescind.MillisOf(t.at.Add(lifetime))).Time()
		if !r.ExpiresAt.After(t.at) {
			return errExpired
		}
	}
	step := t.ByHolder(r)
	step.limited = cutoff != 0
	p.add(step)
	if fallsShort { // The session may have been refreshed after the cutoff, so it ends too.
		return cmp.Or(p.endSession(t), p.fallShort(errLaterLoginsLive))
	}
	return nil
}

func (p *logoutPlanner) addRefreshToken(raw string, everywhere bool) {
	if p.alreadyEnds(raw, everywhere) {
		p.EndsRefreshToken = true
		return
	}
	t, err := p.verifier.Planner().verifyToLogOut(raw, anyRefreshToken)
	if err == nil && len(p.holders) == 0 {
		p.holders = append(p.holders, t)
	}
	switch {
	case err == errSignerRevoked:
		p.confirmSigner(t)
		p.note(err)
	case lacksRow(err):
		p.note(p.endWithoutRow(raw, err, everywhere))
	case Status(err) == http.StatusUnauthorized:
		p.Err = cmp.Or(p.Err, errRefreshToken(problem.Explanation(err)))
		return
	case err != nil:
		p.note(err)
		return
	case !slices.ContainsFunc(p.holders, t.mayShareUser):
		p.Err = cmp.Or(p.Err, errRefreshToken("it belongs to another user"))
		return
	case everywhere && p.speaksForUser(raw, t):
		p.note(p.endSubject(raw, t))
	default:
		p.note(p.endOnlySession(t, everywhere))
	}
	p.EndsRefreshToken = true
}

// speaksForUser reports whether the refresh token t could ask for "log out everywhere" by itself, and for the same
// subject as one of the request's other tokens.
func (p *logoutPlanner) speaksForUser(raw string, t *Verified) bool {
	_, err := p.verifier.Planner().verifyToLogOut(raw, Inspection{})
	return err == nil && slices.ContainsFunc(p.holders, func(h *Verified) bool {
		return t.Token.Subject != "" && h.Token.Issuer == t.Token.Issuer && h.Token.Subject == t.Token.Subject
	})
}

func errRefreshToken(reason string) error {
	return &problem.Error{
		Kind: problem.InvalidField, Field: "refresh_token",
		Detail: fmt.Sprintf("refresh_token was not revoked: %s; any other valid token was logged out", reason),
	}
}

// mayShareUser reports whether the refresh token v can belong to the user of holder. Many refresh tokens lack claims
// that access tokens have, so only a claim that both have can show that they differ. That is safe, because whoever
// holds a refresh token can also revoke it alone.
func (v *Verified) mayShareUser(holder *Verified) bool {
	if v.Token.Issuer != holder.Token.Issuer {
		return false
	}
	if v.Token.Subject == holder.Token.Subject {
		return true
	}
	// compare returns whether both tokens have the claim, and whether its values differ then.
	compare := func(path string) (both, differ bool) {
		ours, theirs := v.Claim(path), holder.Claim(path)
		both = path != "" && ours != nil && theirs != nil
		return both, both && !bytes.Equal(bytes.Trim(ours, `"`), bytes.Trim(theirs, `"`))
	}
	if _, differ := compare(v.issuer.SubjectPrefixClaim); differ {
		return false
	}
	both, differ := compare(v.issuer.SubjectClaim)
	if !both {
		both, differ = compare("sub")
	}
	if !both { // One token may name its user in sub, and the other in the configured claim.
		return v.Token.Subject == "" || holder.Token.Subject == ""
	}
	return !differ
}

// add appends step to the plan, or merges it into the step that has the same key.
func (p *logoutPlanner) add(step LogoutStep) {
	i := slices.IndexFunc(p.Steps, func(s LogoutStep) bool { return s.Key == step.Key })
	if i < 0 {
		p.Steps = append(p.Steps, step)
		return
	}
	held := &p.Steps[i]
	held.Before, held.TokenLasts = append(held.Before, step.Before...), max(held.TokenLasts, step.TokenLasts)
	switch {
	case held.limited == step.limited:
		held.IssuedBefore = duration.Later(held.IssuedBefore, step.IssuedBefore)
		held.ExpiresAt = duration.Later(held.ExpiresAt, step.ExpiresAt)
	case held.limited:
		held.Revocation, held.limited = step.Revocation, false
	}
}

func (p *logoutPlanner) addWarnings() {
	if slices.ContainsFunc(p.Steps, func(s LogoutStep) bool { return s.limited }) {
		p.Warnings = append(p.Warnings, problem.LaterLoginsLive)
	}
	if warning := p.otherKindWarning(); warning != "" {
		p.Warnings = append(p.Warnings, warning)
	}
}

// otherKindWarning returns the warning for a logout that presents only access tokens or only refresh tokens, and may
// leave the login's tokens of the other kind valid. It returns "" for all other logouts.
func (p *logoutPlanner) otherKindWarning() string {
	isRefresh := func(t *Verified) bool { return t.Type == TypeRefresh || t.Type == typeIncomplete }
	isAccess := func(t *Verified) bool { return !isRefresh(t) }
	hasRefresh := p.EndsRefreshToken || slices.ContainsFunc(p.holders, isRefresh)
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
