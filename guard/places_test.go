package guard_test

import (
	"bytes"
	"cmp"
	"context"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/guard"
	"rescind/internal/testing/fixtures"
	"rescind/rescindtest"
	"rescind/token"
)

var inCookieToo = guard.Config{TokenFrom: []token.Extractor{token.Bearer, token.FromCookie("jwt")}}

func callWith(handler http.HandlerFunc, header http.Header) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest(http.MethodPost, "http://localhost/", nil), httptest.NewRecorder()
	r.Header = header
	handler(w, r)
	return w
}

func TestGuardLogoutByCookies(t *testing.T) {
	withGuard(t, inCookieToo, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		whole, split, other := mint(claims{"sid": "a"}), mint(claims{"sid": "b"}), mint(claims{"sid": "c"})
		chunks := "jwt.0=" + split[:50] + "; jwt.1=" + split[50:]
		both := []string{"jwt=" + whole + "; " + chunks}

		refused := callWith(g.Logout, http.Header{"Cookie": both, "Sec-Fetch-Site": {"cross-site"}})
		want(t, refused, 403, "another site")
		want(t, callWith(me(g), http.Header{"Cookie": {chunks}}), 200, "")

		done := callWith(g.Logout, http.Header{"Cookie": both})
		want(t, done, 200, "")
		if len(refused.Result().Cookies()) != 0 || len(done.Result().Cookies()) != 2*3 { // also as partitioned
			t.Errorf("the refusal sets %v, and the logout %v", refused.Header(), done.Header())
		}
		for _, raw := range []string{whole, split} {
			want(t, callWith(me(g), http.Header{"Authorization": {"Bearer " + other}, "Cookie": {"jwt=" + raw}}), 401, "revoked")
		}
		want(t, call(me(g), "/", other), 200, "")
	})
}

// unconfirming is a node whose peers never confirm a revocation.
type unconfirming struct{ *cluster.Node }

func (n unconfirming) Revoke(ctx context.Context, r rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	receipt, err := n.Node.Revoke(ctx, r, ack)
	return receipt, cmp.Or(err, rescind.ErrUnconfirmed)
}

func TestUnconfirmedLogoutKeepsTheCookieForARetry(t *testing.T) {
	captureLog(t)
	g := newGuard(t, unconfirming{openMember(t, cluster.Config{DataDir: t.TempDir()})}, inCookieToo)
	got := callWith(g.Logout, http.Header{"Cookie": {"jwt=" + mint(claims{"sid": "a"})}})
	if got.Code != http.StatusAccepted || len(got.Result().Cookies()) > 0 {
		t.Errorf("%d with %v", got.Code, got.Header())
	}
}

func TestLargestToken(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		largest, tooLarge := fixtures.LargestToken(func(filler string) string { return mint(claims{"groups": filler}) })
		want(t, call(me(g), "/", tooLarge), 401, "too large")
		want(t, call(g.Logout, "/", tooLarge), 400, "too large")
		want(t, call(me(g), "/", largest), 200, "")
		want(t, call(g.Logout, "/", largest), 200, "")
		want(t, call(me(g), "/", largest), 401, "revoked")
	})
}

func TestLogNamesTheCureForAnUnreadToken(t *testing.T) {
	raw := mint(claims{"sub": "ada", "sid": "a"})
	for name, c := range map[string]struct {
		target string
		header http.Header
		reads  token.Extractor // Bearer is the default.
		advice string
		cure   token.Extractor
	}{
		"another scheme": {
			header: http.Header{"Authorization": {"Token " + raw}},
			advice: `token.FromAuthorization("Token", "Bearer")`, cure: token.FromAuthorization("Token", "Bearer"),
		},
		"no scheme": {
			header: http.Header{"Authorization": {raw}},
			advice: `token.FromHeader("Authorization")`, cure: token.FromHeader("Authorization"),
		},
		"another header": {
			header: http.Header{"X-Token": {raw}}, advice: "token.FromHeader", cure: token.FromHeader("X-Token"),
		},
		"another scheme in a header": {
			header: http.Header{"X-Token": {"JWT " + raw}}, reads: token.Schemes{}.FromHeader("X-Token"),
			advice: "token.Schemes", cure: token.Schemes{"JWT"}.FromHeader("X-Token"),
		},
		"a cookie": {
			header: http.Header{"Cookie": {"jwt=" + raw}}, advice: "token.FromCookie", cure: token.FromCookie("jwt"),
		},
		"the query": {target: "?jwt=" + raw, advice: "token.FromQuery", cure: token.FromQuery("jwt")},
	} {
		// A framework's recipe answers errors itself.
		ownAnswer := token.ErrorHandler(func(w http.ResponseWriter, _ *http.Request, err error) {
			w.WriteHeader(token.Status(err))
		})
		routes := map[string]func(*guard.Guard) http.Handler{
			"Protect": func(g *guard.Guard) http.Handler { return me(g) },
			"Logout":  func(g *guard.Guard) http.Handler { return http.HandlerFunc(g.Logout) },
			"recipe":  func(g *guard.Guard) http.Handler { return g.Middleware(ownAnswer)(me(g)) },
		}
		for routeName, route := range routes {
			t.Run(name+"/"+routeName, func(t *testing.T) {
				send := func(place token.Extractor) (status int, logged string) {
					var log bytes.Buffer
					cfg := guard.Config{Logger: slog.New(slog.NewJSONHandler(&log, nil))}
					if place != nil {
						cfg.TokenFrom = []token.Extractor{place}
					}
					r, w := httptest.NewRequest(http.MethodPost, "/"+c.target, nil), httptest.NewRecorder()
					maps.Copy(r.Header, c.header)
					route(newGuard(t, rescindtest.NewNode(time.Now), cfg)).ServeHTTP(w, r)
					return w.Code, strings.ReplaceAll(log.String(), `\"`, `"`)
				}

				_, logged := send(c.reads)
				namesCure := strings.Contains(logged, c.advice) && strings.Contains(logged, "guard.Config.TokenFrom")
				if !namesCure || strings.Contains(logged, "checks.token") {
					t.Errorf("want %s in TokenFrom, and no setting of the server, in the log: %s", c.advice, logged)
				}
				if status, _ := send(c.cure); status != http.StatusOK {
					t.Errorf("after the cure the status is %d, want 200", status)
				}
			})
		}
	}
}

func TestCheckNamesASchemeBeforeTheToken(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		wantText(t, errOf(g.Check(t.Context(), "Token "+mint(claims{"sub": "ada"}))), "another scheme")
	})
}
