package guard_test

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/token"
)

// A client that has lost the answer to a refresh holds only a retired token.

func TestARetryableTokenLogsOutEverywhere(t *testing.T) {
	withTestKit(t, guard.Config{RetryUntilUsed: true}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		phone := refreshToken("phone")
		time.Sleep(time.Minute)
		laptop := refreshToken("laptop")
		refreshLater(t, g, phone, "phone")
		time.Sleep(time.Minute)
		want(t, call(g.LogoutEverywhere, "/", phone), 200, "")
		wantErr(t, errOf(g.Rotate(t.Context(), laptop)), token.ErrRevoked)
	})
}

func TestARetiredRefreshCookieBlocksNothing(t *testing.T) {
	cfg := guard.Config{TokenFrom: []token.Extractor{token.FromCookie("jwt"), token.FromCookie("renew")}}
	withTestKit(t, cfg, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		renew, access := refreshToken("phone"), mint(claims{"sub": "ada", "sid": "phone"})
		stream, stop := g.UntilLogout(t.Context(), must(g.Check(t.Context(), access)).WithOthers([]string{renew}))
		defer stop()
		refreshLater(t, g, renew, "phone")
		synctest.Sleep(time.Minute)
		wantErr(t, context.Cause(stream), nil)
		if status, left := visit(g, "jwt="+access+"\nrenew="+renew); status != 200 || left != "jwt renew" {
			t.Errorf("got %d, and the browser keeps %q", status, left)
		}
	})
}

func TestARetiredAccessCookieIsClearedOnceItCannotBeRepeated(t *testing.T) {
	cfg := inCookieToo
	cfg.Issuer.RefreshWindow = time.Hour
	withTestKit(t, cfg, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		raw := mint(claims{"sub": "ada", "sid": "phone"})
		refreshLater(t, g, raw, "phone")
		for _, want := range []string{"jwt", ""} {
			if status, left := visit(g, "jwt="+raw, token.Optional()); status != 401 || left != want {
				t.Errorf("got %d, and the browser keeps %q, want %q", status, left, want)
			}
			time.Sleep(time.Minute)
		}
	})
}

func TestARespelledRetiredTokenIsRefused(t *testing.T) {
	refreshSecret := []byte("another secret, for refresh tokens only")
	withTestKit(t, guard.Config{RefreshSecret: refreshSecret}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		raw := must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims{
			"sub": "ada", "sid": "phone", "jti": "first", "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix(),
		}).SignedString(refreshSecret))
		refreshLater(t, g, raw, "phone")
		last := len(raw) - 1
		wantErr(t, g.CheckClaims(t.Context(), own(raw[:last]+string(raw[last]+1))), token.ErrReused)
	})
}

func TestAForgedTokenDoesNotHideAnUnreadRefreshToken(t *testing.T) {
	withTestKit(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		renew, forged := refreshToken("phone"), mint(claims{"sub": "ada"})+"AAAA"
		want(t, call(g.Logout, "/", forged), 401, "")
		want(t, call(g.Logout, "/?refresh_token="+renew, forged), 400, "query")
		for name, value := range map[string]string{"Cookie": "renew=" + renew, "X-Refresh-Token": renew} {
			want(t, callWith(g.Logout, http.Header{"Authorization": {"Bearer " + forged}, name: {value}}), 400, "not read")
		}

		consumed, w := httptest.NewRequest("POST", "/", strings.NewReader("")), httptest.NewRecorder()
		consumed.ContentLength = -1 // The body was chunked.
		g.Logout(w, consumed)
		want(t, w, 400, "consumed")
	})
}

func TestACrossSiteLogoutReportsACookieThatItCannotRead(t *testing.T) {
	cfg := guard.Config{TokenFrom: []token.Extractor{token.Bearer, token.FromCookie("renew")}}
	withTestKit(t, cfg, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		want(t, callWith(g.Logout, http.Header{
			"Authorization": {"Bearer " + mint(claims{"sub": "ada"})}, "Sec-Fetch-Site": {"cross-site"},
			"Cookie": {"renew=" + refreshToken("phone") + `; renew=a"b`},
		}), 403, "another site")
	})
}
