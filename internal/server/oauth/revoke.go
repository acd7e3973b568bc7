package oauth

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/base/userfile"
	"rescind/internal/logout"
	"rescind/internal/protocol/parties"
	"rescind/internal/server/access"
	"rescind/internal/tokens/sessiontoken"
	"rescind/token"
)

// PostRevoke implements token revocation (RFC 7009). A client that has credentials must authenticate, and can
// revoke only its own tokens. For other clients, possession of the token is enough.
//
// A refresh token ends its whole session, including the access tokens of the same grant (section 2.1). So does an
// expired access token. For any other token, only the token itself is revoked. An unknown or forged token, or one
// with nothing left to revoke, also gets 200: the client has nothing more to do, and an attacker learns nothing.
func (e *Endpoints) PostRevoke(w http.ResponseWriter, r *http.Request) error {
	w.Header()["Pragma"] = NoCache
	r, form, client, err := e.Caller(w, r, "token")
	if err != nil {
		return err
	}
	// token_type_hint is ignored: the token says what it is, and a wrong hint
	// must change nothing.
	raw := form.Get("token")
	verified, err := e.Verify(raw)
	if err != nil {
		return unverified(w, raw, err)
	}
	rev, ok := verified.Revocation()
	if !ok {
		w.WriteHeader(http.StatusOK)
		return nil
	}
	if err := e.Access.MayRevoke(client, form.Get("client_id"), verified.Token.ClientID); err != nil {
		return err
	}
	step := verified.ByHolder(rev)
	if !e.Logout.Singles.Admits(&verified.Token, step.Revocation, time.Now()) {
		problem.TooMany.Write(w, fmt.Sprintf("the token was not revoked: %d unexpired tokens of its session have been "+
			"revoked one by one; revoke the refresh token or log out to end the whole session",
			logout.MaxTokensPerSession))
		return nil
	}
	what := logout.Target{Revocation: step.Revocation, Before: step.Before, TokenLasts: step.TokenLasts}
	from := e.SenderOf(r, logout.RFC7009)
	from.ByToken = true
	return e.Serve(w, r, what, from, logout.Wait{})
}

// Caller parses the request's form, which must contain the field that the parameter needed names, and authenticates the
// client. It returns the request marked with the client's name, the form, and the client, which is nil if the request
// names none. The anonymous rate limit applies to callers without credentials.
func (e *Endpoints) Caller(
	w http.ResponseWriter,
	r *http.Request,
	needed string,
) (named *http.Request, form url.Values, client *parties.Client, err error) {
	err = e.Access.EarlyClient(r)
	if err == nil {
		form, err = Form(w, r, needed)
	}
	if err == nil {
		client, err = e.Access.Client(r, form)
	}
	if err != nil {
		return r, nil, nil, err
	}
	if client != nil {
		r = access.WithCaller(r, client.ID)
	}
	if client == nil || client.Public() {
		err = e.Access.Anonymous(r)
	}
	return r, form, client, err
}

// NoCache is the value of the Pragma header that forbids HTTP/1.0 caching, as RFC 6749 requires of token endpoints.
var NoCache = []string{"no-cache"}

// unverified answers a token that can't be revoked. A 200 promises that the token is never
// accepted, so a genuine token that may pass later or at another node gets an error: 503 if
// waiting helps, and else 400. A genuine token of another type gets 400 too (section 2.2.1).
// So does a JWT that was copied badly, because the intact token may still be accepted.
func unverified(w http.ResponseWriter, raw string, err error) error {
	switch {
	case problem.OfNode(err):
		return rescind.ErrNotReady
	case tooEarly(err):
		return errNotValidYet
	case errors.Is(err, token.ErrLifetime):
		return errOutlivesRevocation
	case errors.Is(err, token.ErrTooLarge): // It may be genuine, and other services may accept it.
		return &problem.Error{Kind: problem.Malformed, Detail: "the token was not revoked: " + problem.Explanation(err)}
	case errors.Is(err, token.ErrType): // genuine, but an ID token, say
		return err
	case sessiontoken.IsRefreshToken(userfile.Token(raw)):
		return sessiontoken.ErrNoFinder
	}
	if damage := userfile.Damage(userfile.Token(raw)); damage != nil && !errors.Is(err, token.ErrUnknownIssuer) {
		return &problem.Error{Kind: problem.Malformed, Detail: "the token was not revoked: " + damage.Error()}
	}
	w.WriteHeader(http.StatusOK)
	return nil
}

var errNotValidYet = &problem.Error{
	Kind:   problem.CannotKnow,
	Detail: "the token was not revoked: its nbf or iat is in the future; retry once the token is valid",
}

var errOutlivesRevocation = &problem.Error{
	Kind: problem.Malformed,
	Detail: "the token was not revoked: its exp is further ahead than tokens.max-lifetime, so it would outlive its " +
		"revocation; raise that setting or issue shorter-lived tokens",
}

// tooEarly reports whether a token is genuine and will be acceptable later.
func tooEarly(err error) bool {
	return errors.Is(err, token.ErrNotYetValid) || errors.Is(err, token.ErrIssuedInFuture)
}
