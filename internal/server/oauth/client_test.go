package oauth_test

import (
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/golang-jwt/jwt/v5"

	"rescind/internal/base/problem"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/oauth"
	"rescind/internal/testing/apitest"
	"rescind/token/signing"
)

func TestOAuthRevokeAuthenticatesClients(t *testing.T) {
	r := apitest.New(t, apitest.WithClients(t))
	mine, mobiles, nobodys := apitest.AccessToken(t), apitest.AccessToken(t, "client_id", "mobile"),
		apitest.AccessToken(t, "client_id", nil)
	for name, c := range map[string]struct {
		authorization string
		form          []string
		status        int
		code          string
	}{
		"basic": {apitest.BasicAuth("app", apitest.AppSecret), []string{"token", mine}, 200, ""},
		"basic, and the id in the form": {apitest.BasicAuth("app", apitest.AppSecret),
			[]string{"token", mine, "client_id", "app"}, 200, ""},
		"form": {"", []string{
			"token", mine, "client_id", "app", "client_secret", apitest.AppSecret,
		}, 200, ""},
		"a wrong hint": {apitest.BasicAuth("app", apitest.AppSecret),
			[]string{"token", mine, "token_type_hint", "refresh_token"}, 200, ""},
		"a public client":                 {"", []string{"token", mobiles, "client_id", "mobile"}, 200, ""},
		"a public client, empty password": {apitest.BasicAuth("mobile", ""), []string{"token", mobiles}, 200, ""},
		"possession of a public client's": {"", []string{"token", mobiles}, 200, ""},
		"possession of nobody's":          {"", []string{"token", nobodys}, 200, ""},
		"an unknown token": {apitest.BasicAuth("app", apitest.AppSecret), []string{"token", "opaque"}, 200,
			""},

		"no authentication": {"", []string{"token", mine}, 401, "invalid_client"},
		"the id alone":      {"", []string{"token", mine, "client_id", "app"}, 401, "invalid_client"},
		"a wrong secret":    {apitest.BasicAuth("app", "x"), []string{"token", mine}, 401, "invalid_client"},
		"a wrong secret in the form": {"", []string{"token", mine, "client_id", "app", "client_secret", "x"}, 401,
			"invalid_client"},
		"an empty secret": {apitest.BasicAuth("app", ""), []string{"token", mine}, 401, "invalid_client"},
		"an unknown client": {apitest.BasicAuth("nobody", apitest.AppSecret), []string{"token", mine}, 401,
			"invalid_client"},
		"a secret for a public one": {apitest.BasicAuth("mobile", "x"), []string{"token", mobiles}, 401, "invalid_client"},
		"an unknown client, wrong": {apitest.BasicAuth("nobody", "x"), []string{"token", "opaque"}, 401,
			"invalid_client"},
		"an unknown client's word":   {"", []string{"token", mine, "client_id", "nobody"}, 401, "invalid_client"},
		"a client that claims to be": {"", []string{"token", mine, "client_id", "mobile"}, 400, "invalid_grant"},
		"another client's token": {apitest.BasicAuth("app", apitest.AppSecret), []string{"token", mobiles}, 400,
			"invalid_grant"},
		"two ways": {apitest.BasicAuth("app", apitest.AppSecret),
			[]string{"token", mine, "client_id", "app", "client_secret", apitest.AppSecret}, 400, "invalid_request"},
		"two names": {apitest.BasicAuth("app", apitest.AppSecret), []string{"token", mine, "client_id", "mobile"}, 400,
			"invalid_request"},
		"credentials that are not code": {"Basic " + base64.StdEncoding.EncodeToString([]byte("app:%zz")),
			[]string{"token", mine}, 401, "invalid_client"},
	} {
		t.Run(name, func(t *testing.T) {
			r := r.For(t)
			rec := r.FormAs("/oauth2/revoke", c.authorization, c.form...)
			if c.code != "" {
				apitest.WantOAuthError(t, rec, c.status, c.code)
			} else {
				apitest.WantStatus(t, rec, c.status)
			}
			if revoked := len(r.Node.Calls()) == 1; revoked != (c.status == 200 && c.form[1] != "opaque") {
				t.Errorf("%d revocations", len(r.Node.Calls()))
			}
			for _, secret := range []string{apitest.AppSecret, c.form[1]} {
				if strings.Contains(r.Log.String(), secret) {
					t.Error("the log tells a secret")
				}
			}
		})
	}
}

// "app" may not pass for "mobile" by leaving its secret out.
func TestOAuthRevokeOfAConfidentialClientsTokenByAnotherName(t *testing.T) {
	r := apitest.New(t, apitest.WithClients(t))
	apitest.WantOAuthError(t, r.FormAs("/oauth2/revoke", "", "token", apitest.AccessToken(t), "client_id", "mobile"),
		http.StatusBadRequest, "invalid_grant")
}

func TestOAuthRevokeTellsTypesThatItDoesNotSupport(t *testing.T) {
	r := apitest.New(t)
	for _, raw := range []string{apitest.Sign(t, "logout+jwt", apitest.Claims()),
		apitest.Sign(t, "JWT", apitest.Claims("nonce", "n", "typ", "ID"))} {
		apitest.WantOAuthError(t, r.Form("/oauth2/revoke", "", "token="+raw), http.StatusBadRequest,
			"unsupported_token_type")
	}
	if len(r.Node.Calls()) != 0 {
		t.Error("something was revoked")
	}
}

func TestIntrospectByClients(t *testing.T) {
	r := apitest.New(t, apitest.WithClients(t))
	const server = "https://rs.example/a b"
	for name, c := range map[string]struct {
		authorization string
		form          []string
		status        int
		code          string
	}{
		"basic":           {apitest.BasicAuth(server, apitest.GuestSecret), nil, 200, ""},
		"again":           {apitest.BasicAuth(server, apitest.GuestSecret), nil, 200, ""},
		"form":            {"", []string{"client_id", server, "client_secret", apitest.GuestSecret}, 200, ""},
		"the operator":    {"Bearer " + apitest.AdminToken, nil, 200, ""},
		"without right":   {apitest.BasicAuth("app", apitest.AppSecret), nil, 403, "access_denied"},
		"a public client": {"", []string{"client_id", "mobile"}, 403, "access_denied"},
		"a wrong secret":  {apitest.BasicAuth(server, apitest.AppSecret), nil, 401, "invalid_client"},
		"nobody":          {"", nil, 401, "invalid_client"},
		"a token":         {"Bearer " + apitest.AccessToken(t), nil, 401, "invalid_client"},
	} {
		t.Run(name, func(t *testing.T) {
			rec := r.For(t).FormAs("/oauth2/introspect", c.authorization, append(c.form, "token", apitest.AccessToken(t))...)
			if c.code != "" {
				apitest.WantOAuthError(t, rec, c.status, c.code)
				return
			}
			apitest.WantStatus(t, rec, c.status)
			if !apitest.Decode[oauth.Introspection](t, rec.Body).Active {
				t.Error("inactive")
			}
		})
	}
}

// A resource server that has authenticated learns nothing of tokens for others (RFC 9701, section 5).
func TestIntrospectionIsForTheAudience(t *testing.T) {
	for name, c := range map[string]struct {
		audience []string
		want     bool
	}{
		"said nothing": {nil, true}, "one of its own": {[]string{"other", "api"}, true},
		"for another": {[]string{"other"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := apitest.New(t, func(cfg *httpapi.Config) {
				cfg.Clients = []httpapi.Client{{ID: "rs", SecretHash: apitest.SecretHash(t, apitest.GuestSecret),
					Introspect: true, Audience: c.audience}}
			})
			rec := r.FormAs("/oauth2/introspect", apitest.BasicAuth("rs", apitest.GuestSecret), "token",
				apitest.AccessToken(t))
			apitest.WantStatus(t, rec, http.StatusOK)
			if body := rec.Body.String(); c.want != strings.Contains(body, `"active":true`) ||
				!c.want && strings.TrimSpace(body) != `{"active":false}` {
				t.Error(body)
			}
			if got := r.FormAs("/oauth2/introspect", "Bearer "+apitest.AdminToken,
				"token", apitest.AccessToken(t)).Body.String(); !strings.Contains(got, `"active":true`) {
				t.Errorf("to the operator: %s", got)
			}
		})
	}
}

// A secret that was right is remembered, but no other.
func TestClientSecretsAreRemembered(t *testing.T) {
	r := apitest.New(t, apitest.WithClients(t))
	for range 2 {
		apitest.WantStatus(t, r.FormAs("/oauth2/revoke", apitest.BasicAuth("app", apitest.AppSecret), "token", "x"),
			http.StatusOK)
		apitest.WantOAuthError(t, r.FormAs("/oauth2/revoke", apitest.BasicAuth("app", apitest.AppSecret+"x"), "token", "x"),
			http.StatusUnauthorized, "invalid_client")
	}
}

// Guessing is bounded for each network, at both endpoints together, and keeps nobody
// out whose secret was right before; a change of the clients forgets neither.
func TestGuessingSecretsIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := apitest.New(t, apitest.WithClients(t))
		const (
			server   = "https://rs.example/a b"
			tryBurst = 20
		)
		introspect := func(id, secret, from string) int {
			req := apitest.NewRequest(t, "POST", "/oauth2/introspect", "token=x", "application/x-www-form-urlencoded")
			req.Header.Set("Authorization", apitest.BasicAuth(id, secret))
			req.RemoteAddr = from
			return r.Send(req).Code
		}
		const here, there = "192.0.2.7:1", "192.0.2.8:1"
		if got := introspect(server, apitest.GuestSecret, here); got != http.StatusOK {
			t.Fatal(got)
		}
		refused := 0
		for refused < tryBurst+10 {
			switch got := introspect(server, "guess", here); got {
			case http.StatusUnauthorized:
				if refused++; refused > tryBurst+5 {
					t.Fatal("guessing is not bounded")
				}
				continue
			case http.StatusTooManyRequests:
			default:
				t.Fatalf("a guess is answered by %d", got)
			}
			break
		}
		for _, c := range []struct { // in this order: the third is remembered from then on
			name, id, secret, from string
			want                   int
		}{
			{"remembered", server, apitest.GuestSecret, here, 200},
			{"not remembered", "app", apitest.AppSecret, here, 429},
			{"from elsewhere", "app", apitest.AppSecret, there, 403}, // may not introspect
			{"nobody", "nobody", "guess", here, 429},
			{"nobody elsewhere", "nobody", "guess", there, 401},
		} {
			if got := introspect(c.id, c.secret, c.from); got != c.want {
				t.Errorf("%s: %d, want %d", c.name, got, c.want)
			}
		}
		r.Config.Clients = append(r.Config.Clients, httpapi.Client{ID: "more"})
		if err := r.API.Reconfigure(r.Config); err != nil {
			t.Fatal(err)
		}
		if got := introspect(server, apitest.GuestSecret, here); got != http.StatusOK {
			t.Errorf("after a change of others: %d", got)
		}
		if got := introspect(server, "guess", here); got != http.StatusTooManyRequests {
			t.Errorf("a guess after a change: %d", got)
		}
		r.Config.Clients = []httpapi.Client{{ID: server, SecretHash: apitest.SecretHash(t, "another"), Introspect: true}}
		if err := r.API.Reconfigure(r.Config); err != nil {
			t.Fatal(err)
		}
		if got := introspect(server, apitest.GuestSecret, there); got != http.StatusUnauthorized {
			t.Errorf("the old secret after a change of it: %d", got)
		}
	})
}

func TestClientsThatCannotBe(t *testing.T) {
	for name, list := range map[string][]httpapi.Client{
		"no name":              {{}},
		"twice":                {{ID: "a"}, {ID: "a"}},
		"introspects publicly": {{ID: "a", Introspect: true}},
		"not hashed":           {{ID: "a", SecretHash: "secret"}},
	} {
		_, err := httpapi.New(httpapi.Config{Node: apitest.NewFakeNode(),
			Verifier: apitest.NewVerifier(t, apitest.NewFakeNode()), Clients: list})
		if err == nil {
			t.Errorf("%s: accepted", name)
		} else if strings.Contains(err.Error(), `"secret"`) {
			t.Errorf("%s: the error repeats a secret: %v", name, err)
		}
	}
}

func TestSignedIntrospection(t *testing.T) {
	keys, err := signing.Generate()
	if err != nil {
		t.Fatal(err)
	}
	public, err := keys.JWKS()
	if err != nil {
		t.Fatal(err)
	}
	r := apitest.New(t, func(c *httpapi.Config) { c.Signer, c.Name = keys, "https://rescind.example" })
	ask := func(raw, accept string) *httptest.ResponseRecorder {
		req := httptest.NewRequest("POST", "/oauth2/introspect", strings.NewReader("token="+raw))
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		req.Header.Set("Authorization", "Bearer "+apitest.AdminToken)
		req.Header["Accept"] = []string{accept}
		return r.Send(req)
	}
	for raw, active := range map[string]bool{apitest.AccessToken(t): true, "x": false} {
		rec := ask(raw, "application/json;q=0.1, application/token-introspection+jwt")
		apitest.WantStatus(t, rec, http.StatusOK)
		if got := rec.Header().Get("Content-Type"); got != "application/token-introspection+jwt" {
			t.Fatalf("Content-Type %q", got)
		}
		// Read with another library's rules, and by its key as it is published.
		parsed, err := jwt.NewParser(jwt.WithValidMethods([]string{"ES256"}), jwt.WithAudience("admin"),
			jwt.WithIssuer("https://rescind.example")).Parse(rec.Body.String(), apitest.KeyFunc(t, public))
		if err != nil {
			t.Fatal(err)
		}
		claims := parsed.Claims.(jwt.MapClaims)
		answer := claims["token_introspection"].(map[string]any)
		if parsed.Header["typ"] != "token-introspection+jwt" || answer["active"] != active ||
			(len(answer) > 1) != active || claims["sub"] != nil || claims["exp"] != nil {
			t.Errorf("%v %v", parsed.Header, claims)
		}
		// Nobody may take the answer for a token.
		apitest.WantStatus(t, r.Do("GET", "/v1/check", rec.Body.String(), "", ""), http.StatusUnauthorized)
	}
	if rec := ask("x",
		"application/token-introspection+jwt;q=0, */*"); rec.Header().Get("Content-Type") != "application/json" {
		t.Error("signed though it is not wanted")
	}
	unsigned := apitest.New(t)
	r = unsigned
	apitest.WantStatus(t, ask("x", "application/token-introspection+jwt, application/json;q=0.5"), http.StatusOK)
	apitest.WantProblem(t, ask("x", "application/token-introspection+jwt"), problem.Accept, "")
}

// TestIntrospectionTellsTheOtherClaims: a resource server learns what the token says, or the part that is its
// business, and a claim can't pass for a word of the answer.
func TestIntrospectionTellsTheOtherClaims(t *testing.T) {
	r := apitest.New(t, func(cfg *httpapi.Config) {
		some := httpapi.Client{ID: "some", SecretHash: apitest.SecretHash(t, apitest.GuestSecret), Introspect: true,
			Claims: []string{"roles"}}
		all := httpapi.Client{ID: "all", SecretHash: apitest.SecretHash(t, apitest.GuestSecret), Introspect: true}
		cfg.Clients = []httpapi.Client{some, all}
	})
	raw := apitest.AccessToken(t, "scp", []string{"read", "write"}, "roles", []string{"admin"}, "acr", "2", "active",
		false,
		"token_type", "X")
	for client, want := range map[string]string{
		"all": `"acr":"2"`, "some": `"roles":["admin"]`,
	} {
		body := r.FormAs("/oauth2/introspect", apitest.BasicAuth(client, apitest.GuestSecret), "token", raw).Body.String()
		for _, want := range []string{want, `"active":true`, `"scope":"read write"`, `"token_type":"Bearer"`} {
			if strings.Count(body, want) != 1 {
				t.Errorf("%s is told %s, without %s", client, body, want)
			}
		}
		if client == "some" && strings.Contains(body, "acr") {
			t.Errorf("it is told more than its claims: %s", body)
		}
	}
}
