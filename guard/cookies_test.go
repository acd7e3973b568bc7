package guard_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
)

func ExampleConfig_trustedOrigins() {
	g := must(guard.New(context.Background(), rescindtest.NewNode(time.Now), guard.Config{
		Secret: secret, Lifetime: time.Hour,
		TokenFrom: []token.Extractor{token.FromCookie("jwt")}, TrustedOrigins: []string{"https://app.example"},
	}))
	defer g.Close()
	cookie := "jwt=" + mint(claims{"sub": "ada", "sid": "laptop"})
	for _, origin := range []string{"https://other.example", "https://app.example"} {
		r, w := httptest.NewRequest("POST", "https://api.example/logout", nil), httptest.NewRecorder()
		r.Header = http.Header{"Cookie": {cookie}, "Origin": {origin}, "Sec-Fetch-Site": {"cross-site"}}
		g.Logout(w, r)
		fmt.Println(origin, w.Code)
	}
	// Output:
	// https://other.example 403
	// https://app.example 200
}

func TestLogoutNeverAnswers401WhileItsTokenLives(t *testing.T) {
	cfg := inCookieToo
	cfg.TrustedOrigins = []string{"https://app.example"}
	const crossSite = "Cookie: jwt=TOKEN\nSec-Fetch-Site: cross-site"
	for headers, status := range map[string]int{
		crossSite: 403,
		crossSite + "\nOrigin: https://app.example":      200,
		crossSite + "\nOrigin: http://app.example":       403,
		crossSite + "\nOrigin: https://app.example.test": 403,
		crossSite + "\nAuthorization: Bearer undefined":  403,
		"Cookie: jwt=TOKEN\nOrigin: https://app.example": 200,
		"Cookie: jwt=TOKEN\nOrigin: null":                403,
		"Cookie: other=TOKEN":                            400,
		"Authorization: TOKEN":                           400,
		"Authorization: Token TOKEN":                     400,
		"X-Token: TOKEN":                                 400,
	} {
		withNode(t, cfg, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
			for user, handler := range []http.HandlerFunc{g.Logout, g.LogoutEverywhere} {
				raw, header := mint(claims{"sub": user}), http.Header{}
				for line := range strings.SplitSeq(strings.Replace(headers, "TOKEN", raw, 1), "\n") {
					name, value, _ := strings.Cut(line, ": ")
					header.Set(name, value)
				}
				got := callWith(handler, header)
				ended, cleared := errOf(g.Check(t.Context(), raw)) != nil, got.Header().Get("Set-Cookie")
				if got.Code != status || ended != (status == 200) || ended != (cleared != "") ||
					ended && strings.HasPrefix(headers, crossSite) != strings.HasSuffix(cleared, "Secure; SameSite=None") {
					t.Errorf("%q: got %d, ended: %v, cleared: %q", headers, got.Code, ended, cleared)
				}
			}
		})
	}
}

func TestTrustedOriginsMustBeOrigins(t *testing.T) {
	for _, bad := range []string{
		"", "*", "null", "a.test", "https://a.test/", "https://*.test", "https://a.test:443", "https://*.vercel.app",
	} {
		cfg := guard.Config{Secret: secret, Lifetime: lifetime, TrustedOrigins: []string{bad}}
		_, err := guard.New(t.Context(), rescindtest.NewNode(time.Now), cfg)
		wantText(t, err, "Config.TrustedOrigins")
	}
}

func TestStaleChunksAreIgnored(t *testing.T) {
	withNode(t, inCookieToo, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		old := mint(claims{"sub": "ada", "roles": strings.Repeat("x", 200)})
		for _, layout := range []string{
			"jwt.0=%s; jwt.1=%s; jwt.2=%s", "jwt.0=%s; jwt.1=%s; jwt.3=%s", "jwt.0=%s%s; jwt.1=%s", "jwt=%s%s; jwt.2=%s",
		} {
			for _, stale := range []int{1, 21, 43, 44, 150} {
				raw := mint(claims{"sub": "ada", "sid": fmt.Sprint(layout, stale)})
				cut := len(raw) - stale
				header := http.Header{"Cookie": {fmt.Sprintf(layout, raw[:cut], raw[cut:], old[len(old)-stale:])}}
				want(t, callWith(me(g), header), 200, "ada")
				got := callWith(g.Logout, header)
				if want(t, got, 200, ""); len(got.Result().Cookies()) != 2*strings.Count(layout, "=") {
					t.Errorf("%s: the logout clears %v", layout, got.Result().Cookies())
				}
				want(t, callWith(me(g), header), 401, "revoked")
			}
		}
	})
}
