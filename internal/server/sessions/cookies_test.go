package sessions_test

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
)

func withPlaces(c *httpapi.Config) {
	c.ForwardAuth.TokenCookie, c.ForwardAuth.TokenQuery = "jwt", "jwt"
	c.ForwardAuth.TokenHeaders, c.Origins = []string{"X-Token"}, []string{"https://app.example"}
}

func clearedNames(rec *httptest.ResponseRecorder) string {
	var names []string
	for _, c := range rec.Result().Cookies() {
		if c.MaxAge < 0 && c.Path == "/" && c.Domain == "" && !c.Partitioned {
			names = append(names, c.Name)
		}
	}
	return strings.Join(names, " ")
}

func TestLogoutByCookies(t *testing.T) {
	synctest.Test(t, logoutByCookies)
}

func logoutByCookies(t *testing.T) {
	a := apitest.AccessToken(t, "sub", "ada", "sid", "a", "jti", "a")
	b := apitest.AccessToken(t, "sub", "bob", "sid", "b", "jti", "b")
	for name, c := range map[string]struct {
		query   string
		header  http.Header
		status  int
		ended   []string
		cleared string
	}{
		"one":        {"", http.Header{"Cookie": {"theme=dark; jwt=" + a}}, 200, []string{a}, "jwt"},
		"repeated":   {"", http.Header{"Cookie": {"jwt=" + a + "; jwt=x; jwt=" + b}}, 200, []string{a, b}, "jwt"},
		"split":      {"", http.Header{"Cookie": {"jwt.1=" + a[90:] + "; jwt.0=" + a[:90]}}, 200, []string{a}, "jwt.0 jwt.1"},
		"and header": {"", http.Header{"X-Token": {a}, "Cookie": {"jwt=" + b}}, 200, []string{a, b}, "jwt"},
		"query":      {"?jwt=" + a, http.Header{}, 200, []string{a}, ""},
		"invalid":    {"", http.Header{"Cookie": {"jwt=x"}}, 401, nil, "jwt"},
		"too large": {
			"", http.Header{"X-Token": {a}, "Cookie": {"jwt=" + strings.Repeat("x", 33<<10)}}, 400, []string{a}, "",
		},
		"cross-site": {
			"", http.Header{"Cookie": {"jwt=" + a}, "X-Token": {b}, "Sec-Fetch-Site": {"cross-site"}}, 403, nil, "",
		},
		"other host": {"", http.Header{"Cookie": {"jwt=" + a}, "Origin": {"http://other.example"}}, 403, nil, ""},
		"trusted site": {
			"", http.Header{"Cookie": {"jwt=" + a}, "Origin": {"https://front.example"}, "Sec-Fetch-Site": {"cross-site"}},
			200, []string{a}, "jwt",
		},
		"stale chunk": {"", http.Header{"Cookie": {"jwt.0=" + a + "; jwt.1=" + b[90:]}}, 200, []string{a}, "jwt.0 jwt.1"},
		"known page":  {"", http.Header{"Cookie": {"jwt=" + a}, "Origin": {"https://app.example"}}, 200, []string{a}, "jwt"},
	} {
		for _, path := range []string{"/v1/session", "/v1/sessions"} {
			r := apitest.New(t, withPlaces, func(c *httpapi.Config) {
				c.ForwardAuth.TrustedOrigins = []string{"https://front.example"}
			})
			req := httptest.NewRequest("DELETE", path+c.query, nil)
			req.Header = c.header
			if got := r.Send(req); got.Code != c.status || clearedNames(got) != c.cleared {
				t.Errorf("%s at %s: %d %s clears %q", name, path, got.Code, got.Body, clearedNames(got))
			}
			for _, raw := range []string{a, b} {
				if got := r.Ask("/v1/check", raw); (got.Code == 401) != slices.Contains(c.ended, raw) {
					t.Errorf("%s at %s: afterwards a check gets %d", name, path, got.Code)
				}
			}
		}
	}
}

func TestPagesMaySendAnyHeader(t *testing.T) {
	req, rec := httptest.NewRequest("OPTIONS", "/v1/session", nil), httptest.NewRecorder()
	req.Header = http.Header{
		"Origin":                         {"https://app.example"},
		"Access-Control-Request-Method":  {"DELETE"},
		"Access-Control-Request-Headers": {"baggage,x-token"},
	}
	apitest.New(t, withPlaces).Handler.ServeHTTP(rec, req)
	if allowed := rec.Header().Get("Access-Control-Allow-Headers"); allowed != "baggage,x-token" {
		t.Errorf("the preflight allows %q", allowed)
	}
}
