package guard_test

import (
	"bytes"
	"net/http"
	"testing"

	"rescind/guard"
	"rescind/token"
)

func TestWhichTokensCount(t *testing.T) {
	issuer := token.TrustedIssuer{AllowIDTokens: true, RefuseClaims: []string{"tt:1", "reset_for"}}
	withGuard(t, guard.Config{Issuer: issuer}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		access := mint(claims{"iss": "b2c", "sub": "7", "nonce": "n", "events": []string{"concert-12"}, "Sid": "7", "tt": 0})
		want(t, call(me(g), "/me", access), http.StatusOK, "7")
		for _, other := range []claims{{"sub": "7", "tt": 1}, {"sub": "7", "reset_for": "7"}} {
			want(t, call(me(g), "/me", mint(other)), http.StatusUnauthorized, "")
			want(t, call(g.LogoutEverywhere, "/logout", mint(other)), http.StatusUnauthorized, "")
		}
		want(t, call(me(g), "/me", access), http.StatusOK, "7")
		want(t, call(g.Logout, "/logout", access), http.StatusOK, "")
		want(t, call(me(g), "/me", access), http.StatusUnauthorized, "revoked")
	})
}

func TestUserOfStrapiLogsOutEverywhere(t *testing.T) {
	cfg := guard.Config{Issuer: token.TrustedIssuer{Preset: "strapi"}}
	withGuard(t, cfg, func(t *testing.T, g *guard.Guard, log *bytes.Buffer) {
		newer, older := mint(claims{"userId": "7", "sessionId": "a", "type": "access"}), mint(claims{"id": 7})
		want(t, call(g.LogoutEverywhere, "/logout", newer), http.StatusOK, "")
		want(t, call(me(g), "/me", older), http.StatusUnauthorized, "revoked")
		want(t, call(me(g), "/me", mint(claims{"userId": "8", "sessionId": "b", "type": "access"})), http.StatusOK, "8")
		if bytes.Contains(log.Bytes(), []byte("lacks the claim")) {
			t.Errorf("the guard warns: %s", log)
		}
	})
}
