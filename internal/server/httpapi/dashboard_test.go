package httpapi_test

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/internal/base/problem"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
)

func TestDashboardNeedsASession(t *testing.T) {
	r := apitest.New(t)
	for _, path := range []string{"/dashboard/revoke", "/dashboard/check"} {
		rec := r.Page("GET", path, "", nil)
		if apitest.WantStatus(t, rec, http.StatusSeeOther); rec.Header().Get("Location") != "/?next="+path {
			t.Errorf("%s leads to %q", path, rec.Header().Get("Location"))
		}
		apitest.WantStatus(t, r.Page("POST", path, "rescind-8080=invented", url.Values{"token": {apitest.AccessToken(t)}}),
			http.StatusForbidden)
	}
	apitest.WantStatus(t, r.Page("GET", "/dashboard/live", "", nil), http.StatusForbidden)
	if body := r.Page("GET", "/", "", nil).Body.String(); strings.Contains(body, "live-members") ||
		!strings.Contains(body, "Admin token") {
		t.Errorf("a stranger sees %s", body)
	}
	if body := r.Page("GET", "/", r.SignIn(apitest.AdminToken), nil).Body.String(); !strings.Contains(body,
		"live-members") {
		t.Errorf("an operator sees %s", body)
	}
	if len(r.Node.Calls()) > 0 {
		t.Error("a stranger has revoked something")
	}
}

// TestTheCookieOpensNothingElse: a foreign page can make a browser send it, so
// the API must not take it.
func TestTheCookieOpensNothingElse(t *testing.T) {
	r := apitest.New(t)
	cookie := r.SignIn(apitest.AdminToken)
	for _, rt := range r.API.Routes() {
		if !rt.IsAdminOnly() || rt.Path() == httpapi.DashboardPath {
			continue
		}
		req := apitest.NewRequest(t, methodOf(rt), rt.Path(), `{"scope":"sub","id":"bob"}`, "application/json")
		req.Header.Set("Cookie", cookie)
		apitest.WantProblem(t, r.Send(req), problem.Admin, "")
	}
}

// TestSignIn looks at the cookie, and at who is let in how.
func TestSignIn(t *testing.T) {
	overTLS := func(r *http.Request) { r.TLS, r.Host = &tls.ConnectionState{}, "node.example:8443" }
	for name, c := range map[string]struct {
		secret string
		change func(*http.Request)
		status int
		cookie []string
	}{
		"at this machine": {apitest.AdminToken, func(*http.Request) {}, 303,
			[]string{"rescind-8080=", "; Path=/", "; HttpOnly", "; SameSite=Strict"}},
		"blanks around": {" " + apitest.AdminToken + "\n", func(*http.Request) {}, 303, []string{"rescind-8080="}},
		"IPv6": {apitest.AdminToken, func(r *http.Request) { r.Host = "[::1]:8080" }, 303,
			[]string{"rescind-8080="}},
		"over TLS": {apitest.AdminToken, overTLS, 303,
			[]string{"__Host-rescind-8443=", "; Path=/", "; HttpOnly", "; Secure", "; SameSite=Strict"}},
		"behind a TLS proxy": {
			apitest.AdminToken, func(r *http.Request) { r.Host = "x.example"; r.Header.Set("Origin", "https://x.example") },
			303, []string{"__Host-rescind=", "; Secure"},
		},
		"in the clear":  {apitest.AdminToken, func(r *http.Request) { r.Host = "10.0.0.1:8080" }, 403, nil},
		"another token": {apitest.AdminToken + "x", func(*http.Request) {}, 403, nil},
		"no token":      {"", func(*http.Request) {}, 403, nil},
		"from a foreign page": {apitest.AdminToken, func(r *http.Request) { r.Header.Set("Sec-Fetch-Site", "cross-site") },
			403, nil},
		"from a foreign page 2": {apitest.AdminToken, func(r *http.Request) {
			r.Header.Del("Sec-Fetch-Site")
			r.Header.Set("Origin", "http://evil.example")
		}, 403, nil},
	} {
		t.Run(name, func(t *testing.T) {
			r := apitest.New(t)
			rec := r.Page("POST", "/dashboard/sign-in", "", url.Values{"token": {c.secret}}, c.change)
			apitest.WantStatus(t, rec, c.status)
			got := rec.Header().Get("Set-Cookie")
			for _, want := range c.cookie {
				if !strings.Contains(got, want) {
					t.Errorf("the cookie is %q; want %s", got, want)
				}
			}
			if c.cookie == nil && got != "" {
				t.Errorf("a cookie: %q", got)
			}
			if name == "at this machine" && strings.Contains(got, "Secure") {
				t.Errorf("a browser would not send %q over http", got)
			}
			if strings.Contains(rec.Body.String()+r.Log.String(), apitest.AdminToken) {
				t.Error("the token is repeated")
			}
		})
	}
}

func TestSignInIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := apitest.New(t)
		limited := 0
		for range 20 {
			if rec := r.Page("POST", "/dashboard/sign-in", "",
				url.Values{"token": {"guess-guess-guess-guess"}}); rec.Code == http.StatusTooManyRequests {
				limited++
			}
		}
		if limited < 14 {
			t.Errorf("of 20 attempts at once, %d were stopped", limited)
		}
		if !strings.Contains(r.Log.String(), "admin request refused") {
			t.Error("guessing does not show in the log")
		}
	})
}

// TestAWithdrawnTokenEndsItsSession.
func TestAWithdrawnTokenEndsItsSession(t *testing.T) {
	r := apitest.New(t)
	const secret = "another-operator-0123456789"
	withGrace := r.Config
	withGrace.Admins = []httpapi.Admin{{Name: "grace", SHA256: apitest.Digest(secret)}}
	if err := r.API.Reconfigure(withGrace); err != nil {
		t.Fatal(err)
	}
	cookie := r.SignIn(secret)
	apitest.WantStatus(t, r.Page("GET", "/dashboard/check", cookie, nil), http.StatusOK)
	if err := r.API.Reconfigure(r.Config); err != nil {
		t.Fatal(err)
	}
	apitest.WantStatus(t, r.Page("GET", "/dashboard/check", cookie, nil), http.StatusSeeOther)
}

func TestSignOut(t *testing.T) {
	r := apitest.New(t)
	cookie := r.SignIn(apitest.AdminToken)
	apitest.WantStatus(t, r.Page("GET", "/dashboard/check", cookie, nil), http.StatusOK)
	apitest.WantStatus(t, r.Page("POST", "/dashboard/sign-out", cookie, url.Values{}), http.StatusSeeOther)
	apitest.WantStatus(t, r.Page("GET", "/dashboard/check", cookie, nil), http.StatusSeeOther)
}

// TestTheFrontPage: a browser sees the dashboard, a program the index; and so
// does everybody where nobody could sign in, or the admin endpoints are
// elsewhere.
func TestTheFrontPage(t *testing.T) {
	r := apitest.New(t)
	ask := func(h http.Handler, path, accept string) *httptest.ResponseRecorder {
		req := httptest.NewRequest("GET", path, nil)
		req.Header.Set("Accept", accept)
		rec := httptest.NewRecorder()
		h.ServeHTTP(rec, req)
		return rec
	}
	const html, text = "text/html; charset=utf-8", "text/plain; charset=utf-8"
	off := apitest.New(t, func(c *httpapi.Config) { c.AdminToken = nil })
	for name, c := range map[string]struct {
		handler      http.Handler
		accept, want string
	}{
		"browser":            {r.API.Handler(), "text/html", html},
		"browser, admin":     {r.API.AdminHandler(), "text/html", html},
		"browser, public":    {r.API.PublicHandler(), "text/html", text},
		"curl":               {r.API.Handler(), "*/*", text},
		"browser, no admins": {off.API.Handler(), "text/html", text},
	} {
		if got := ask(c.handler, "/", c.accept).Header().Get("Content-Type"); got != c.want {
			t.Errorf("%s: %s", name, got)
		}
	}
	apitest.WantProblem(t, ask(r.API.PublicHandler(), "/dashboard/style.css", "*/*"), problem.NotFound, "")
	apitest.WantStatus(t, ask(r.API.AdminHandler(), "/dashboard/style.css", "*/*"), http.StatusOK)
}

// TestRevokeForm: each scope by a token and by name, as the API would.
func TestRevokeForm(t *testing.T) {
	t.Parallel()
	r := apitest.New(t)
	cookie := r.SignIn(apitest.AdminToken)
	raw := apitest.AccessToken(t)
	for name, c := range map[string]struct {
		form   url.Values
		status int
		want   rescind.Key
		says   string
	}{
		"token": {url.Values{"scope": {"jti"}, "token": {raw}}, 200,
			rescind.Key{Scope: rescind.ScopeJTI, Issuer: apitest.Issuer, ID: "token-1"}, "Revoked"},
		"with a header": {url.Values{"scope": {"sid"}, "token": {"Authorization: Bearer " + raw}}, 200,
			rescind.Key{Scope: rescind.ScopeSID, Issuer: apitest.Issuer, ID: "session-1"}, "Revoked"},
		"subject": {url.Values{"scope": {"sub"}, "token": {raw}}, 200,
			rescind.Key{Scope: rescind.ScopeSub, Issuer: apitest.Issuer, ID: "alice"}, "Revoked"},
		"client": {url.Values{"scope": {"client_id"}, "token": {raw}}, 200,
			rescind.Key{Scope: rescind.ScopeClientID, Issuer: apitest.Issuer, ID: "app"}, "Revoked"},
		"issuer": {url.Values{"scope": {"iss"}}, 200,
			rescind.Key{Scope: rescind.ScopeIss, Issuer: apitest.Issuer}, "Revoked"},
		"by name": {url.Values{"scope": {"sub"}, "id": {"bob"}, "iss": {apitest.Issuer}}, 200,
			rescind.Key{Scope: rescind.ScopeSub, Issuer: apitest.Issuer, ID: "bob"}, "Revocation stored"},
		"key that has none": {url.Values{"scope": {"kid"}, "token": {raw}}, 422, rescind.Key{}, "has no kid"},
		"nothing":           {url.Values{"scope": {"sid"}}, 422, rescind.Key{}, "give a token, or an identifier"},
		"both":              {url.Values{"scope": {"sid"}, "token": {raw}, "id": {"x"}}, 422, rescind.Key{}, "not both"},
		"no scope":          {url.Values{"token": {raw}}, 422, rescind.Key{}, "choose what to do"},
		"forged": {url.Values{"scope": {"sub"}, "token": {raw[:len(raw)-4] + "AAAA"}}, 422, rescind.Key{},
			"signature does not match"},
		"a huge form": {url.Values{"scope": {"sid"}, "id": {strings.Repeat("x", 100<<10)}}, 422, rescind.Key{},
			"larger than 80 KiB"},
		"an identifier of 2K": {url.Values{"scope": {"sid"}, "id": {strings.Repeat("x", 2000)}}, 422, rescind.Key{}, "id"},
	} {
		t.Run(name, func(t *testing.T) {
			r := r.For(t)
			rec := r.RevokeByForm(cookie, c.form)
			apitest.WantStatus(t, rec, c.status)
			if body := rec.Body.String(); !strings.Contains(body, c.says) || strings.Contains(body, raw[len(raw)-30:]) {
				t.Errorf("the page does not say %q, or repeats the token: %s", c.says, body)
			}
			calls := r.Node.Calls()
			if c.status != 200 {
				if len(calls) > 0 {
					t.Errorf("it revoked %+v", calls)
				}
				return
			}
			if len(calls) != 1 || calls[0].Rev.Key != c.want {
				t.Errorf("it revoked %+v; want %+v", calls, c.want)
			}
			if log := r.Log.String(); !strings.Contains(log, `"caller":"admin"`) ||
				!strings.Contains(log, `"endpoint":"/dashboard/"`) {
				t.Errorf("the audit trail says %s", log)
			}
		})
	}
}

// TestHostileNames: what others choose is text, wherever it stands.
func TestHostileNames(t *testing.T) {
	const evil = `"><script>alert(1)</script><img src=x onerror=alert(2)>`
	r := apitest.New(t, func(c *httpapi.Config) { c.Version = evil })
	r.Node.State = apitest.FullStatus()
	r.Node.State.Name, r.Node.State.Cluster = evil, evil
	for i := range r.Node.State.Members {
		r.Node.State.Members[i].Name = evil + "\xff" + strings.Repeat("x", 300)
	}
	r.Node.State.Reasons = []cluster.Reason{{Text: evil}}
	r.Node.State.Transports[0].LastError, r.Node.State.Transports[0].Address = evil, evil
	r.Node.Missing = []string{evil}
	cookie := r.SignIn(apitest.AdminToken)
	hostile := apitest.AccessToken(t, "sub", evil, "sid", evil, "client_id", evil, "aud", []string{"api", evil})
	pages := map[string]*httptest.ResponseRecorder{
		"overview": r.Page("GET", "/", cookie, nil),
		"check":    r.Page("POST", "/dashboard/check", cookie, url.Values{"token": {hostile}}),
		"summary":  r.Page("POST", "/dashboard/revoke", cookie, url.Values{"scope": {"sub"}, "token": {hostile}}),
		"revoked":  r.RevokeByForm(cookie, url.Values{"scope": {"sub"}, "token": {hostile}}),
		"refused": r.Page("POST", "/dashboard/revoke", cookie,
			url.Values{"scope": {"none"}, "id": {evil}, "iss": {evil}, "reason": {evil}}),
		"sign in": r.Page("GET", "/", "", nil),
	}
	for name, rec := range pages {
		body := rec.Body.String()
		if strings.Contains(body, "<script>") || strings.Contains(body, "<img") {
			t.Errorf("%s lets it through:\n%s", name, body)
		}
		if !strings.Contains(body, "&lt;script&gt;") {
			t.Errorf("%s does not show it at all", name)
		}
	}
}

// TestADashboardOfAnEmptyNode: nothing is known yet, and every page stands.
func TestADashboardOfAnEmptyNode(t *testing.T) {
	r := apitest.New(t)
	r.Node.State = cluster.Status{}
	body := r.Page("GET", "/", r.SignIn(apitest.AdminToken), nil).Body.String()
	for _, want := range []string{
		"not ready", "no acknowledgements", "No events yet", "neither gossip nor NATS",
	} {
		if !strings.Contains(body, want) {
			t.Errorf("the page lacks %q:\n%s", want, body)
		}
	}
}

func TestSuspendInTheDashboard(t *testing.T) {
	t.Parallel()
	r, node := apitest.NewSuspensionRig(t)
	cookie, end := r.SignIn(apitest.AdminToken), time.Now().Add(time.Hour).Truncate(time.Minute).UTC()
	until := end.Format("2006-01-02T15:04")
	for _, step := range []struct {
		choice, until, shows string
		want                 time.Time
	}{
		{"sub", until, "only a suspension can have an end", time.Time{}},
		{"suspend", "2001-01-01T00:00", "within the next 1830 days", time.Time{}},
		{"suspend", until, "<h2>Suspended</h2>", end},
		{"reinstate", "", "<h2>Reinstated</h2>", time.Time{}},
	} {
		form := url.Values{"scope": {step.choice}, "token": {apitest.AccessToken(t)}, "until": {step.until}, "ack": {"all"}}
		if page := r.RevokeByForm(cookie, form).Body.String(); !strings.Contains(page, step.shows) {
			t.Errorf("%s: the page lacks %q: %s", step.choice, step.shows, page)
		}
		if got, _ := node.SuspendedUntil(apitest.Issuer, "alice"); !got.Equal(step.want) {
			t.Errorf("%s: suspended until %v, want %v", step.choice, got, step.want)
		}
	}
}
