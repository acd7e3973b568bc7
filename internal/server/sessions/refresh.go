package sessions

import (
	"context"
	"net/http"
	"net/url"

	"rescind/internal/base/problem"
	"rescind/internal/protocol/parties"
	"rescind/internal/server/oauth"
	"rescind/internal/server/wire"
	"rescind/token"
	"rescind/token/issuer"
)

// PostToken is the OAuth token endpoint. It supports only the refresh_token grant, because the application's
// backend authenticates users.
//
// A client that has credentials must authenticate. For other clients, possession of the refresh token is enough.
// The anonymous rate limit applies to them, because each refresh is a write on every node.
func (e *Endpoints) PostToken(w http.ResponseWriter, r *http.Request) error {
	w.Header()["Pragma"] = oauth.NoCache
	if e.Issuer == nil {
		return oauth.ErrIssuesNone
	}
	r, form, client, err := e.OAuth.Caller(w, r, "grant_type")
	if err != nil {
		return err
	}
	options := e.holder(r, form, client)
	if err := e.newClaims(&options, client, form); err != nil {
		return err
	}
	// The client may have repeated this refresh at another node and gone on. A late copy would then count as theft.
	if err := e.Logout.Abandoned(r.Context()); err != nil {
		return err
	}
	pair, err := Grant(r.Context(), e.Issuer, form, options)
	if err != nil {
		return err
	}
	wire.Write(w, http.StatusOK, pair)
	return nil
}

// holder returns a request's evidence of who holds its refresh token.
func (e *Endpoints) holder(r *http.Request, form url.Values, client *parties.Client) issuer.RefreshOptions {
	o := issuer.RefreshOptions{
		MayUse:       func(owner string) error { return e.Access.MayRevoke(client, form.Get("client_id"), owner) },
		Confidential: client != nil && !client.Public(),
	}
	if proofs := r.Header["Dpop"]; proofs != nil {
		o.Request = token.TokenRequest{Proofs: proofs, URLs: e.Access.URLsOf(r.URL.Path)}
	}
	return o
}

// newClaims reads the parameter claims, with which a client that may start sessions updates a user's claims, such as
// roles. The value is a JSON object, as at POST /v1/sessions.
func (e *Endpoints) newClaims(o *issuer.RefreshOptions, client *parties.Client, form url.Values) error {
	if !form.Has("claims") {
		return nil
	}
	if client == nil || !client.Issue {
		return &problem.Error{Kind: problem.MayNot, Detail: "this client may not set claims; set issue: true in " +
			"oauth.clients-file to allow it"}
	}
	claims, err := e.claimsOf([]byte(form.Get("claims")))
	o.Claims = func(context.Context, *token.Verified) (map[string]any, error) { return claims, nil }
	return err
}
