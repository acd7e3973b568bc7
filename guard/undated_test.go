package guard_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind/guard"
	"rescind/internal/testing/fixtures"
	"rescind/rescindtest"
	"rescind/token"
)

// These tests cover an application whose tokens have no iat, and last an hour or, with "remember me", a month.
const month = 30 * 24 * time.Hour

func withTwoLifetimes(t *testing.T, accessLifetime time.Duration, test func(*testing.T, *guard.Guard, *bytes.Buffer)) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		g := must(guard.New(t.Context(), rescindtest.NewNode(time.Now), guard.Config{
			Secret:       secret,
			Lifetime:     month,
			AllowMissing: []string{"iat"},
			Issuer:       token.TrustedIssuer{AccessLifetime: accessLifetime},
			Logger:       slog.New(slog.NewTextHandler(&log, nil)),
		}))
		defer g.Close()
		test(t, g, &log)
	})
}

func withoutIat(life time.Duration) string {
	return mint(claims{"sub": "ada", "iat": nil, "exp": in(life)})
}

func TestTooShortAnAccessLifetimeNamesItsCure(t *testing.T) {
	t.Parallel()
	withTwoLifetimes(t, time.Hour, func(t *testing.T, g *guard.Guard, log *bytes.Buffer) {
		const cure = "if such tokens have several lifetimes, leave guard.Config.Issuer.AccessLifetime out"
		want(t, call(me(g), "/", withoutIat(time.Hour)), 200, "")
		life := fixtures.Sample(4*time.Hour, month) // The guard works in each virtual second.
		remembered := withoutIat(life)
		want(t, call(me(g), "/", remembered), 401, "lives longer")
		wantText(t, errOf(g.Check(t.Context(), remembered)), cure)
		if strings.Count(log.String(), cure) != 1 {
			t.Errorf("want the cure once; the log has: %s", log)
		}

		// In its last hour the token looks new, and so escapes an earlier logout of its user.
		wantErr(t, g.LogoutUser(t.Context(), "ada"), nil)
		time.Sleep(life - 30*time.Minute)
		want(t, call(me(g), "/", remembered), 200, "")
	})
}

func TestTwoLifetimesWorkWithoutAccessLifetime(t *testing.T) {
	withTwoLifetimes(t, 0, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		both := []string{withoutIat(time.Hour), withoutIat(month)}
		for _, raw := range both {
			want(t, call(me(g), "/", raw), 200, "")
		}

		wantErr(t, g.LogoutUser(t.Context(), "ada"), nil)
		for _, raw := range both {
			want(t, call(me(g), "/", raw), 401, "revoked")
		}

		// A new token for an hour looks almost a month old, until the application adds iat.
		time.Sleep(time.Minute)
		want(t, call(me(g), "/", withoutIat(month)), 200, "")
		want(t, call(me(g), "/", withoutIat(time.Hour)), 401, "no iat")
		want(t, call(me(g), "/", mint(claims{"sub": "ada"})), 200, "")
	})
}
