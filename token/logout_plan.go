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
	// another is valid.
	//
	// A token for another audience is not revoked. If the request has no valid token besides it, the logout fails with
	// the status 403. Otherwise LogoutPlan.Spared lists that token if it stays valid.
	Tokens []string

	// RefreshToken returns a refresh token to revoke too, or "". It may be nil. The refresh token suffices if Tokens is
	// empty. If Tokens has an authentic token, both must belong to the same user.
	//
	// If RefreshToken returns an error, the logout still ends Tokens, because a client that ignores the error must not
	// stay logged in. An error that matches ErrNoToken is reported only if no token has ended, and has the status 400.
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

	// limited is set if the token that asks for the step had already ended. The cutoff then lies in the past, and
	// spares the user's later logins.
	limited bool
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
		switch raw, err := req.RefreshToken(); {
		case errors.Is(err, ErrNoToken):
			p.refusal = notLoggedOut(err)
		case err != nil:
			p.Err = cmp.Or(p.Err, err)
		case raw != "":
			p.addRefreshToken(raw, req.Everywhere)
		}
	}
	p.addStepsWithoutRow()

	p.Err = p.answer(req.Everywhere)
	if p.succeeded {
		p.spareForeign()
	}

	p.Ends = cmp.Or(p.Ends, rescind.ScopeJTI)
	isFromOtherIssuer := func(t *Verified) bool { return t.refreshedAt == 0 } // Only package sessions sets the field.
	p.IsBySession = len(p.holders) > 0 && !slices.ContainsFunc(p.holders, isFromOtherIssuer)
	p.addWarnings()
	return p.LogoutPlan
}

// logoutPlanner builds a LogoutPlan from one token after the other.
type logoutPlanner struct {
	LogoutPlan
	verifier *Verifier

	// holders are the verified tokens that identify the caller: those of OwnLogout.Tokens, or the refresh token if none
	// of those has passed.
	holders []*Verified

	// succeeded is set once the plan fulfils the request for at least one token. The request then does not fail with
	// refusal, expired or foreignErr.
	succeeded bool

	refusal error // refusal is the answer if no token succeeds. It is a 401 only if no token may still be valid.
	expired error // expired is the error of a token that was refused as expired, or nil.

	foreign    []foreignToken // foreign lists the request's access tokens for other audiences.
	foreignErr error          // foreignErr is the answer if there is such a token, and no token succeeds.

	// withoutRow holds the revocations of sessions that package sessions cannot find in its database.
	withoutRow []rescind.Revocation

	// shortfall explains why a token could not log out everywhere, and has ended only some of the user's tokens.
	shortfall error
}

// foreignToken is an access token for another audience.
type foreignToken struct {
	raw      string
	verified *Verified
}

// addToken adds the steps for one of OwnLogout.Tokens, and returns the result to pass to note.
func (p *logoutPlanner) addToken(raw string, everywhere bool) error {
	if p.alreadyEnds(raw, everywhere) {
		return nil
	}
	t, err := p.verifier.Planner().verifyToLogOut(raw, Inspection{})
	if lacksRow(err) {
		return p.endWithoutRow(raw, err, everywhere)
	}
	if errors.Is(err, ErrType) || errors.Is(err, ErrAudience) {
		// The token may still be a refresh token, or an access token for another service.
		other, otherErr := p.verifier.Planner().verifyToLogOut(raw, anyRefreshToken)
		if otherErr == nil && other.countsAsRefreshToken() {
			p.holders = append(p.holders, other)
			return p.endOnlySession(other, everywhere)
		}
		if otherErr == nil {
			p.foreign = append(p.foreign, foreignToken{raw: raw, verified: other})
			p.foreignErr = err
			return ErrAudience // The logout of another token may cover this one; see spareForeign.
		}
	}
	if err == errSignerRevoked {
		p.repeatSignerRevocation(t)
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
		if p.staysValid(foreign.verified) {
			p.Spared = append(p.Spared, foreign.raw)
		}
	}
	if len(p.Spared) > 0 {
		p.Warnings = append(p.Warnings, problem.OtherAudienceLives)
	}
}

// staysValid reports whether t, a token for another audience, is still valid after the plan's steps.
func (p *logoutPlanner) staysValid(t *Verified) bool {
	endsToken := func(step LogoutStep) bool {
		hasName := step.Issuer == t.Token.Issuer && step.ID != "" && step.ID == t.Token.Value(step.Scope)
		return hasName && step.Scope != rescind.ScopeJTI && !step.limited
	}
	return t.lastExpiry().After(t.at) && !slices.ContainsFunc(p.Steps, endsToken)
}

// anyRefreshToken relaxes a logout's checks for a token that may be a refresh token. It accepts a token that lacks the
// issuer's RequireClaims, because some issuers mark only their access tokens. It accepts any audience, because the
// audience of a refresh token is often the issuer itself.
var anyRefreshToken = Inspection{Types: []string{typeIncomplete}, AnyAudience: true}

// countsAsRefreshToken reports whether v is marked as a refresh token, or lacks the claims that mark its issuer's
// access tokens.
func (v *Verified) countsAsRefreshToken() bool {
	return v.Type == TypeRefresh || v.Type == typeIncomplete
}

// endOnlySession ends the session of t. If the request was to log out everywhere, that is not enough, so endOnlySession
// also records a refusal and returns a 401.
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

// repeatSignerRevocation adds a step that stores the existing revocation of t's signing key or issuer again. The client
// is about to be told that t is revoked, and the existing record may not have been confirmed. The withdrawal of an
// issuer is not repeated, because that would extend it.
func (p *logoutPlanner) repeatSignerRevocation(t *Verified) {
	for _, f := range p.verifier.signerRecords(t) {
		expiry := min(f.Record.ExpiresAt, rescind.MillisOf(t.at.Add(p.verifier.clusterLifetime()))).Time()
		if !f.withdrawsIssuer() && expiry.After(t.at) {
			r := rescind.Revocation{Key: f.key, IssuedBefore: f.Record.IssuedBefore.Time(), ExpiresAt: expiry}
			p.add(LogoutStep{Revocation: r})
			return
		}
	}
}

// endSession adds the revocation of t's session, or of t if it has none.
func (p *logoutPlanner) endSession(t *Verified) error {
	if !t.canEndSession() {
		return errExpired
	}
	r := t.Session()
	if !t.canEnd(r) {
		// t has expired and has no session, so r would already have expired too. Some issuers give the refresh token
		// the same jti, so the record is extended to cover that token.
		r.ExpiresAt = r.ExpiresAt.Add(p.verifier.clusterLifetime())
	}
	p.add(t.ByHolder(r))
	return nil
}

// endSubject adds the revocation of t's subject. If t has already ended, the revocation spares later logins. If no safe
// cutoff is known for such a token, endSubject ends only its session, and returns the token's refusal.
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
		latestAllowed := rescind.MillisOf(t.at.Add(lifetime))
		r.IssuedBefore = cutoff.Time()
		r.ExpiresAt = min(expiry, latestAllowed).Time()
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

// addRefreshToken adds the steps for OwnLogout.RefreshToken, and records the result. It runs after addToken, because
// the refresh token must belong to the same user as those tokens.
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
		p.repeatSignerRevocation(t)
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
	case everywhere && p.mayEndSubject(raw, t):
		p.note(p.endSubject(raw, t))
	default:
		p.note(p.endOnlySession(t, everywhere))
	}
	p.EndsRefreshToken = true
}

// mayEndSubject reports whether the refresh token t could ask for "log out everywhere" by itself, and for the same
// subject as one of the request's other tokens.
func (p *logoutPlanner) mayEndSubject(raw string, t *Verified) bool {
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
	// compare reports whether both tokens have the claim, and if so, whether the values differ. 7 equals "7".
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
	held.Before = append(held.Before, step.Before...)
	held.TokenLasts = max(held.TokenLasts, step.TokenLasts)
	switch {
	case held.limited == step.limited:
		held.IssuedBefore = duration.Later(held.IssuedBefore, step.IssuedBefore)
		held.ExpiresAt = duration.Later(held.ExpiresAt, step.ExpiresAt)
	case held.limited: // A step that covers all tokens replaces one that spares later logins.
		held.Revocation = step.Revocation
		held.limited = false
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
