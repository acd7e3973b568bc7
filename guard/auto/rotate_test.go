package auto

import (
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/internal/network/embedded"
	"rescind/internal/testing/fixtures"
	"rescind/token"
)

// refreshOf returns a refresh token of the given age. The session's name is also that of its user.
func refreshOf(session string, age time.Duration) string {
	return must(jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"sub": "user of " + session, "sid": session, "jti": rand.Text(), "token_type": "refresh",
		"iat": time.Now().Add(-age).Unix(), "exp": time.Now().Add(time.Hour).Unix(),
	}).SignedString(app.Secret))
}

func rotate(t *testing.T, g *guard.Guard, raw string, want error) {
	t.Helper()
	if _, err := g.Rotate(t.Context(), raw); !errors.Is(err, want) {
		t.Errorf("Rotate returned %v, want %v", err, want)
	}
}

func awaitRetired(t *testing.T, g *guard.Guard, raw string) {
	t.Helper()
	fixtures.Eventually(t, "the token is retired", func() bool {
		_, err := g.CheckRefresh(t.Context(), raw)
		return errors.Is(err, token.ErrReused)
	})
}

// rotateBySession shows that the counters of a rotation at one node retire an older token at another.
func rotateBySession(t *testing.T, session string, here, there *guard.Guard) {
	t.Helper()
	older, used := refreshOf(session, time.Hour), refreshOf(session, 15*time.Minute)
	rotate(t, here, used, nil)
	awaitRetired(t, there, used)
	rotate(t, there, older, token.ErrReused)
	rotate(t, there, refreshOf(session, 0), token.ErrRevoked)
}

func TestCountersSurviveATotalRestart(t *testing.T) {
	t.Parallel()
	const shortWait = "RESCIND_CLUSTER_JOIN_TIMEOUT=100ms"
	for name, environ := range map[string][]string{
		"jetstream": {withKey, natsURL(t, t.TempDir()), "RESCIND_STORE_KIND=jetstream", shortWait, firstDeployment()},
		"disk":      {alone, "RESCIND_DATA_DIR=" + t.TempDir(), firstDeployment()},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, used := start(t, environ...), refreshOf("phone", 15*time.Minute)
			rotate(t, r.Guard, used, nil)
			r.stop(t)
			r = start(t, environ...)
			awaitRetired(t, r.Guard, used)
			rotate(t, r.Guard, refreshOf("phone", 0), nil)
			rotate(t, r.Guard, refreshOf("phone", time.Hour), token.ErrReused)
		})
	}
}

// A 503 for a token that is retired would make the client retry, and a late retry ends the session.
func TestRotateSucceedsWhileJetStreamIsDown(t *testing.T) {
	t.Parallel()
	server := must(embedded.Start(embedded.Config{Listen: freeAddr(), StoreDir: t.TempDir(), Logger: quiet}))
	defer server.Shutdown()
	r := start(t, withKey, "RESCIND_NATS_URL="+server.ClientURL(), "RESCIND_STORE_KIND=jetstream",
		"RESCIND_CLUSTER_JOIN_TIMEOUT=100ms", "RESCIND_CHECKS_ON_STALE=serve", firstDeployment())
	server.Shutdown()
	for session, age := range map[string]time.Duration{"counted": 15 * time.Minute, "young": 0} {
		raw := refreshOf(session, age)
		rotate(t, r.Guard, raw, nil)
		awaitRetired(t, r.Guard, raw)
	}
	defer r.Guard.Close() // Its error reports the records that it could not store.
}

func TestSkippedRotationsAreACriticalFinding(t *testing.T) {
	t.Parallel()
	addr, tokenFile := freeAddr(), filepath.Join(t.TempDir(), "admin.token")
	fixtures.ReplaceFile(t, tokenFile, adminToken)
	r := start(t, alone, "RESCIND_REVOCATIONS_MAX=40",
		"RESCIND_ADMIN_ADDR="+addr, "RESCIND_ADMIN_TOKEN_FILE="+tokenFile)
	isFound := func() bool {
		_, status := ask("GET", "http://"+addr+"/v1/cluster", "")
		return strings.Contains(status, `"name":"rotations-skipped","severity":"critical"`)
	}
	for i := range 40 {
		if i == 10 && isFound() { // Each of these sessions takes two records.
			t.Error("the finding appears on a list that is half full")
		}
		rotate(t, r.Guard, refreshOf(fmt.Sprint("s", i), 0), nil)
	}
	if !isFound() {
		t.Error(ask("GET", "http://"+addr+"/v1/cluster", ""))
	}
}
