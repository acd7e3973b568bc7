package forwardauth_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
)

func TestCheckRequires(t *testing.T) {
	r := apitest.New(t)
	raw := apitest.AccessToken(t, "scope", "read write", "aud", []string{"api", "billing"})
	for target, want := range map[string]int{
		"/v1/check?require_aud=api":                                   200,
		"/v1/check?require_aud=api&require_aud=billing":               200,
		"/v1/check?require_aud=api&require_aud=other":                 401,
		"/v1/check?require_scope=read":                                200,
		"/v1/check?require_scope=read%20write":                        200,
		"/v1/check?require_scope=read+admin":                          403,
		"/v1/check?require_scope=read&require_scope=admin":            403,
		"/v1/check?require_aud=other&require_scope=admin":             401,
		"/v1/check?require_audience=api":                              400, // a misspelt requirement would require nothing
		"/v1/check?require_iss=" + apitest.Issuer:                     200,
		"/v1/check?require_iss=https://partner.example":               403,
		"/v1/check?require_iss=" + apitest.Issuer + "&require_iss=x":  403,
		"/v1/check?require_iss=":                                      400,
		"/v1/check/orders?require_iss=https://partner.example":        403,
		"/v1/check?require_aud=":                                      400,
		"/v1/check?require_scope=+":                                   400,
		"/v1/check?require_aud=%zz":                                   400,
		"/v1/check?require_aud=api&uri=/orders?x=1&require_audience=": 200, // as Envoy appends it
		"/v1/check?uri=/orders?x=1&y=%zz":                             200,
		"/v1/check?require_aud=other&uri=/orders":                     401,
		"/v1/check?myuri=/orders":                                     400,
		"/v1/check/orders?x=1":                                        200,
		"/v1/check/orders?scope=odd&x=%zz":                            200,
		"/v1/check/orders?require_aud=other":                          401,
		"/v1/check/orders?x=1&require_scope=admin":                    403,
	} {
		rec := r.Do("GET", target, raw, "", "")
		if rec.Code != want {
			t.Errorf("%s answers %d, want %d: %s", target, rec.Code, want, rec.Body)
		}
		if want == http.StatusForbidden &&
			!strings.Contains(rec.Header().Get("WWW-Authenticate"), `error="insufficient_scope"`) {
			t.Errorf("%s: %v", target, rec.Header())
		}
		if want != http.StatusOK && rec.Header().Get("X-Auth-Subject") != "" {
			t.Errorf("%s: refused, yet identified", target)
		}
	}
	apitest.WantLines(t, apitest.Scrape(t, r), `rescind_checks_total{result="scope"} 6`)
}

// A misspelt requirement must not hide that the token is bad.
func TestCheckJudgesTheTokenFirst(t *testing.T) {
	apitest.WantStatus(t, apitest.New(t).Do("GET", "/v1/check?require=x", "x", "", ""), http.StatusUnauthorized)
}

func TestCheckRequiresClaims(t *testing.T) {
	r := apitest.New(t)
	raw := apitest.AccessToken(t, "groups", []string{"staff", "a:b"},
		"realm_access", map[string]any{"roles": []string{"admin"}}, "https://a.example/tier", "gold", "level", 3)
	for target, want := range map[string]int{
		"/v1/check?require_claim=groups:staff":                               200,
		"/v1/check?require_claim=groups:staff&require_claim=level:3":         200,
		"/v1/check?require_claim=groups:staff&require_claim=level:4":         403,
		"/v1/check?require_claim=realm_access.roles:admin":                   200,
		"/v1/check?require_claim=realm_access.roles:root":                    403,
		"/v1/check?require_claim=https://a.example/tier:gold":                200,
		"/v1/check?require_claim=missing:x":                                  403,
		"/v1/check?require_claim=groups":                                     400,
		"/v1/check?require_claim=:x":                                         400,
		"/v1/check?require_claim=groups:staff&require_iss=https://x.example": 403,
	} {
		rec := r.Do("GET", target, raw, "", "")
		if rec.Code != want {
			t.Errorf("%s answers %d, want %d: %s", target, rec.Code, want, rec.Body)
		}
	}
}

// TestCheckOptional: without a token a request passes as nobody, with a bad one it does
// not pass, and no client can loosen a route.
func TestCheckOptional(t *testing.T) {
	r := apitest.New(t)
	ask := func(target, raw, original string) *httptest.ResponseRecorder {
		req := httptest.NewRequest("GET", target, nil)
		if raw != "" {
			req.Header.Set("Authorization", "Bearer "+raw)
		}
		if original != "" {
			req.Header.Set("X-Forwarded-Uri", original)
		}
		return r.Send(req)
	}
	for _, c := range []struct {
		what, target, raw, original string
		want                        int
	}{
		{"nobody", "/v1/check?optional=true", "", "/orders?x=1", 200},
		{"nobody, with a requirement", "/v1/check?optional=true&require_aud=api", "", "", 200},
		{"somebody", "/v1/check?optional=true&require_aud=api", apitest.AccessToken(t), "", 200},
		{"somebody who lacks it", "/v1/check?optional=true&require_aud=other", apitest.AccessToken(t), "", 401},
		{"a bad token", "/v1/check?optional=true", "bad", "", 401},
		{"off", "/v1/check?optional=false", "", "", 401},
		{"odd", "/v1/check?optional=yes", apitest.AccessToken(t), "", 400},
		{"off wins", "/v1/check?optional=true&optional=false", "", "", 401},
		{"the client's own path and query", "/v1/check/orders?optional=true", "", "", 401},
		{"the client's own query, appended", "/v1/check?uri=/orders&optional=true", "", "", 401},
		{"the client's own query, passed on", "/v1/check?optional=true", "", "/orders?optional=true", 401},
	} {
		rec := ask(c.target, c.raw, c.original)
		if rec.Code != c.want {
			t.Errorf("%s: %d, want %d", c.what, rec.Code, c.want)
		}
		if rec.Code != 200 || c.raw != "" {
			continue
		}
		for _, name := range []string{
			"X-Auth-Issuer", "X-Auth-Subject", "X-Auth-Session", "X-Auth-Token-Id", "X-Auth-Scope",
		} {
			if got := rec.Header().Values(name); len(got) != 1 || got[0] != "" {
				t.Errorf("%s: %s is %q, want one empty value", c.what, name, got)
			}
		}
	}
	apitest.WantLines(t, apitest.Scrape(t, r), `rescind_checks_total{result="anonymous"} 2`)
}

func TestCheckTakesTokensFromCookieAndQuery(t *testing.T) {
	raw := apitest.AccessToken(t)
	r := apitest.New(t, func(c *httpapi.Config) {
		c.ForwardAuth.TokenCookie, c.ForwardAuth.TokenQuery = "session", "access_token"
	})
	for _, c := range []struct {
		what   string
		header map[string]string
		want   int
	}{
		{"cookie", map[string]string{"Cookie": "a=b; session=" + raw}, 200},
		{"two cookies of one name", map[string]string{"Cookie": "session=x; session=" + raw}, 401},
		{"another cookie", map[string]string{"Cookie": "sessions=" + raw}, 401},
		{"a bad bearer beside it", map[string]string{"Authorization": "Bearer x", "Cookie": "session=" + raw}, 401},
		{"from its own site", map[string]string{"Cookie": "session=" + raw, "Sec-Fetch-Site": "same-origin"}, 200},
		{"from another site", map[string]string{
			"Cookie": "session=" + raw, "Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "cors",
		}, 403},
		{"a WebSocket from another site", map[string]string{
			"Cookie": "session=" + raw, "Origin": "https://evil.example", "Upgrade": "websocket",
		}, 403},
		{"by a link", map[string]string{
			"Cookie": "session=" + raw, "Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "navigate",
			"X-Forwarded-Method": "GET",
		}, 200},
		{"by a form", map[string]string{
			"Cookie": "session=" + raw, "Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "navigate",
			"X-Forwarded-Method": "POST",
		}, 403},
		{"query", map[string]string{"X-Forwarded-Uri": "/ws?x=1&access_token=" + raw}, 200},
		{"two in the query", map[string]string{"X-Forwarded-Uri": "/ws?access_token=x&access_token=" + raw}, 401},
	} {
		req := httptest.NewRequest("GET", "/v1/check?require_aud=api", nil)
		for name, value := range c.header {
			req.Header.Set(name, value)
		}
		if rec := r.Send(req); rec.Code != c.want {
			t.Errorf("%s: %d, want %d: %s", c.what, rec.Code, c.want, rec.Body)
		}
		rec := httptest.NewRecorder()
		apitest.New(t).API.Handler().ServeHTTP(rec, req)
		if rec.Code != http.StatusUnauthorized {
			t.Errorf("%s counts without the setting: %d", c.what, rec.Code)
		}
	}
}

func TestCheckForwardsClaims(t *testing.T) {
	r := apitest.New(t, func(c *httpapi.Config) {
		c.ForwardAuth.Claims = map[string]map[string]string{
			apitest.Issuer:          {"groups": "X-Auth-Groups", "org.name": "X-Org"},
			"https://other.example": {"team": "X-Auth-Team"},
		}
	})
	rec := r.Do(
		"GET",
		"/v1/check",
		apitest.AccessToken(t, "groups", []string{"a,b", "c"}, "org", map[string]any{"name": "Zoë & Co"}, "scope",
			"read write"),
		"",
		"",
	)
	for name, want := range map[string]string{
		"X-Auth-Groups": "a%2Cb,c", "X-Org": "Zo%C3%AB%20&%20Co", "X-Auth-Team": "", "X-Auth-Scope": "read write",
	} {
		if got := rec.Header().Values(name); len(got) != 1 || got[0] != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}
