package sessions_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"rescind/internal/base/problem"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
	"rescind/token/issuer"
	"rescind/token/signing"
)

// newTokenRig returns an API that refreshes, and has clients.
func newTokenRig(t *testing.T) (*apitest.Rig, *issuer.Issuer) {
	t.Helper()
	keys, err := signing.Generate()
	if err != nil {
		t.Fatal(err)
	}
	var i *issuer.Issuer
	r := apitest.New(t, apitest.WithClients(t), func(c *httpapi.Config) {
		if i, err = issuer.New(issuer.Config{
			Issuer: "https://own.example", Keys: keys, Checker: c.Node, Revoker: c.Node, Logger: c.Logger,
		}); err != nil {
			t.Fatal(err)
		}
		c.Sessions = i
	})
	return r, i
}

func logIn(t *testing.T, i *issuer.Issuer, client string) issuer.Pair {
	t.Helper()
	pair, err := i.Login(t.Context(), "alice", issuer.LoginOptions{ClientID: client})
	if err != nil {
		t.Fatal(err)
	}
	return pair
}

func refresh(r *apitest.Rig, authorization, raw string, more ...string) *httptest.ResponseRecorder {
	r.T.Helper()
	return r.FormAs(
		"/oauth2/token",
		authorization,
		append([]string{"grant_type", "refresh_token", "refresh_token", raw}, more...)...)
}

// tokens are those of an answer.
type tokens struct {
	Access  string `json:"access_token"`
	Type    string `json:"token_type"`
	Expires int    `json:"expires_in"`
	Refresh string `json:"refresh_token"`
}

// TestTokenEndpointNoticesTheft: a retry gets the same tokens, and a token whose
// successor has been used ends the session for both who have one.
func TestTokenEndpointNoticesTheft(t *testing.T) {
	r, i := newTokenRig(t)
	stolen := logIn(t, i, "mobile").RefreshToken
	answer := refresh(r, "", stolen, "client_id", "mobile")
	apitest.WantStatus(t, answer, http.StatusOK)
	next := apitest.Decode[tokens](t, answer.Body)
	if next.Access == "" || next.Refresh == "" || next.Refresh == stolen || next.Type != "Bearer" || next.Expires <= 0 {
		t.Fatalf("%+v", next)
	}
	again := refresh(r, "", stolen, "client_id", "mobile")
	apitest.WantStatus(t, again, http.StatusOK)
	retried := apitest.Decode[tokens](t, again.Body)
	if retried.Access != next.Access || retried.Refresh != next.Refresh { // expires_in may have counted down.
		t.Error("a retry gets other tokens")
	}
	answer = refresh(r, "", next.Refresh)
	apitest.WantStatus(t, answer, http.StatusOK)
	last := apitest.Decode[tokens](t, answer.Body)
	apitest.WantOAuthError(t, refresh(r, "", stolen), http.StatusBadRequest, "invalid_grant")
	apitest.WantOAuthError(t, refresh(r, "", last.Refresh), http.StatusBadRequest, "invalid_grant")
}

// TestRefreshTokensAreBoundToTheirClient: who is refused leaves the token as good as it was.
func TestRefreshTokensAreBoundToTheirClient(t *testing.T) {
	r, i := newTokenRig(t)
	apps, mobiles := logIn(t, i, "app").RefreshToken, logIn(t, i, "mobile").RefreshToken
	for name, c := range map[string]struct {
		answer *httptest.ResponseRecorder
		status int
		code   string
	}{
		"without the secret":  {refresh(r, "", apps), 401, "invalid_client"},
		"by its name alone":   {refresh(r, "", apps, "client_id", "app"), 401, "invalid_client"},
		"with a wrong secret": {refresh(r, apitest.BasicAuth("app", "wrong"), apps), 401, "invalid_client"},
		"by another client": {refresh(r, apitest.BasicAuth("app", apitest.AppSecret), mobiles), 400,
			"invalid_grant"},
		"by another public client": {refresh(r, "", apps, "client_id", "mobile"), 400, "invalid_grant"},
		"an access token":          {refresh(r, "", logIn(t, i, "mobile").AccessToken), 400, "invalid_grant"},
		"no token":                 {refresh(r, "", "nonsense"), 400, "invalid_grant"},
		"another scope":            {refresh(r, "", mobiles, "scope", "admin"), 400, "invalid_scope"},
		"without one":              {r.FormAs("/oauth2/token", "", "grant_type", "refresh_token"), 400, "invalid_request"},
		"a password": {r.FormAs("/oauth2/token", "", "grant_type", "password", "username", "a"), 400,
			"unsupported_grant_type"},
		"without a word what it is": {r.FormAs("/oauth2/token", "", "refresh_token", mobiles), 400, "invalid_request"},
	} {
		t.Run(name, func(t *testing.T) { apitest.WantOAuthError(t, c.answer, c.status, c.code) })
	}
	r.Node.Err = problem.ErrNotReady
	apitest.WantOAuthError(t, refresh(r, "", mobiles), http.StatusServiceUnavailable, "temporarily_unavailable")
	r.Node.Err = nil
	apitest.WantStatus(t, refresh(r, apitest.BasicAuth("app", apitest.AppSecret), apps), http.StatusOK)
	apitest.WantStatus(t, refresh(r, "", mobiles), http.StatusOK)
	if s := i.Stats(); s.Refreshed != 2 || s.Retried != 0 || s.Reused != 0 {
		t.Errorf("a refusal has used a token: %+v", s)
	}
}

func TestTokenEndpointWithoutAnIssuer(t *testing.T) {
	apitest.WantOAuthError(t, refresh(apitest.New(t), "", "x"), http.StatusNotFound, "invalid_request")
}
