package providers_test

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"
	"golang.org/x/oauth2"

	"rescind/internal/testing/fixtures"
)

const secret = "the-secret-of-the-clients"

func basic(id, secret string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(id+":"+secret))
}

// site is Hydra, and a node that knows no more of it than its URL.
type site struct {
	hydra, admin, node string
	proxy              *url.URL // where oauth2-proxy may listen
	shop               oauth2.Config
}

func newSite(t *testing.T) *site {
	at := unused(4)
	s := &site{hydra: at[0].String(), admin: at[1].String() + "/admin", node: at[2].String(), proxy: at[3]}
	pages := httptest.NewServer(http.HandlerFunc(s.consent))
	t.Cleanup(pages.Close)
	start(t, s.hydra+"/health/ready", "hydra", "serve", "all", "--dev", "--sqa-opt-out", "--config", file(t, `
dsn: memory
log: {level: warn}
secrets: {system: [a-system-secret-of-this-test]}
strategies: {access_token: jwt}
serve: {public: {host: 127.0.0.1, port: %s}, admin: {host: 127.0.0.1, port: %s}}
urls: {self: {issuer: "%s"}, login: "%[4]s/login", consent: "%[4]s/consent", logout: "%[4]s/logout"}
`, at[0].Port(), at[1].Port(), s.hydra, pages.URL))
	s.shop = oauth2.Config{
		ClientID: "shop", ClientSecret: secret, RedirectURL: pages.URL + "/done", Scopes: []string{"openid", "offline"},
		Endpoint: oauth2.Endpoint{AuthURL: s.hydra + "/oauth2/auth", TokenURL: s.hydra + "/oauth2/token"},
	}
	for _, id := range []string{"shop", "other"} {
		if a := call("POST", s.admin+"/clients", "", fmt.Sprintf(`{"client_id":%q,"client_secret":%q,"audience":["api"],
			"grant_types":["authorization_code","refresh_token"],"redirect_uris":[%q,"%s/oauth2/callback"],
			"backchannel_logout_uri":"%s/v1/backchannel-logout"}`,
			id, secret, s.shop.RedirectURL, s.proxy, s.node)); a.status != 201 {
			t.Fatalf("register a client: %v", a)
		}
	}
	keys := t.TempDir()
	must(exec.Command(program, "keys", "generate", "--dir", keys).Output())
	clients := file(t, `[{id: shop, secret-hash: %[1]q, introspect: true}, {id: other, secret-hash: %[1]q}]`,
		must(bcrypt.GenerateFromPassword([]byte(secret), bcrypt.MinCost)))
	serve(t, at[2], `
tokens: {issuers: [{issuer: %q, algorithms: [RS256], audience: api, logout-audience: shop, session-claim: ext.sid}]}
oauth: {clients-file: %q}
issuer: {url: %q, keys-file: %s/issuer.jwks}
`, s.hydra, clients, s.node, keys)
	return s
}

// consent stands for the pages that Hydra leaves to its operator. It agrees to everything, and puts
// the session into the access token, as docs/server/oauth.md says, for every user but "plain".
func (s *site) consent(w http.ResponseWriter, r *http.Request) {
	user, _ := r.Cookie("user")
	requests, session := s.admin+"/oauth2/auth/requests"+r.URL.Path, "{}"
	if r.URL.Path == "/consent" && user.Value != "plain" {
		id := call("GET", requests+"?"+r.URL.RawQuery, "", "").text("login_session_id")
		session = `{"access_token":{"sid":"` + id + `"}}`
	}
	body, asked := map[string]string{
		"/login":   `{"remember":true,"subject":"` + user.Value + `"}`,
		"/consent": `{"grant_scope":["openid","offline"],"grant_access_token_audience":["api"],"session":` + session + `}`,
		"/logout":  `{}`,
	}[r.URL.Path]
	if asked {
		a := call("PUT", requests+"/accept?"+r.URL.RawQuery, "", body)
		http.Redirect(w, r, a.text("redirect_to"), http.StatusFound)
	}
}

// browser opens a URL as one user, and follows redirects.
type browser func(url string) *http.Response

func (s *site) browser(user string) browser {
	jar := must(cookiejar.New(nil))
	jar.SetCookies(s.proxy, []*http.Cookie{{Name: "user", Value: user}}) // cookies are for all ports
	return func(url string) *http.Response {
		resp := must((&http.Client{Jar: jar}).Get(url))
		resp.Body.Close()
		return resp
	}
}

// login goes through the authorization code flow, and waits until the node has Hydra's keys.
func (s *site) login(t *testing.T, open browser) *oauth2.Token {
	t.Helper()
	done := open(s.shop.AuthCodeURL("a-long-state")).Request.URL
	tokens, err := s.shop.Exchange(t.Context(), done.Query().Get("code"))
	if err != nil {
		t.Fatalf("%v after %v", err, done)
	}
	fixtures.Eventually(t, "the node can tell", func() bool { return s.check(tokens) != 503 })
	s.want(t, tokens, 200)
	return tokens
}

func (s *site) check(tokens *oauth2.Token) int {
	return call("GET", s.node+"/v1/check", "Bearer "+tokens.AccessToken, "").status
}

func (s *site) want(t *testing.T, tokens *oauth2.Token, status int) {
	t.Helper()
	if got := s.check(tokens); got != status {
		t.Fatalf("the check answers %d, want %d", got, status)
	}
}

func TestHydra(t *testing.T) {
	s := newSite(t)
	t.Run("a logout that can end nothing", s.testEmptyLogout)
	t.Run("logout", s.testLogout)
	t.Run("introspection and revocation", s.testRevocation)
	t.Run("errors of the token endpoint", s.testErrors)
	t.Run("oauth2-proxy", s.testProxy)
	t.Run("key rotation", s.testRotation)
}

// testEmptyLogout: Hydra's logout token names a session and no subject, and by default its access
// tokens name no session. The node says what to do.
func (s *site) testEmptyLogout(t *testing.T) {
	plain := s.browser("plain")
	s.login(t, plain)
	plain(s.hydra + "/oauth2/sessions/logout")
	fixtures.Eventually(t, "there is a finding", func() bool {
		return strings.Contains(call("GET", s.node+"/v1/cluster", "Bearer "+adminToken, "").text("problems"), "session-claim")
	})
}

// testLogout ends one of two sessions of a user, by a logout token without exp.
func (s *site) testLogout(t *testing.T) {
	ada := s.browser("ada")
	first, laptop := s.login(t, ada), s.login(t, s.browser("ada"))
	next := must(s.shop.TokenSource(t.Context(), &oauth2.Token{RefreshToken: first.RefreshToken}).Token())
	s.want(t, next, 200)
	ada(s.hydra + "/oauth2/sessions/logout?id_token_hint=" + first.Extra("id_token").(string))
	fixtures.Eventually(t, "the logout ends the token", func() bool { return s.check(next) == 401 })
	s.want(t, first, 401)
	s.want(t, laptop, 200)
	s.want(t, &oauth2.Token{AccessToken: laptop.Extra("id_token").(string)}, 401)
}

func (s *site) testRevocation(t *testing.T) {
	tokens := s.login(t, s.browser("carol"))
	form := "token=" + tokens.AccessToken
	ours := call("POST", s.node+"/oauth2/introspect", basic("shop", secret), form)
	theirs := call("POST", s.admin+"/oauth2/introspect", "", form)
	for _, name := range []string{"active", "iss", "sub", "aud", "client_id", "scope", "token_type"} {
		if ours.text(name) != theirs.text(name) {
			t.Errorf("%s is %s, and %s at Hydra", name, ours.text(name), theirs.text(name))
		}
	}
	must(exec.Command("hydra", "revoke", "token", "--endpoint", s.node,
		"--client-id", "shop", "--client-secret", secret, tokens.AccessToken).Output())
	s.want(t, tokens, 401)
}

// testErrors makes the same mistakes at Hydra's token endpoint and at ours.
func (s *site) testErrors(t *testing.T) {
	const grant = "grant_type=refresh_token&refresh_token="
	shop, theirs := basic("shop", secret), s.login(t, s.browser("dave"))
	ours := call("POST", s.node+"/v1/sessions", "Bearer "+adminToken, `{"sub":"dave","client_id":"shop"}`)
	for name, c := range map[string]struct{ authorization, form string }{
		"a wrong secret":         {basic("shop", "wrong"), grant + "REFRESH"},
		"an unknown client":      {basic("nobody", secret), grant + "REFRESH"},
		"no secret":              {"", grant + "REFRESH&client_id=shop"},
		"another client's token": {basic("other", secret), grant + "REFRESH"},
		"an unknown token":       {shop, grant + "abc.def"},
		"an access token":        {shop, grant + "ACCESS"},
		"no grant type":          {shop, "refresh_token=REFRESH"},
		"no body":                {shop, ""},
	} {
		ask := func(server, refresh, access string) string {
			form := strings.NewReplacer("REFRESH", refresh, "ACCESS", access).Replace(c.form)
			a := call("POST", server+"/oauth2/token", c.authorization, form)
			return fmt.Sprint(a.status, " ", a.text("error"))
		}
		got := ask(s.node, ours.text("refresh_token"), ours.text("access_token"))
		if want := ask(s.hydra, theirs.RefreshToken, theirs.AccessToken); got != want {
			t.Errorf("%s: %s, and %s at Hydra", name, got, want)
		}
	}
}

// testProxy: the cookie of oauth2-proxy outlives the logout at Hydra, and opens nothing any more.
func (s *site) testProxy(t *testing.T) {
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(s.check(&oauth2.Token{AccessToken: r.Header.Get("X-Forwarded-Access-Token")}))
	}))
	defer backend.Close()
	front := s.proxy.String()
	start(t, front+"/ping", "oauth2-proxy", "--provider=oidc", "--oidc-issuer-url="+s.hydra, "--scope=openid offline",
		"--client-id=shop", "--client-secret="+secret, "--redirect-url="+front+"/oauth2/callback",
		"--http-address="+s.proxy.Host, "--upstream="+backend.URL, "--pass-access-token", "--skip-provider-button",
		"--oidc-email-claim=sub", "--email-domain=*", "--cookie-secure=false", "--cookie-secret="+strings.Repeat("k", 32))
	erin := s.browser("erin")
	if resp := erin(front); resp.StatusCode != 200 || resp.Request.URL.Host != s.proxy.Host {
		t.Fatalf("the login ends with %s at %s", resp.Status, resp.Request.URL)
	}
	erin(s.hydra + "/oauth2/sessions/logout")
	fixtures.Eventually(t, "the backend refuses", func() bool { return erin(front).StatusCode == 401 })
}

// testRotation: neither the tokens of the old key nor those of the new one are ever answered by 401.
func (s *site) testRotation(t *testing.T) {
	old := s.login(t, s.browser("frank"))
	call("POST", s.admin+"/keys/hydra.jwt.access-token", "", `{"alg":"RS256","use":"sig","kid":"next"}`)
	header, _, _ := strings.Cut(s.login(t, s.browser("grace")).AccessToken, ".")
	if !bytes.Contains(must(base64.RawURLEncoding.DecodeString(header)), []byte(`"next"`)) {
		t.Fatal("Hydra signs with the old key")
	}
	s.want(t, old, 200)
}
