package guard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"

	"rescind"
	"rescind/httpapi/revoke"
	"rescind/internal/logout"
	"rescind/token"
)

// endpoint marks the guard's method calls in the audit log.
const endpoint = "guard"

// Logout is the handler that ends the session of the request's token, or only that token if it has no sid claim. It
// answers as DELETE /v1/session does: 200 with a receipt, or 202 if too few nodes have confirmed the logout yet.
//
// Do not wrap Logout in Protect. Logout verifies the token itself, and also accepts the retry of an unconfirmed
// logout, and an expired token whose session can still be refreshed.
func (g *Guard) Logout(w http.ResponseWriter, r *http.Request) {
	g.serve(w, r, g.revoker.LogOutSession)
}

// LogoutEverywhere is like Logout, but ends all tokens of the user, as DELETE /v1/sessions does. It refuses an expired
// token. Like LogoutUser, it delays its answer until a newly minted token would be accepted. A token that predates the
// list ends only its own session, and gets 401.
func (g *Guard) LogoutEverywhere(w http.ResponseWriter, r *http.Request) {
	g.serve(w, r, g.revoker.LogOutSubject)
}

func (g *Guard) serve(
	w http.ResponseWriter, r *http.Request, logOut func(http.ResponseWriter, *http.Request, string) error,
) {
	w.Header().Set("Cache-Control", "no-store")
	raw, err := g.tokenFrom(r)
	if err == nil {
		err = logOut(w, withLogoutQuery(r), raw)
	}
	if errors.Is(err, revoke.ErrNoSubject) {
		err = g.errNoUser("this token has")
	}
	if err != nil {
		token.WriteError(w, g.explain(raw, err), realm)
	}
}

// withLogoutQuery returns r with only the query parameters of a logout. The other parameters belong to the
// application, and Rescind's own routes would refuse them.
func withLogoutQuery(r *http.Request) *http.Request {
	query := r.URL.Query()
	maps.DeleteFunc(query, func(name string, _ []string) bool { return name != "ack" && name != "timeout" })
	r = r.Clone(r.Context())
	r.URL.RawQuery = query.Encode()
	return r
}

// LogoutToken ends the session of a token, or only that token if it has no sid claim. If another revocation already
// refuses the token, LogoutToken ends nothing more, and returns token.ErrRevoked once that revocation is confirmed.
//
// Like the methods below, LogoutToken completes the logout even if ctx ends. It returns rescind.ErrUnconfirmed if the
// logout is in effect but too few nodes have confirmed it. Repeating the call is safe.
func (g *Guard) LogoutToken(ctx context.Context, raw string) error {
	verified, err := g.verifier.VerifyToEndSession(raw)
	if earlier, ok := errors.AsType[*token.UnconfirmedError](err); ok {
		// The earlier revocation may be narrower than this logout, so ErrUnconfirmed would promise too much. Without a
		// Protocol, the service reports an unconfirmed record as a failure to retry.
		again := logout.Request{Revocation: earlier.Revocation, Endpoint: endpoint}
		if _, err := g.revoker.Logout.Revoke(ctx, again); err != nil {
			return err
		}
		return token.VerdictError(rescind.Revoked)
	}
	if err != nil {
		return g.explain(raw, err)
	}
	session := verified.Session()
	return g.revoke(ctx, logout.Request{Revocation: session, Before: revoke.InList(verified, session)})
}

// LogoutUser ends all tokens of a user, for example after a change of the password. Pass a numeric user in decimal.
//
// The claim iat has whole seconds, so a token minted in the second of the logout is refused too. LogoutUser therefore
// returns only when that second is over. Mint the user's next token after it returns. If ctx ends during that wait,
// LogoutUser returns the context's error, although the logout is stored.
//
// If the guard has seen tokens and none had Config.UserClaim, LogoutUser, Suspend and Reinstate store their record but
// return an error, because the record matches none of those tokens.
func (g *Guard) LogoutUser(ctx context.Context, user string) error {
	return g.revokeUser(ctx, user, logout.Revoke)
}

// Suspend refuses all tokens of a user, including those of later logins, until Reinstate is called or
// rescind.MaxSuspension has passed.
func (g *Guard) Suspend(ctx context.Context, user string) error {
	return g.revokeUser(ctx, user, logout.Suspend)
}

// Reinstate lifts the suspension of a user, whose earlier tokens stay refused. It waits as LogoutUser does.
func (g *Guard) Reinstate(ctx context.Context, user string) error {
	return g.revokeUser(ctx, user, logout.Reinstate)
}

// revokeUser carries out action for a user, and returns an error if the call visibly ends nothing.
func (g *Guard) revokeUser(ctx context.Context, user string, action logout.Action) error {
	if user == "" {
		return &rescind.InvalidError{Field: "user", Problem: "must not be empty"}
	}
	if _, err := g.revoker.Verify(user); err == nil {
		return &rescind.InvalidError{Field: "user", Problem: "is a whole token; pass the user's ID, or call LogoutToken"}
	}
	key := rescind.Key{Scope: rescind.ScopeSub, Issuer: g.issuer.Issuer, ID: user}
	if err := g.revoke(ctx, logout.Request{Revocation: rescind.Revocation{Key: key}, Action: action}); err != nil {
		return err
	}
	// Tokens that have only sub are no error if the user claim came from a preset, which merely guesses that claim.
	// They are an error if the application has named another claim in Config.UserClaim.
	if seen := g.status(); seen.LacksUsers && (g.userClaim != "" || !seen.WithSubject) {
		return g.errNoUser("the tokens seen so far have")
	}
	return nil
}

// errNoUser reports that tokens lack the claim that names the user. which is the subject and verb of that sentence.
func (g *Guard) errNoUser(which string) error {
	claim := cmp.Or(g.issuer.SubjectClaim, "sub")
	return &rescind.InvalidError{Field: "sub", Problem: fmt.Sprintf(
		"is unknown: %s no claim %s; set guard.Config.UserClaim to the claim that names the user", which, claim)}
}

// revoke carries out a logout that the program has asked for, and logs its warnings.
func (g *Guard) revoke(ctx context.Context, req logout.Request) error {
	req.Protocol, req.Endpoint = logout.Session, endpoint
	out, err := g.revoker.Logout.Revoke(ctx, req)
	for _, warning := range out.Warnings {
		g.log.WarnContext(ctx, "a logout may not have the intended effect", "warning", warning)
	}
	if out.HasReceipt && !out.Confirmed { // This matters more than an interrupted wait for the next login.
		return rescind.ErrUnconfirmed
	}
	return err
}
