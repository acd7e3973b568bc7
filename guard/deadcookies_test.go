package guard_test

import (
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
)

// visit sends a browser's cookies to a route, and returns the status and the names of the cookies that remain.
func visit(g *guard.Guard, cookies string, options ...token.Option) (int, string) {
	r, w := httptest.NewRequest("POST", "https://api.shop.example/app/graphql", nil), httptest.NewRecorder()
	jar := must(cookiejar.New(nil))
	for line := range strings.SplitSeq(cookies, "\n") {
		jar.SetCookies(r.URL, []*http.Cookie{must(http.ParseSetCookie(line))})
	}
	for _, c := range jar.Cookies(r.URL) {
		r.AddCookie(c)
	}
	g.Middleware(options...)(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})).ServeHTTP(w, r)
	jar.SetCookies(r.URL, w.Result().Cookies())
	var left []string
	for _, c := range jar.Cookies(r.URL) {
		left = append(left, c.Name)
	}
	return w.Code, strings.Join(slices.Sorted(slices.Values(left)), " ")
}

func TestRefusalClearsOnlyDeadCookies(t *testing.T) {
	cfg := guard.Config{TokenFrom: []token.Extractor{token.FromCookie("jwt"), token.FromCookie("renew")}}
	withNode(t, cfg, func(t *testing.T, g *guard.Guard, node *rescindtest.Node) {
		ended, endedRenewal := access(claims{"sid": "ended"}), refresh(claims{"sid": "ended"})
		expired, live := access(claims{"iat": in(-time.Hour), "exp": in(-time.Minute)}), access(claims{"sid": "live"})
		rotated, renewal := refresh(claims{"sid": "live", "jti": "1"}), refresh(claims{"sid": "live", "jti": "2"})
		wantErr(t, g.LogoutToken(t.Context(), ended), nil)
		wantErr(t, errOf(g.Rotate(t.Context(), rotated)), nil)
		block(t, node, rescind.ScopeSID, "blocked", time.Minute)
		for name, c := range map[string]struct{ cookies, left string }{
			"logged out":          {"jwt=" + ended + "; Path=/", ""},
			"for a path":          {"jwt=" + ended + "; Path=/app; Domain=shop.example", ""},
			"split":               {"jwt.0=" + ended[:50] + "\njwt.1=" + ended[50:] + "\ntheme=dark", "theme"},
			"both tokens":         {"jwt=" + ended + "\nrenew=" + endedRenewal, ""},
			"beside a live token": {"jwt=" + live + "\nrenew=" + endedRenewal, "jwt"},
			"opaque renewal":      {"jwt=" + ended + "\nrenew=opaque", "renew"},
			"refresh token":       {"renew=" + renewal, "renew"},
			"just rotated":        {"jwt=" + ended + "\nrenew=" + rotated, "renew"},
			"blocked for a while": {"jwt=" + access(claims{"sid": "blocked"}), "jwt"},
			"not valid yet":       {"jwt=" + access(claims{"nbf": in(time.Minute)}), "jwt"},
		} {
			for _, options := range [][]token.Option{nil, {token.Optional()}} {
				if status, left := visit(g, c.cookies, options...); status != 401 || left != c.left {
					t.Errorf("%s: got %d, and the browser keeps %q", name, status, left)
				}
			}
		}
		for _, unknown := range []string{"jwt=undefined", "jwt=" + expired, "jwt=" + live[:len(live)-8] + "AAAAAAAA"} {
			_, required := visit(g, unknown)
			if _, optional := visit(g, unknown, token.Optional()); required != "jwt" || optional != "" {
				t.Errorf("a required route leaves %q, and an optional one %q", required, optional)
			}
		}
		got := callWith(me(g), http.Header{"Cookie": {"jwt=" + ended}})
		if !slices.ContainsFunc(got.Result().Cookies(), func(c *http.Cookie) bool { return c.Partitioned && c.Secure }) {
			t.Errorf("a partitioned cookie stays: %v", got.Header())
		}
		node.SetTrouble(rescindtest.Trouble{Stale: true})
		if status, left := visit(g, "jwt="+live+"\nrenew="+endedRenewal); status != 503 || left != "jwt renew" {
			t.Errorf("a stale node answers %d, and the browser keeps %q", status, left)
		}
	})
}

func TestExpiredCookieStaysForItsRefreshWindow(t *testing.T) {
	cfg := inCookieToo
	cfg.Issuer.RefreshWindow = time.Hour
	withNode(t, cfg, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		cookie := "jwt=" + mint(claims{"sub": "ada"})
		for _, want := range []string{"jwt", ""} {
			time.Sleep(90 * time.Minute)
			if status, left := visit(g, cookie, token.Optional()); status != 401 || left != want {
				t.Errorf("got %d, and the browser keeps %q, want %q", status, left, want)
			}
		}
	})
}

// predating is a node whose list is newer than every token.
type predating struct{ *rescindtest.Node }

func (predating) Check(rescind.Token) rescind.Verdict { return rescind.Predated }

func TestRefusalClearsAPredatedCookie(t *testing.T) {
	captureLog(t)
	g := newGuard(t, predating{rescindtest.NewNode(time.Now)}, inCookieToo)
	if status, left := visit(g, "jwt="+mint(nil), token.Optional()); status != 401 || left != "" {
		t.Errorf("got %d, and the browser keeps %q", status, left)
	}
}

func TestAnOptionalRouteClearsDeadCookiesThatAreNotOneToken(t *testing.T) {
	withNode(t, inCookieToo, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		expired := access(claims{"iat": in(-time.Hour), "exp": in(-time.Minute)})
		for name, c := range map[string]struct{ cookies, left string }{
			"a lost chunk":        {"jwt.1=" + expired[50:], ""},
			"two dead tokens":     {"jwt=undefined; Path=/\njwt=" + expired, ""},
			"one of them is live": {"jwt=undefined; Path=/\njwt=" + access(claims{}), "jwt jwt"},
		} {
			if status, left := visit(g, c.cookies, token.Optional()); status != 400 || left != c.left {
				t.Errorf("%s: got %d, and the browser keeps %q", name, status, left)
			}
		}
	})
}
