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
	p := logoutPlanner{verifier: v, everywhere: req.Everywhere}

	// Each token adds its steps, and has one result.
	for _, raw := range req.Tokens {
		p.results = append(p.results, p.addToken(raw))
	}
	if req.RefreshToken != nil {
		p.results = append(p.results, p.readRefreshToken(req.RefreshToken))
	}
	p.addStepsWithoutRow()

	// The steps and the results decide what the caller is told.
	p.Err = p.answer()
	p.Ends = cmp.Or(p.Ends, rescind.ScopeJTI)
	p.IsBySession = p.isBySession()
	p.Spared = p.spared()
	p.Warnings = p.warnings()
	return p.LogoutPlan
}

// logoutPlanner builds a LogoutPlan from one token after the other.
type logoutPlanner struct {
	LogoutPlan
	verifier   *Verifier
	everywhere bool // This is OwnLogout.Everywhere.

	// results has the result of each token so far.
	results tokenResults

	// holders are the verified tokens that identify the caller: those of OwnLogout.Tokens, or the refresh token if none
	// of those has passed.
	holders []*Verified

	// foreign lists the request's access tokens for other audiences.
	foreign []foreignToken

	// withoutRow holds the revocations of sessions that package sessions cannot find in its database.
	withoutRow []rescind.Revocation
}

// addToken adds the steps for one of OwnLogout.Tokens.
func (p *logoutPlanner) addToken(raw string) tokenResult {
	if p.alreadyEnds(raw) {
		return tokenResult{outcome: loggedOut}
	}

	t, err := p.verifier.Planner().verifyToLogOut(raw, Inspection{})
	switch {
	case lacksRow(err):
		return p.endWithoutRow(raw, err)
	case errors.Is(err, ErrType), errors.Is(err, ErrAudience):
		return p.addOtherKind(raw, err)
	case err == errSignerRevoked:
		p.repeatSignerRevocation(t)
		return resultFor(err)
	case err != nil:
		return resultFor(err)
	}

	p.holders = append(p.holders, t)
	if p.everywhere {
		return p.endSubject(raw, t)
	}
	return p.endOnlySession(t)
}

// addOtherKind is addToken for a token that was refused for its type or audience, with the error refusal. That token
// may still be a refresh token, or an access token for another service.
func (p *logoutPlanner) addOtherKind(raw string, refusal error) tokenResult {
	t, err := p.verifier.Planner().verifyToLogOut(raw, anyRefreshToken)
	if err != nil {
		return resultFor(refusal)
	}
	if !t.countsAsRefreshToken() {
		p.foreign = append(p.foreign, foreignToken{raw: raw, verified: t})
		return tokenResult{outcome: ofOtherService, err: refusal}
	}

	p.holders = append(p.holders, t)
	return p.endOnlySession(t)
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

// endOnlySession ends the session of t. If the request was to log out everywhere, that is not enough.
func (p *logoutPlanner) endOnlySession(t *Verified) tokenResult {
	if t.Token.Session != "" && !p.everywhere && slices.Contains(p.holders, t) {
		p.Ends = rescind.ScopeSID
	}

	err := p.endSession(t)
	if err == nil && p.everywhere {
		return tokenResult{outcome: unusable, err: errOnlyOwnSession}
	}
	return resultFor(err)
}

var errOnlyOwnSession = &rescind.InvalidError{Field: "refresh_token", Problem: "has ended only its own session, " +
	"because it lacks the user or the audience of access tokens; log in again, and send the access token"}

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
func (p *logoutPlanner) endSubject(raw string, t *Verified) tokenResult {
	cutoff, fallsShort, err := p.verifier.Planner().cutoffFor(raw, t)
	if errors.Is(err, ErrPredated) || errors.Is(err, ErrRevoked) {
		return resultFor(cmp.Or(p.endSession(t), err))
	}
	if err != nil {
		return resultFor(err)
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
			return resultFor(errExpired)
		}
	}
	step := t.ByHolder(r)
	step.limited = cutoff != 0
	p.add(step)

	if fallsShort { // The session may have been refreshed after the cutoff, so it ends too.
		return tokenResult{outcome: fellShort, err: cmp.Or(p.endSession(t), errLaterLoginsLive)}
	}
	return tokenResult{outcome: loggedOut}
}

// readRefreshToken calls read, which is OwnLogout.RefreshToken, and adds the steps for its token.
func (p *logoutPlanner) readRefreshToken(read func() (string, error)) tokenResult {
	raw, err := read()
	switch {
	case errors.Is(err, ErrNoToken):
		return tokenResult{outcome: unusable, err: notLoggedOut(err)}
	case err != nil:
		return tokenResult{outcome: mayStayValid, err: err}
	case raw == "":
		return resultFor(errNoToken)
	}
	return p.addRefreshToken(raw)
}

// addRefreshToken adds the steps for OwnLogout.RefreshToken. It runs after addToken, because the refresh token must
// belong to the same user as those tokens.
func (p *logoutPlanner) addRefreshToken(raw string) tokenResult {
	if p.alreadyEnds(raw) {
		p.EndsRefreshToken = true
		return tokenResult{outcome: loggedOut}
	}

	t, err := p.verifier.Planner().verifyToLogOut(raw, anyRefreshToken)
	switch {
	case lacksRow(err):
		p.EndsRefreshToken = true
		return p.endWithoutRow(raw, err)
	case err == errSignerRevoked:
		p.EndsRefreshToken = true
		p.repeatSignerRevocation(t)
		return resultFor(err)
	case Status(err) == http.StatusUnauthorized:
		return resultFor(errRefreshToken(problem.Explanation(err)))
	case err != nil:
		return resultFor(err)
	}

	if len(p.holders) == 0 {
		p.holders = append(p.holders, t)
	}
	if !slices.ContainsFunc(p.holders, t.mayShareUser) {
		return resultFor(errRefreshToken("it belongs to another user"))
	}

	p.EndsRefreshToken = true
	if p.everywhere && p.mayEndSubject(raw, t) {
		return p.endSubject(raw, t)
	}
	return p.endOnlySession(t)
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
