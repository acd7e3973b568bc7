package guard_test

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
)

func TestRotateRetiresOnlyThatToken(t *testing.T) {
	for name, extra := range map[string]claims{
		"no jti": {}, "one jti for all": {"jti": "1"}, "no iat": {"iat": nil}, "an access token": {"token_type": nil},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := guard.Config{Issuer: token.TrustedIssuer{RefreshWindow: time.Hour}}
			withGuard(t, cfg, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
				issue := func(sid string, n int) string {
					return mint(merged(claims{"sub": "ada", "sid": sid, "n": n, "token_type": "refresh"}, extra))
				}
				ctx, first, second, laptop := t.Context(), issue("phone", 1), issue("phone", 2), issue("laptop", 1)
				time.Sleep(time.Minute)
				for range 3 { // A repeat does not prolong the ten seconds.
					wantErr(t, errOf(g.Rotate(ctx, first)), nil)
					time.Sleep(4 * time.Second)
				}
				wantErr(t, errOf(g.CheckRefresh(ctx, first)), token.ErrRevoked)
				wantErr(t, g.CheckClaims(ctx, own(first)), token.ErrRevoked)
				wantErr(t, errOf(g.CheckRefresh(ctx, second)), nil)
				wantErr(t, errOf(g.Rotate(ctx, first)), token.ErrReused)
				wantErr(t, errOf(g.Rotate(ctx, second)), token.ErrRevoked)

				wantErr(t, errOf(g.Rotate(ctx, laptop)), nil)
				wantErr(t, g.LogoutToken(ctx, laptop), nil)
				wantErr(t, errOf(g.Rotate(ctx, laptop)), token.ErrRevoked)
			})
		})
	}
}

func TestRetiredTokenCannotEndLaterLogins(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		stolen := mint(claims{"sub": "ada", "sid": "phone", "token_type": "refresh"})
		wantErr(t, errOf(g.Rotate(t.Context(), stolen)), nil)
		time.Sleep(time.Minute)
		later := mint(claims{"sub": "ada", "sid": "laptop"})
		want(t, call(g.LogoutEverywhere, "/", stolen), 403, "")
		want(t, call(me(g), "/", later), 200, "ada")
	})
}

func TestRotateWhileTheNodeHasTrouble(t *testing.T) {
	captureLog(t)
	synctest.Test(t, func(t *testing.T) {
		node := rescindtest.NewNode(time.Now)
		g, raw := newGuard(t, node, guard.Config{}), mint(claims{"sub": "ada", "sid": "s", "token_type": "refresh"})
		for _, step := range []struct {
			trouble rescindtest.Trouble
			want    error
		}{
			{rescindtest.Trouble{Refusal: rescind.ErrFull}, nil}, // The token is not retired.
			{rescindtest.Trouble{Refusal: rescind.ErrIsolated}, rescind.ErrIsolated},
			{rescindtest.Trouble{Stale: true}, rescind.ErrStale},
			{rescindtest.Trouble{Unconfirmed: true}, nil},
			{rescindtest.Trouble{Unconfirmed: true}, rescind.ErrUnconfirmed}, // the end of the session
			{rescindtest.Trouble{}, token.ErrRevoked},
		} {
			node.SetTrouble(step.trouble)
			wantErr(t, errOf(g.Rotate(t.Context(), raw)), step.want)
			time.Sleep(time.Minute)
		}
	})
}
