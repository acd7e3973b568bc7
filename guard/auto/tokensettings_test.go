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

// endLongTokens revokes three tokens that live for an hour: one by its user, one by its session and one directly. It
// returns a function that requires a replica to refuse those tokens until they expire.
func (r *running) endLongTokens(t *testing.T) (expectEnded func(*running)) {
	t.Helper()
	ctx, expiry := t.Context(), time.Now().Add(time.Hour)

	// Each user has one session, whose ID is the user's name.
	type login struct{ user, token string }
	logIn := func(user string, exp time.Time) login {
		claims := jwt.MapClaims{"sub": user, "sid": user, "iat": time.Now().Unix(), "exp": exp.Unix()}
		return login{user: user, token: signWith(app.Secret, claims)}
	}
	endedByUser := logIn("ada", expiry)
	endedBySession := logIn("bob", expiry)
	endedDirectly := logIn("eve", expiry)

	err := fixtures.UntilConfirmed(func() error {
		shortInSameSession := logIn(endedBySession.user, time.Now().Add(shortLived.Lifetime/2))
		return errors.Join(
			r.LogoutUser(ctx, endedByUser.user),
			r.LogoutToken(ctx, endedDirectly.token),
			r.LogoutToken(ctx, shortInSameSession.token),
		)
	})
	if err != nil {
		t.Fatal(err)
	}

	return func(replica *running) {
		t.Helper()
		for _, ended := range []login{endedByUser, endedBySession, endedDirectly} {
			replica.expect(t, ended.token, rescind.ErrRevoked)
			until := replica.revokedUntil(rescind.Token{Issuer: "app", Subject: ended.user, Session: ended.user})
			if until.Before(expiry) {
				t.Errorf("the token of %s outlives its revocation by %v", ended.user, expiry.Sub(until))
			}
		}
	}
}

// revokedUntil returns when the last record that applies to the token expires.
func (r *running) revokedUntil(tok rescind.Token) time.Time {
	var until rescind.Millis
	for _, finding := range r.node.(nodeapi.Explainer).Explain(tok) {
		until = max(until, finding.Record.ExpiresAt)
	}
	return until.Time()
}

func signWith(secret []byte, claims jwt.MapClaims) string {
	return must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret))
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
			revoker := member
			if name == "follower" {
				revoker = startWith(t, shortLived, withKey, "RESCIND_CLUSTER_FOLLOW="+parent)
			}
			expectEnded := revoker.endLongTokens(t)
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
				r.expect(t, signWith(app.Secret, claims), nil)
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

	// Each step starts one replica, and the replicas of the earlier steps keep running. Only the first and the last
	// replica have no secret in common.
	steps := []struct {
		name    string
		secrets [][]byte // The first is Config.Secret, and the rest are Config.OtherSecrets.

		wantNoFindingYet bool // The first replica reports no difference once this step's replica has started.
		wantFindingAtEnd bool // This step's replica reports a difference once all replicas run.
	}{
		{name: "only the old secret", secrets: [][]byte{old}, wantNoFindingYet: true, wantFindingAtEnd: true},
		{name: "add the next secret", secrets: [][]byte{old, next}, wantNoFindingYet: true},
		{name: "swap the secrets", secrets: [][]byte{next, old}, wantNoFindingYet: true},
		{name: "drop the old secret", secrets: [][]byte{next}, wantFindingAtEnd: true},
	}

	var replicas []*running
	for _, step := range steps {
		cfg := guard.Config{Secret: step.secrets[0], OtherSecrets: step.secrets[1:], Lifetime: time.Hour}
		r := via.startWith(t, cfg, environ...)
		replicas = append(replicas, r)

		claims := jwt.MapClaims{"sub": "ada", "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour / 2).Unix()}
		for _, secret := range step.secrets {
			r.expect(t, signWith(secret, claims), nil)
		}
		if step.wantNoFindingYet && replicas[0].reports(cluster.ReasonSecretsDiffer) {
			t.Errorf("the step %q causes a finding", step.name)
		}
	}

	for i, step := range steps {
		r, want := replicas[i], step.wantFindingAtEnd
		fixtures.Eventually(t, "only the replicas without a common secret report it", func() bool {
			return r.reports(cluster.ReasonSecretsDiffer) == want && r.hasLogged("OtherSecrets") == want
		})
		if r.hasLogged(string(old)) || r.hasLogged(string(next)) {
			t.Error("a secret is in the log")
		}
	}
}
