package auto

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/cluster"
	"rescind/guard"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/testing/fixtures"
)

func (r *running) reports(kind cluster.ReasonKind) bool {
	return cluster.Has(r.node.Status().Reasons, kind)
}

var shortLived = guard.Config{Secret: app.Secret, Lifetime: time.Minute}

// endLongTokens ends, in each way, a token that lives for an hour. It returns a function that requires a replica to
// refuse those tokens until they expire.
func (r *running) endLongTokens(t *testing.T) (expectEnded func(*running)) {
	t.Helper()
	ctx, expiry := t.Context(), time.Now().Add(time.Hour)
	sign := func(user string, exp time.Time) string {
		claims := jwt.MapClaims{"sub": user, "sid": user, "iat": time.Now().Unix(), "exp": exp.Unix()}
		return must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(app.Secret))
	}
	ended := map[string]string{}
	for _, user := range []string{"password", "session", "itself"} {
		ended[user] = sign(user, expiry)
	}
	err := fixtures.UntilConfirmed(func() error {
		return errors.Join(r.LogoutUser(ctx, "password"), r.LogoutToken(ctx, ended["itself"]),
			r.LogoutToken(ctx, sign("session", time.Now().Add(shortLived.Lifetime/2))))
	})
	if err != nil {
		t.Fatal(err)
	}
	return func(at *running) {
		t.Helper()
		for user, raw := range ended {
			at.expect(t, raw, rescind.ErrRevoked)
			var until rescind.Millis
			for _, f := range at.node.(nodeapi.Explainer).Explain(rescind.Token{Issuer: "app", Subject: user, Session: user}) {
				until = max(until, f.Record.ExpiresAt)
			}
			if until.Time().Before(expiry) {
				t.Errorf("%s: the token outlives its revocation by %v", user, expiry.Sub(until.Time()))
			}
		}
	}
}

func TestLoweringLifetimeAndRollingBackRevivesNothing(t *testing.T) {
	t.Parallel()
	eachImport(t, testLoweringLifetimeAndRollingBackRevivesNothing)
}

func testLoweringLifetimeAndRollingBackRevivesNothing(t *testing.T, via entrance) {
	t.Parallel()
	environ := []string{withKey, natsURL(t, "")}
	old := via.startWith(t, app, environ...)
	first := via.startWith(t, shortLived, environ...)
	fixtures.Eventually(t, "both report the difference, and the list has the lifetime", func() bool {
		return old.reports(cluster.ReasonLifetimesDiffer) && first.reports(cluster.ReasonLifetimesDiffer) &&
			first.node.Status().Records > 0
	})
	old.stop(t)
	fixtures.Eventually(t, "the finding clears", func() bool { return !first.reports(cluster.ReasonLifetimesDiffer) })
	if first.hasLogged("lifetime") {
		t.Error("a rollout has logged the difference")
	}
	second := via.startWith(t, shortLived, environ...) // It has never met a replica with the long lifetime.
	expectEnded := second.endLongTokens(t)
	expectEnded(via.startWith(t, app, environ...))
}

func TestAStoreKeepsTheLongestLifetimeThroughATotalRestart(t *testing.T) {
	t.Parallel()
	parent := freeAddr()
	for name, environ := range map[string][]string{
		"disk":     {withKey, alone, "RESCIND_DATA_DIR=" + t.TempDir()},
		"follower": {withKey, alone, "RESCIND_DATA_DIR=" + t.TempDir(), "RESCIND_FOLLOW_LISTEN=" + parent},
		"jetstream": {
			withKey, natsURL(t, t.TempDir()), "RESCIND_STORE_KIND=jetstream", "RESCIND_CLUSTER_JOIN_TIMEOUT=100ms",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			startWith(t, app, environ...).stop(t)
			member := startWith(t, shortLived, environ...)
			entrance := member
			if name == "follower" {
				entrance = startWith(t, shortLived, withKey, "RESCIND_CLUSTER_FOLLOW="+parent)
			}
			expectEnded := entrance.endLongTokens(t)
			member.stop(t)
			expectEnded(startWith(t, app, environ...))
		})
	}
}

func TestCacheSize(t *testing.T) {
	t.Parallel()
	eachImport(t, func(t *testing.T, via entrance) {
		cfg := guard.Config{Secret: app.Secret, Lifetime: time.Hour, CacheSize: 16}
		for variable, want := range map[string]int{"": 16, "32": 32} {
			r := via.startWith(t, cfg, alone, "RESCIND_TOKENS_CACHE_SIZE="+variable)
			for range 1000 {
				claims := jwt.MapClaims{"sub": rand.Text(), "iat": time.Now().Unix(), "exp": time.Now().Unix() + 600}
				r.expect(t, must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(app.Secret)), nil)
			}
			if got := r.Verifier().Report().CacheStats().Tokens; got != want {
				t.Errorf("with the variable %q, the cache holds %d tokens, want %d", variable, got, want)
			}
		}
	})
}

func TestRotatingTheSecret(t *testing.T) {
	t.Parallel()
	eachImport(t, testRotatingTheSecret)
}

func testRotatingTheSecret(t *testing.T, via entrance) {
	t.Parallel()
	secretOf := func(size int) []byte {
		random := make([]byte, size*3/4)
		rand.Read(random)
		return base64.StdEncoding.AppendEncode(nil, random)
	}
	old, next, environ := secretOf(32), secretOf(64), []string{withKey, natsURL(t, "")}
	var steps []*running
	for i, secrets := range [][][]byte{{old}, {old, next}, {next, old}, {next}} {
		r := via.startWith(t, guard.Config{Secret: secrets[0], OtherSecrets: secrets[1:], Lifetime: time.Hour}, environ...)
		steps = append(steps, r)
		claims := jwt.MapClaims{"sub": "ada", "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour / 2).Unix()}
		for _, secret := range secrets {
			r.expect(t, must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret)), nil)
		}
		if i < 3 && steps[0].reports(cluster.ReasonSecretsDiffer) {
			t.Errorf("rollout %d causes a finding", i)
		}
	}
	for i, r := range steps {
		differs := i == 0 || i == 3
		fixtures.Eventually(t, "only the replicas without a common secret report it", func() bool {
			return r.reports(cluster.ReasonSecretsDiffer) == differs && r.hasLogged("OtherSecrets") == differs
		})
		if r.hasLogged(string(old)) || r.hasLogged(string(next)) {
			t.Error("a secret is in the log")
		}
	}
}
