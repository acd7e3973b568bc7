package httpapi_test

import (
	"bufio"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"rescind/internal/base/problem"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
)

// Each of what Reconfigure names changes what the next request meets.
func TestReconfigure(t *testing.T) {
	const second = "another-admin-token-0123456789"
	var base httpapi.Config
	r := apitest.New(t, apitest.WithClients(t), func(c *httpapi.Config) { base = *c })
	change := func(f func(*httpapi.Config)) {
		t.Helper()
		f(&base)
		if err := r.API.Reconfigure(base); err != nil {
			t.Fatal(err)
		}
	}
	revoke := func(raw string) int {
		return r.Do("POST", "/v1/revocations", raw, "application/json", `{"scope":"jti","id":"x"}`).Code
	}
	if got := revoke(apitest.AdminToken); got != http.StatusCreated {
		t.Fatal(got)
	}
	change(func(c *httpapi.Config) { c.Issuer = "" })
	apitest.WantProblem(t, r.Post("/v1/revocations", `{"scope":"jti","id":"x"}`), problem.InvalidField, "iss")
	change(func(c *httpapi.Config) { c.Issuer = apitest.Issuer })
	if got := revoke(apitest.AdminToken); got != http.StatusCreated {
		t.Errorf("%d %v", got, r.Node.Calls())
	}

	change(func(c *httpapi.Config) { c.AdminToken = []byte(second) })
	if revoke(apitest.AdminToken) != 401 || revoke(second) != 201 {
		t.Error("the admin token has not changed")
	}
	change(func(c *httpapi.Config) {
		c.Admins, c.AdminToken = []httpapi.Admin{{Name: "alice", SHA256: apitest.Digest(apitest.AdminToken)}}, nil
	})
	if revoke(apitest.AdminToken) != 201 || revoke(second) != 401 {
		t.Error("the admins have not changed")
	}
	change(func(c *httpapi.Config) { c.Admins, c.AdminScope = nil, "revoke" })
	if revoke(apitest.AdminToken) != 401 || revoke(apitest.AccessToken(t, "scope", "revoke")) != 201 {
		t.Error("the admin scope has not changed")
	}
	change(func(c *httpapi.Config) { c.AdminScope = "" })
	if got := revoke(apitest.AccessToken(t, "scope", "revoke")); got != 401 {
		t.Errorf("without any admin: %d", got)
	}

	logout := func() int { return r.Logout(apitest.Sign(t, "logout+jwt", apitest.LogoutClaims())) }
	if got := logout(); got != http.StatusForbidden {
		t.Errorf("without an audience: %d", got)
	}
	change(func(c *httpapi.Config) { c.Providers = apitest.LogoutsFor(apitest.RelyingParty) })
	if got := logout(); got != http.StatusOK {
		t.Errorf("with its audience: %d", got)
	}

	byEmail := apitest.Event(apitest.SessionRevoked, apitest.Object{"format": "email", "email": "a@b.example"})
	apitest.WantStatus(t, r.Pushed(byEmail), http.StatusForbidden)
	change(func(c *httpapi.Config) { c.Providers = apitest.EventsFor(apitest.EventAudience) })
	apitest.WantStatus(t, r.Pushed(byEmail), http.StatusBadRequest)
	change(func(c *httpapi.Config) { c.EmailIsSubject = true })
	apitest.WantStatus(t, r.Pushed(byEmail), http.StatusAccepted)

	apitest.WantStatus(t, r.FormAs("/oauth2/revoke", apitest.BasicAuth("late", apitest.AppSecret), "token", "x"),
		http.StatusUnauthorized)
	change(func(c *httpapi.Config) {
		c.Clients = append(c.Clients, httpapi.Client{ID: "late", SecretHash: apitest.SecretHash(t, apitest.AppSecret)})
	})
	apitest.WantStatus(t, r.FormAs("/oauth2/revoke", apitest.BasicAuth("late", apitest.AppSecret), "token", "x"),
		http.StatusOK)

	change(func(c *httpapi.Config) { c.Origins = []string{page} })
	ask := apitest.NewRequest(t, "OPTIONS", "/v1/session", "", "")
	ask.Header.Set("Origin", page)
	ask.Header.Set("Access-Control-Request-Method", "DELETE")
	apitest.WantStatus(t, r.Send(ask), http.StatusNoContent)

	change(func(c *httpapi.Config) { c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")} })
	req := apitest.NewRequest(t, "POST", "/oauth2/revoke", "token="+
		apitest.AccessToken(t, "jti", "other", "sub", "bob", "sid", nil, "client_id", nil),
		"application/x-www-form-urlencoded")
	req.Header.Set("X-Forwarded-For", "203.0.113.9")
	apitest.WantStatus(t, r.Send(req), http.StatusOK)
	if !strings.Contains(r.Log.String(), "203.0.113.9") {
		t.Error("the proxy is not trusted")
	}

	change(func(c *httpapi.Config) { c.AdminToken, c.AdminRate = []byte(apitest.AdminToken), 1 })
	codes := fmt.Sprint(revoke(apitest.AdminToken), revoke(apitest.AdminToken), revoke(apitest.AdminToken))
	change(func(c *httpapi.Config) { c.Issuer = apitest.Issuer }) // another change gives nobody a new start
	if codes += fmt.Sprint(revoke(apitest.AdminToken)); codes != "201 201 429429" {
		t.Errorf("with a rate: %s", codes)
	}
	change(func(c *httpapi.Config) { c.AdminRate = 0 })
	if got := revoke(apitest.AdminToken); got != 201 {
		t.Errorf("without a rate: %d", got)
	}

	for name, f := range map[string]func(*httpapi.Config){
		"admins":      func(c *httpapi.Config) { c.Admins = []httpapi.Admin{{Name: "", SHA256: ""}} },
		"clients":     func(c *httpapi.Config) { c.Clients = []httpapi.Client{{}} },
		"admin token": func(c *httpapi.Config) { c.AdminToken = []byte("short") },
	} {
		bad := base
		bad.Issuer, bad.AdminRate = "https://bad.example", 0.001
		f(&bad)
		if err := r.API.Reconfigure(bad); err == nil {
			t.Errorf("bad %s are accepted", name)
		}
	}
	for range 3 {
		if got := revoke(apitest.AdminToken); got != 201 {
			t.Errorf("after what was refused: %d", got)
		}
	}
	if calls := r.Node.Calls(); calls[len(calls)-1].Rev.Issuer != apitest.Issuer {
		t.Error("a part of what was refused is in force")
	}
}

// While two configurations alternate, each request meets one of them and never a
// mixture: who alice is goes with her issuer.
func TestReconfigureIsSeenWhole(t *testing.T) {
	var base httpapi.Config
	r := apitest.New(t, func(c *httpapi.Config) { c.AdminToken = nil; base = *c })
	if err := r.Config.Verifier.SetIssuers(nil); err != nil { // A request may then name any issuer.
		t.Fatal(err)
	}
	alice, bob := base, base
	alice.Admins, alice.Issuer = []httpapi.Admin{{Name: "alice", SHA256: apitest.Digest(apitest.AdminToken)}},
		"https://alice.example"
	bob.Admins, bob.Issuer = []httpapi.Admin{{Name: "bob", SHA256: apitest.Digest(apitest.AdminToken)}},
		"https://bob.example"
	set := func(c httpapi.Config) {
		if err := r.API.Reconfigure(c); err != nil {
			t.Error(err)
		}
	}
	set(alice)
	done, asking := make(chan struct{}), sync.WaitGroup{}
	for worker := range 4 {
		asking.Go(func() {
			for i := range 200 {
				body := fmt.Sprintf(`{"scope":"jti","id":"%d-%d","reason":"%d-%d"}`, worker, i, worker, i)
				apitest.WantStatus(t, r.Post("/v1/revocations", body), http.StatusCreated)
			}
		})
	}
	go func() { asking.Wait(); close(done) }()
	for ended := false; !ended; {
		set(bob)
		set(alice)
		select {
		case <-done:
			ended = true
		default:
		}
	}
	issuers := map[string]string{}
	for _, c := range r.Node.Calls() {
		issuers[c.Rev.ID] = c.Rev.Issuer
	}
	seen := map[string]int{}
	for lines := bufio.NewScanner(strings.NewReader(r.Log.String())); lines.Scan(); {
		var line struct{ Caller, Reason string }
		if err := json.Unmarshal(lines.Bytes(), &line, json.MatchCaseInsensitiveNames(true)); err != nil {
			t.Fatal(err)
		}
		if want := "https://" + line.Caller + ".example"; issuers[line.Reason] != want {
			t.Errorf("%s revoked for %s", line.Caller, issuers[line.Reason])
		}
		seen[line.Caller]++
	}
	if seen["alice"]+seen["bob"] != 800 {
		t.Errorf("the log has %v", seen)
	}
}

// Where operators have a listener of their own, the other one does not know them.
func TestOperatorsAtTheirOwnListenerOnly(t *testing.T) {
	r := apitest.New(t, apitest.WithClients(t), func(c *httpapi.Config) { c.AdminScope = "revoke" })
	public, admin := r.For(t), r.For(t)
	public.Listener, admin.Listener = r.API.PublicHandler(), r.API.AdminHandler()
	const form, object = "application/x-www-form-urlencoded", "application/json"
	scoped := apitest.AccessToken(t, "scope", "revoke", "jti", "operator")
	for _, c := range []struct {
		raw, method, target, contentType, body string
		public, admin                          int
	}{
		{apitest.AdminToken, "GET", "/metrics", "", "", 404, 200},
		{apitest.AdminToken, "GET", "/v1/cluster", "", "", 404, 200},
		{scoped, "GET", "/v1/cluster", "", "", 404, 200},
		{apitest.AdminToken, "GET", "/readyz", "", "", 200, 200},
		{scoped, "GET", "/v1/check", "", "", 200, 404},
		{apitest.AdminToken, "POST", "/oauth2/introspect", form, "token=" + apitest.AccessToken(t), 401, 200},
		{apitest.AdminToken, "POST", apitest.ConsumePath, object,
			`{"token":"` + apitest.AccessToken(t, "jti", "1") + `","mode":"available"}`, 401, 200},
		{scoped, "POST", apitest.ConsumePath, object, `{"token":"` + apitest.AccessToken(t, "jti", "2") +
			`","mode":"available"}`, 403, 200},
	} {
		if got := public.Do(c.method, c.target, c.raw, c.contentType, c.body).Code; got != c.public {
			t.Errorf("%s at the public listener: %d, want %d", c.target, got, c.public)
		}
		if got := admin.Do(c.method, c.target, c.raw, c.contentType, c.body).Code; got != c.admin {
			t.Errorf("%s at the admin listener: %d, want %d", c.target, got, c.admin)
		}
	}
	// Clients and bearers are still served.
	apitest.WantStatus(t, public.FormAs("/oauth2/introspect",
		apitest.BasicAuth("https://rs.example/a b", apitest.GuestSecret),
		"token", apitest.AccessToken(t)), http.StatusOK)
	apitest.WantStatus(t, public.Do("POST", apitest.ConsumePath, apitest.AccessToken(t, "jti", "own"), object,
		`{"mode":"available"}`),
		http.StatusOK)
	// Each index lists what is there.
	for own, r := range map[string]*apitest.Rig{"/v1/check": public, "/v1/revocations": admin} {
		other := map[string]string{"/v1/check": "/v1/revocations", "/v1/revocations": "/v1/check"}[own]
		if page := r.Do("GET", "/", "", "", "").Body.String(); !strings.Contains(page, own+" ") ||
			strings.Contains(page, other+" ") {
			t.Errorf("the index beside %s is\n%s", own, page)
		}
	}
	off := apitest.New(t)
	off.Listener = off.API.PublicHandler()
	apitest.WantOAuthError(t, off.Form("/oauth2/introspect", apitest.AdminToken, "token=x"), http.StatusForbidden,
		"access_denied")
}
