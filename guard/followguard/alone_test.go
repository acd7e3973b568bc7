package followguard_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/guard"
	"rescind/guard/auto"
	"rescind/guard/followguard"
	"rescind/rescindtest"
)

// playLogouts ends tokens of the given lifetime in each way. It needs virtual time.
func playLogouts(t *testing.T, g *guard.Guard, lifetime time.Duration) {
	t.Helper()
	login := func(user string) string {
		return sign(t, lifetime, jwt.MapClaims{"sub": user, "sid": user + time.Now().String(), "iat": time.Now().Unix()})
	}
	ada, bob, eve := login("ada"), login("bob"), login("eve")
	awaitCheck(t, g, ada, nil)

	must(t, g.LogoutToken(t.Context(), ada))
	must(t, g.LogoutUser(t.Context(), "bob"))
	awaitCheck(t, g, login("bob"), nil)
	must(t, g.Suspend(t.Context(), "eve"))
	time.Sleep(2 * time.Second)
	awaitCheck(t, g, login("eve"), rescind.ErrRevoked)
	must(t, g.Reinstate(t.Context(), "eve"))
	awaitCheck(t, g, login("eve"), nil)

	until := time.Now().Add(time.Minute).Truncate(time.Second)
	must(t, g.SuspendUntil(t.Context(), "eve", until))
	if status, err := g.UserStatus("eve"); err != nil || !status.Until.Equal(until) {
		t.Errorf("the status is %+v with the error %v, want a ban until %v", status, err, until)
	}

	for _, raw := range []string{ada, bob, eve} {
		awaitCheck(t, g, raw, rescind.ErrRevoked)
	}
}

// lifetimes has the lifetime of the tokens for each guard.Config.Lifetime.
var lifetimes = map[time.Duration]time.Duration{
	0:                        rescind.MaxLifetimeLimit,
	time.Hour:                time.Hour,
	rescind.MaxLifetimeLimit: rescind.MaxLifetimeLimit,
}

func TestGuardWithoutAParent(t *testing.T) {
	for configured, lifetime := range lifetimes {
		synctest.Test(t, func(t *testing.T) {
			var log bytes.Buffer
			g, err := followguard.Open(t.Context(), guard.Config{
				Secret:   secret,
				Lifetime: configured,
				Logger:   slog.New(slog.NewTextHandler(&log, nil)),
				Getenv:   func(name string) string { return map[string]string{"RESCIND_CLUSTER_FOLLOW": "none"}[name] },
			})
			must(t, err)
			defer g.Close()

			playLogouts(t, g, lifetime)
			wantError(t, g.Node().(interface{ Promise() error }).Promise(), "no other service's logout")
			g.Close()
			if strings.Count(log.String(), "WARN") != 1 || !strings.Contains(log.String(), "no other service's logout") {
				t.Errorf("want one warning, got %s", &log)
			}
		})
	}
}

func TestGuardOnTheTestKitTakesAnyLifetime(t *testing.T) {
	for configured, lifetime := range lifetimes {
		synctest.Test(t, func(t *testing.T) {
			cfg := guard.Config{Secret: secret, Lifetime: configured}
			g, err := guard.New(t.Context(), rescindtest.NewNode(time.Now), cfg)
			must(t, err)
			defer g.Close()
			playLogouts(t, g, lifetime)
		})
	}
}

func TestSettingsWithoutAParent(t *testing.T) {
	t.Parallel()
	const none = "CLUSTER_FOLLOW=none"
	mustOpen(t, followguard.Open, guard.Config{}, "CLUSTER_FOLLOW=\"none\"\r", "FOLLOW_KEY=x", "CHECKS_ON_STALE=serve")
	_, err := tryOpen(t.Context(), followguard.Open, guard.Config{}, none, "TOKENS_CACHE_SIZE=0")
	wantError(t, err, "RESCIND_TOKENS_CACHE_SIZE")

	for _, value := range []string{"reject", "strict"} {
		_, err := tryOpen(t.Context(), followguard.Open, guard.Config{}, none, "CHECKS_ON_STALE="+value)
		wantError(t, err, "RESCIND_CHECKS_ON_STALE (environment): remove it")
	}
	_, err = tryOpen(t.Context(), followguard.Open, guard.Config{}, none+",login:7947", "FOLLOW_KEY="+key)
	wantError(t, err, "only as the whole value")
	for _, lifetime := range []time.Duration{0, time.Hour} {
		_, err = tryOpen(t.Context(), auto.Open, guard.Config{Lifetime: lifetime}, none)
		wantError(t, err, "only with package guard/followguard")
	}
}
