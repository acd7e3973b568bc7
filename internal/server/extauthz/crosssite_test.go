package extauthz

import (
	"cmp"
	"net/http/httptest"
	"strings"
	"testing"

	"rescind"
	"rescind/internal/server/forwardauth"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
)

// TestChecksIgnoreACookieFromAnotherSite asks /v1/check and Envoy's service about requests to api.example.com.
func TestChecksIgnoreACookieFromAnotherSite(t *testing.T) {
	r := apitest.New(t, func(c *httpapi.Config) {
		c.Origins = []string{"http://cors.example"}
		c.ForwardAuth = forwardauth.Settings{
			TokenCookie: "jwt", TokenQuery: "jwt", TokenHeaders: []string{"X-Token"},
			TrustedOrigins: []string{"https://partner.example", "https://*.pages.example.com"},
		}
	})
	r.Node.RevokeForEver(rescind.Key{Scope: rescind.ScopeJTI, Issuer: apitest.Issuer, ID: "gone"})
	tokens := strings.NewReplacer("GOOD", apitest.AccessToken(t), "GONE", apitest.AccessToken(t, "jti", "gone"))
	const (
		cookie  = "cookie: jwt=GOOD\n"
		foreign = "sec-fetch-site: cross-site\n"
		socket  = "sec-websocket-version: 13\norigin: "
	)

	for _, c := range []struct {
		name, request, headers string
		want                   int
	}{
		{"a form", "POST /", cookie + foreign + "origin: https://evil.example", 403},
		{"a form over plain HTTP", "POST /", cookie + "origin: http://evil.example", 403},
		{"a socket", "GET /", cookie + socket + "https://evil.example", 403},
		{"a socket that the proxy does not mark", "GET /", cookie + "origin: https://evil.example", 403},
		{"a socket of an unlisted sibling", "GET /", cookie + socket + "https://app.example.com", 403},
		{"a socket that only CORS admits", "GET /", cookie + socket + "http://cors.example", 403},
		{"a header from a proxy's cookie", "POST /", foreign + "cookie: proxy=1\nx-token: GOOD", 403},
		{"a dead cookie", "POST /", foreign + "cookie: jwt=GONE", 403},
		{"a dead cookie beside a token", "POST /", foreign + "cookie: jwt=GONE\nauthorization: Bearer GOOD", 401},

		{"no browser", "POST /", cookie, 200},
		{"a link", "GET /", cookie + foreign + "sec-fetch-mode: navigate", 200},
		{"an image with a header from a proxy's cookie", "GET /", foreign + "cookie: proxy=1\nx-token: GOOD", 200},
		{"a sibling", "POST /", cookie + "sec-fetch-site: same-site\norigin: https://app.example.com", 200},
		{"a socket of its own page", "GET /", cookie + socket + "https://api.example.com", 200},
		{"a socket with the page's token", "GET /?jwt=GOOD", cookie + socket + "https://evil.example", 200},
		{"CORS over plain HTTP", "POST /", cookie + "origin: http://cors.example", 200},
		{"a trusted site", "POST /", cookie + foreign + "origin: https://partner.example", 200},
		{"a trusted site's read", "GET /", cookie + foreign + "origin: https://partner.example", 200},
		{"a socket under a wildcard", "GET /", cookie + socket + "https://a.pages.example.com", 200},
	} {
		method, path, _ := strings.Cut(tokens.Replace(c.request), " ")
		headers, forwarded := map[string]string{}, httptest.NewRequest("GET", "/v1/check", nil)
		for line := range strings.Lines(tokens.Replace(c.headers)) {
			name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
			headers[name] = value
			forwarded.Header.Set(name, value)
		}

		forwardauth.SetOriginal(forwarded.Header, method, "api.example.com", path)
		if got := r.Send(forwarded); got.Code != c.want || got.Header()["Set-Cookie"] != nil {
			t.Errorf("%s: /v1/check answers %d %v, want %d and no cookie", c.name, got.Code, got.Header(), c.want)
		}

		check := requestWith(headers)
		original := check.Attributes.Request.Http
		original.Method, original.Host, original.Path = method, "api.example.com", path
		denied := must(NewServer(r.API).Check(t.Context(), check)).GetDeniedResponse()
		got := cmp.Or(int(denied.GetStatus().GetCode()), 200)
		if got != c.want || strings.Contains(denied.String(), "Set-Cookie") {
			t.Errorf("%s: Envoy gets %d %v, want %d and no cookie", c.name, got, denied, c.want)
		}
		if got == 403 && !strings.Contains(denied.GetBody(), "checks.trusted-origins") {
			t.Errorf("%s: the refusal names no cure: %s", c.name, denied.GetBody())
		}
	}
}

// A WebSocket's backend passes its client's headers on, but addresses the node.
func TestABackendMayWatchTheCookieOfItsOwnPage(t *testing.T) {
	r := apitest.New(t, func(c *httpapi.Config) { c.ForwardAuth.TokenCookie = "jwt" })
	watch := httptest.NewRequest("GET", "/v1/session/events?timeout=1ms", nil)
	watch.Header.Set("Cookie", "jwt="+apitest.AccessToken(t))
	watch.Header.Set("Origin", "https://shop.example")
	watch.Header.Set("Sec-WebSocket-Version", "13")
	apitest.WantStatus(t, r.Send(watch), 204)

	watch.Header.Set("Sec-Fetch-Site", "cross-site")
	apitest.WantStatus(t, r.Send(watch), 403)
}
