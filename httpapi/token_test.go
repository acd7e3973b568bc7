package httpapi

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"rescind/internal/problem"
	"rescind/token/issuer"
	"rescind/token/signing"
)

// newTokenRig returns an API that refreshes, with the clients of withClients.
func newTokenRig(t *testing.T) (*rig, *issuer.Issuer) {
	t.Helper()
	keys, err := signing.Generate()
	if err != nil {
		t.Fatal(err)
	}
	var i *issuer.Issuer
	r := newRig(t, withClients(t), func(c *Config) {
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

func (r *rig) refresh(authorization, raw string, more ...string) *httptest.ResponseRecorder {
	r.t.Helper()
	return r.formAs(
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
	answer := r.refresh("", stolen, "client_id", "mobile")
	wantStatus(t, answer, http.StatusOK)
	next := decode[tokens](t, answer.Body)
	if next.Access == "" || next.Refresh == "" || next.Refresh == stolen || next.Type != "Bearer" || next.Expires <= 0 {
		t.Fatalf("%+v", next)
	}
	again := r.refresh("", stolen, "client_id", "mobile")
	if wantStatus(t, again, http.StatusOK); decode[tokens](t, again.Body) != next {
		t.Error("a retry gets other tokens")
	}
	answer = r.refresh("", next.Refresh)
	wantStatus(t, answer, http.StatusOK)
	last := decode[tokens](t, answer.Body)
	wantOAuthError(t, r.refresh("", stolen), http.StatusBadRequest, "invalid_grant")
	wantOAuthError(t, r.refresh("", last.Refresh), http.StatusBadRequest, "invalid_grant")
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
		"without the secret":       {r.refresh("", apps), 401, "invalid_client"},
		"by its name alone":        {r.refresh("", apps, "client_id", "app"), 401, "invalid_client"},
		"with a wrong secret":      {r.refresh(basic("app", "wrong"), apps), 401, "invalid_client"},
		"by another client":        {r.refresh(basic("app", appSecret), mobiles), 400, "invalid_grant"},
		"by another public client": {r.refresh("", apps, "client_id", "mobile"), 400, "invalid_grant"},
		"an access token":          {r.refresh("", logIn(t, i, "mobile").AccessToken), 400, "invalid_grant"},
		"no token":                 {r.refresh("", "nonsense"), 400, "invalid_grant"},
		"another scope":            {r.refresh("", mobiles, "scope", "admin"), 400, "invalid_scope"},
		"without one":              {r.formAs("/oauth2/token", "", "grant_type", "refresh_token"), 400, "invalid_request"},
		"a password": {r.formAs("/oauth2/token", "", "grant_type", "password", "username", "a"), 400,
			"unsupported_grant_type"},
		"without a word what it is": {r.formAs("/oauth2/token", "", "refresh_token", mobiles), 400, "invalid_request"},
	} {
		t.Run(name, func(t *testing.T) { wantOAuthError(t, c.answer, c.status, c.code) })
	}
	r.node.err = problem.ErrNotReady
	wantOAuthError(t, r.refresh("", mobiles), http.StatusServiceUnavailable, "temporarily_unavailable")
	r.node.err = nil
	wantStatus(t, r.refresh(basic("app", appSecret), apps), http.StatusOK)
	wantStatus(t, r.refresh("", mobiles), http.StatusOK)
	if s := i.Stats(); s.Refreshed != 2 || s.Retried != 0 || s.Reused != 0 {
		t.Errorf("a refusal has used a token: %+v", s)
	}
}

func TestTokenEndpointWithoutAnIssuer(t *testing.T) {
	wantOAuthError(t, newRig(t).refresh("", "x"), http.StatusNotFound, "invalid_request")
}
