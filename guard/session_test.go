package guard_test

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"rescind"
	"rescind/cluster"
	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
)

func TestLogoutSessionEndsOneDevice(t *testing.T) {
	for claim, cfg := range map[string]guard.Config{
		"sid": {}, "device": {Issuer: token.TrustedIssuer{SessionClaim: "device"}},
	} {
		withGuard(t, cfg, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
			phone, laptop := mint(claims{"sub": "ada", claim: 41}), mint(claims{"sub": "ada", claim: 42})
			want(t, call(me(g), "/", phone), 200, "ada")
			wantErr(t, g.LogoutSession(t.Context(), "41"), nil)
			wantErr(t, g.LogoutSession(t.Context(), "41"), nil)
			want(t, call(me(g), "/", phone), 401, "revoked")
			want(t, call(me(g), "/", laptop), 200, "ada")

			// A refresh that read the session's row before its deletion mints a token afterwards.
			want(t, call(me(g), "/", mint(claims{"sub": "ada", claim: 41, "jti": "late"})), 401, "revoked")
		})
	}
}

func TestLogoutSessionReportsWhatEndsNothing(t *testing.T) {
	withTestKit(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		ctx, raw := t.Context(), mint(claims{"sub": "ada", "session_id": "phone"})
		wantText(t, g.LogoutSession(ctx, ""), "sid must not be empty")
		wantText(t, g.LogoutSession(ctx, rescind.DerivedIDPrefix+"x"), "NUL")
		wantText(t, g.LogoutSession(ctx, strings.Repeat("x", 2000)), "at most 1024")
		wantText(t, g.LogoutSession(ctx, raw), "is a whole token")
		want(t, call(me(g), "/", raw), 200, "ada")
		wantText(t, g.LogoutSession(ctx, "phone"), "Issuer.SessionClaim")

		g.Node().(*rescindtest.Node).SetTrouble(rescindtest.Trouble{Unconfirmed: true})
		wantErr(t, g.LogoutSession(ctx, "phone"), rescind.ErrUnconfirmed)
	})
}

func TestOneUserCannotFillTheListWithSessions(t *testing.T) {
	captureLog(t)
	synctest.Test(t, func(t *testing.T) {
		node := openMember(t, cluster.Config{Memory: &cluster.Memory{}, MaxRevocations: 400})
		g := newGuard(t, node, guard.Config{})
		signOut := g.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if err := g.LogoutSession(r.Context(), r.FormValue("sid")); err != nil {
				token.WriteError(w, err, "api")
			}
		})).ServeHTTP
		eve := mint(claims{"sub": "eve", "sid": "main"})
		for i := range 100 {
			call(signOut, fmt.Sprint("/?sid=", i), eve)
		}
		want(t, call(signOut, "/?sid=next", eve), 429, "")
		if held := node.Status().Revocations[rescind.ScopeSID]; held > 400/32+1 {
			t.Errorf("one user holds %d of 400 records", held)
		}
	})
}
