package guard_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
)

// These are the headers with which Chromium marks a request. It sends no Sec-Fetch-Site with a WebSocket.
const (
	fromEvil    = "Origin: https://evil.example\nSec-Fetch-Site: cross-site\n"
	fromPartner = "Origin: https://partner.example\nSec-Fetch-Site: cross-site\n"
	socketFrom  = "Upgrade: websocket\nSec-WebSocket-Version: 13\nOrigin: "
)

// browserConfig reads the cookie first, so that a test notices if the cookie wins over the page's own token.
func browserConfig(trusted ...string) guard.Config {
	return guard.Config{TrustedOrigins: trusted, TokenFrom: []token.Extractor{
		token.FromCookie("jwt"), token.Bearer, token.FromQuery("token"), token.FromHeader("X-Token"),
		token.FromHeader("Sec-WebSocket-Protocol"),
	}}
}

// browse sends a request to api.example.com. line has the method and the path, and headers has one header a line.
func browse(protect func(http.Handler) http.Handler, line, headers string) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(line, " ")
	r, w := httptest.NewRequest(method, "https://api.example.com"+path, nil), httptest.NewRecorder()
	for header := range strings.Lines(headers) {
		name, value, _ := strings.Cut(strings.TrimSpace(header), ": ")
		r.Header.Add(name, value)
	}
	if r.Header.Get("Origin") == "https://cors.example" {
		w.Header().Set("Access-Control-Allow-Origin", "https://cors.example")
	}

	protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if caller, ok := token.FromContext(r.Context()); ok {
			fmt.Fprint(w, caller.Token.Subject)
		} else {
			fmt.Fprint(w, "nobody")
		}
	})).ServeHTTP(w, r)
	return w
}

func TestACookieFromAnotherSiteAuthenticatesNoChange(t *testing.T) {
	const counts, isIgnored = true, false
	cases := []struct {
		name, method, headers string
		counts                bool
	}{
		{"a form", "POST", fromEvil, isIgnored},
		{"a script", "DELETE", fromEvil, isIgnored},
		{"an unusual method", "PURGE", fromEvil, isIgnored},
		{"a form over plain HTTP", "POST", "Origin: http://evil.example", isIgnored},
		{"a deletion through a proxy", "DELETE", "Origin: http://evil.example\nX-Forwarded-For: 192.0.2.1", isIgnored},
		{"a sandboxed page", "POST", "Origin: null", isIgnored},
		{"a proxy has dropped Origin", "POST", "Sec-Fetch-Site: cross-site", isIgnored},
		{"a socket", "GET", socketFrom + "https://evil.example", isIgnored},
		{"a socket in Firefox", "GET", fromEvil + "Upgrade: websocket", isIgnored},
		{"a socket over HTTP/2", "GET", "Sec-WebSocket-Version: 13\nOrigin: https://evil.example", isIgnored},
		{"a socket of an unlisted sibling", "GET", socketFrom + "https://app.example.com", isIgnored},
		{"a socket that only CORS admits", "GET", socketFrom + "https://cors.example", isIgnored},
		{"another site that CORS admits", "POST", "Origin: https://cors.example\nSec-Fetch-Site: cross-site", isIgnored},

		{"no browser", "POST", "", counts},
		{"a socket without Origin", "GET", "Upgrade: websocket", counts},
		{"a link", "GET", "Sec-Fetch-Site: cross-site", counts},
		{"a read", "GET", fromEvil, counts},
		{"a sibling", "POST", "Origin: https://app.example.com\nSec-Fetch-Site: same-site", counts},
		{"a socket of its own page", "GET", socketFrom + "https://api.example.com", counts},
		{"another port", "GET", socketFrom + "https://api.example.com:3000", counts},
		{"a proxy names the host", "GET", socketFrom + "https://shop.test\nX-Forwarded-Host: shop.test:443", counts},
		{"CORS over plain HTTP", "POST", "Origin: https://cors.example", counts},
		{"a trusted site", "POST", fromPartner, counts},
		{"a trusted site's socket", "GET", socketFrom + "https://partner.example", counts},
		{"a socket under a wildcard", "GET", socketFrom + "https://a.pages.example.com", counts},
	}
	cfg := browserConfig("https://partner.example", "https://*.pages.example.com")
	withNode(t, cfg, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		cookie := "Cookie: jwt=" + mint(claims{"sub": "ada"}) + "\n"
		for _, c := range cases {
			status, text, visitor := 403, "another site", "nobody"
			if c.counts {
				status, text, visitor = 200, "ada", "ada"
			}
			for _, protect := range []func(http.Handler) http.Handler{g.Protect, token.Middleware(g.Verifier())} {
				got := browse(protect, c.method+" /", cookie+c.headers)
				if got.Code != status || !strings.Contains(got.Body.String(), text) || got.Header()["Set-Cookie"] != nil {
					t.Errorf("%s: got %d %s %v, want %d", c.name, got.Code, got.Body, got.Header(), status)
				}
			}
			if got := browse(g.Middleware(token.Optional()), c.method+" /", cookie+c.headers); got.Body.String() != visitor {
				t.Errorf("%s: an optional route gets %s, want %s", c.name, got.Body, visitor)
			}
		}
	})
}

func TestAnotherSiteMaySendItsOwnToken(t *testing.T) {
	withNode(t, browserConfig(), func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		ada, bob := mint(claims{"sub": "ada"}), mint(claims{"sub": "bob"})
		cookie, socket := "Cookie: jwt="+ada+"\n", socketFrom+"https://evil.example\n"

		want(t, browse(g.Protect, "POST /", cookie+fromEvil+"Authorization: Bearer "+bob), 200, "bob")
		want(t, browse(g.Protect, "GET /?token="+bob, cookie+socket), 200, "bob")
		want(t, browse(g.Protect, "GET /", cookie+socket+"Sec-WebSocket-Protocol: "+bob), 200, "bob")
		want(t, browse(g.Protect, "POST /", fromEvil+"Sec-Fetch-Mode: cors\nX-Token: "+bob), 200, "bob")
		want(t, browse(g.Protect, "POST /", fromEvil), 401, "")

		// A proxy may have filled this header from its own cookie.
		want(t, browse(g.Protect, "POST /", fromEvil+"Cookie: proxy=1\nX-Token: "+ada), 403, "another site")
	})
}

func TestAnotherSiteNeitherClearsNorSmugglesADeadCookie(t *testing.T) {
	withNode(t, browserConfig(), func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		ended := mint(claims{"sub": "ada", "sid": "laptop"})
		wantErr(t, g.LogoutToken(t.Context(), ended), nil)
		cookie := "Cookie: jwt=" + ended + "\n"
		bearer := "Authorization: Bearer " + mint(claims{"sub": "bob"})

		for got, status := range map[*httptest.ResponseRecorder]int{
			browse(g.Protect, "POST /", cookie+fromEvil):                      403,
			browse(g.Protect, "POST /", cookie+fromEvil+bearer):               401,
			browse(g.Middleware(token.Optional()), "POST /", cookie+fromEvil): 401,
		} {
			if want(t, got, status, ""); got.Header()["Set-Cookie"] != nil {
				t.Errorf("the answer %d clears the cookie", got.Code)
			}
		}
	})
}

func TestARefusedFrontEndIsLoggedWithItsCure(t *testing.T) {
	log := captureLog(t)
	withNode(t, browserConfig(), func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		request := "Cookie: jwt=" + mint(claims{"sub": "ada"}) + "\n" + fromPartner
		want(t, browse(g.Protect, "POST /", request), 403, "another site")
		want(t, browse(g.Protect, "POST /", request), 403, "another site")
		if count := strings.Count(log.String(), "refused a request"); count != 1 {
			t.Errorf("the refusal is logged %d times, want once", count)
		}
		if !strings.Contains(log.String(), "guard.Config.TrustedOrigins") {
			t.Errorf("the log names no cure: %s", log)
		}

		want(t, browse(g.Middleware(token.TrustedOrigins("https://partner.example")), "POST /", request), 200, "ada")
	})
}

func TestTheOptionTrustedOriginsRefusesAMalformedEntry(t *testing.T) {
	defer func() {
		if text, _ := recover().(string); !strings.Contains(text, "entry 0 of TrustedOrigins") {
			t.Errorf("got the panic %q, want one that names the entry", text)
		}
	}()
	token.TrustedOrigins("app.example")
}

func TestAWildcardLetsASiteLogOut(t *testing.T) {
	withNode(t, browserConfig("https://*.partner.example"), func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		logout := func(http.Handler) http.Handler { return http.HandlerFunc(g.Logout) }
		request := "Cookie: jwt=" + mint(claims{"sub": "ada", "sid": "laptop"}) + "\nSec-Fetch-Site: cross-site\n"
		want(t, browse(logout, "POST /", request+"Origin: https://partner.example"), 403, "another site")
		want(t, browse(logout, "POST /", request+"Origin: https://www.partner.example"), 200, "")
	})
}
