package guard_test

import (
	"bytes"
	"net/http"
	"strings"
	"testing"

	"rescind/guard"
	"rescind/token"
)

func TestAnotherSiteLogsOutTheTokenInItsOwnHeader(t *testing.T) {
	cfg := guard.Config{TokenFrom: []token.Extractor{token.FromHeader("X-Token"), token.FromCookie("jwt")}}
	withGuard(t, cfg, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		for name, c := range map[string]struct {
			mode      string // Empty means plain HTTP, over which browsers send only Origin.
			hasCookie bool
			isForm    bool
			status    int
		}{
			"a script":                           {mode: "cors", status: 200},
			"a script over plain HTTP":           {status: 200},
			"a proxy copies the cookie":          {mode: "cors", hasCookie: true, status: 403},
			"the same over plain HTTP":           {hasCookie: true, status: 403},
			"a proxy moves the cookie of forms":  {mode: "navigate", status: 403},
			"the same for forms over plain HTTP": {isForm: true, status: 403},
			"the same for a beacon":              {mode: "no-cors", status: 403},
		} {
			for route, handler := range map[string]http.HandlerFunc{"session": g.Logout, "user": g.LogoutEverywhere} {
				raw := mint(claims{"sub": name + route, "sid": "phone of " + name + route})
				header := http.Header{"X-Token": {raw}, "Origin": {"https://front.example"}}
				if c.mode != "" {
					header.Set("Sec-Fetch-Site", "cross-site")
					header.Set("Sec-Fetch-Mode", c.mode)
				}
				if c.isForm {
					header.Set("Upgrade-Insecure-Requests", "1")
				}
				if c.hasCookie {
					header.Set("Cookie", "jwt="+raw)
				}

				got := callWith(handler, header)
				_, err := g.Check(t.Context(), raw)
				if got.Code != c.status || (err != nil) != (c.status == 200) {
					t.Errorf("%s: the logout of a %s gets %d, and the next check %v", name, route, got.Code, err)
				}
			}
		}
	})
}

// Over plain HTTP, the site's own form with "Referrer-Policy: no-referrer" sends the same headers as another site's.
func TestAFormThatHidesItsOriginIsRefusedWithTheCause(t *testing.T) {
	cfg := guard.Config{TokenFrom: []token.Extractor{token.FromCookie("jwt")}}
	withGuard(t, cfg, func(t *testing.T, g *guard.Guard, log *bytes.Buffer) {
		raw := mint(claims{"sub": "ada", "sid": "phone"})
		header := http.Header{"Cookie": {"jwt=" + raw}, "Origin": {"null"}, "Upgrade-Insecure-Requests": {"1"}}
		for _, handler := range []http.HandlerFunc{g.Logout, g.LogoutEverywhere, me(g)} {
			want(t, callWith(handler, header), 403, "Origin: null")
		}
		wantErr(t, errOf(g.Check(t.Context(), raw)), nil)
		if !strings.Contains(log.String(), "Referrer-Policy") || strings.Contains(log.String(), "TrustedOrigins") {
			t.Errorf("the log does not name the cure: %s", log)
		}

		optional := g.Middleware(token.Optional())(http.NotFoundHandler())
		want(t, callWith(optional.ServeHTTP, header), 404, "")

		header.Set("Sec-Fetch-Site", "cross-site")
		want(t, callWith(g.Logout, header), 403, "another site")
		header.Set("Sec-Fetch-Site", "same-origin") // This is the same form over HTTPS.
		want(t, callWith(g.Logout, header), 200, "")
	})
}
