package auto

// These tests of package guard need a *cluster.Node or a real disk, which the tests of that package do not link.

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/guard"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/testing/fixtures"
	"rescind/rescindtest"
	"rescind/token"
)

func openMember(t *testing.T, cfg cluster.Config) *cluster.Node {
	cfg.Logger, cfg.EmptyUntil = quiet, fixtures.EmptyUntil()
	cfg.Drivers = drivers.All
	node := must(cluster.Open(t.Context(), cfg))
	t.Cleanup(func() { node.Close() })
	return node
}

func newGuard(t *testing.T, node guard.Node, cfg guard.Config) *guard.Guard {
	g := must(guard.New(t.Context(), node, cfg))
	t.Cleanup(func() { g.Close() })
	return g
}

// expectAnswer sends the token raw to handler. A logout may wait for a minute, because a busy machine can exceed the
// default.
func expectAnswer(t *testing.T, handler http.HandlerFunc, raw string, status int, text string) {
	t.Helper()
	r := httptest.NewRequest(http.MethodPost, "/", nil)
	r.Header.Set("Authorization", "Bearer "+raw)
	w := httptest.NewRecorder()
	handler(w, r)
	if w.Code != status || !strings.Contains(w.Body.String(), text) {
		t.Errorf("got %d %s, want %d with %q", w.Code, w.Body, status, text)
	}
}

// showUser is a protected route that answers with the token's user.
func showUser(g *guard.Guard) http.HandlerFunc {
	return g.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		verified, _ := token.FromContext(r.Context())
		fmt.Fprint(w, verified.Token.Subject)
	})).ServeHTTP
}

func TestRealNodesLackNoAbility(t *testing.T) {
	for _, node := range []guard.Node{new(cluster.Node), new(follower.Node), new(rescindtest.Node)} {
		if missing := nodeapi.Adapt(node).Missing(); missing != nil {
			t.Errorf("%T lacks %v", node, missing)
		}
	}
}

func TestLogoutAtFollowerSurvivesRestart(t *testing.T) {
	t.Parallel()
	key, dir := bytes.Repeat([]byte{7}, 32), t.TempDir()
	member := openMember(t, cluster.Config{
		DataDir: dir, Key: key, Followers: &cluster.Followers{Listen: "127.0.0.1:0"},
	})
	node := must(follower.Open(t.Context(), follower.Config{
		Parents: []string{member.FollowAddr()}, Key: stream.DeriveKeys(key, "rescind").FollowerText(),
	}))
	defer node.Close()
	atMember, atFollower := newGuard(t, member, app), newGuard(t, node, app)

	ada, bob := mint("ada"), mint("bob")
	must(0, fixtures.UntilConfirmed(func() error { return atFollower.LogoutUser(t.Context(), "ada") }))
	expectAnswer(t, showUser(atFollower), mint("ada"), 200, "ada")
	expectAnswer(t, atMember.Logout, bob, 200, "")
	fixtures.Eventually(t, "the follower refuses it", func() bool {
		_, err := atFollower.Check(t.Context(), bob)
		return errors.Is(err, token.ErrRevoked)
	})
	expectAnswer(t, showUser(atFollower), bob, 401, "revoked")

	must(0, member.Close())
	expectAnswer(t, atMember.Ready, "", 503, "")
	restarted := newGuard(t, openMember(t, cluster.Config{DataDir: dir, Key: key}), app)
	expectAnswer(t, showUser(restarted), ada, 401, "revoked")
	expectAnswer(t, showUser(restarted), bob, 401, "revoked")
}

// Each restart gives the user a new quota, so only the list itself can bound the loop.
func TestALoopAcrossRestartsTakesFewRecords(t *testing.T) {
	for _, retry := range []bool{false, true} {
		t.Run(fmt.Sprint("RetryUntilUsed ", retry), func(t *testing.T) {
			var log bytes.Buffer
			cfg := app
			cfg.RetryUntilUsed = retry
			cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
			synctest.Test(t, func(t *testing.T) { refreshAcrossRestarts(t, cfg) })

			for _, unwanted := range []string{"level=ERROR", "costs a record"} {
				if strings.Contains(log.String(), unwanted) {
					t.Errorf("the log has %q:\n%s", unwanted, &log)
				}
			}
		})
	}
}

// refreshToken returns a new refresh token of one session, with the longest lifetime.
func refreshToken() string {
	return must(jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"sub": "ada", "sid": "phone", "jti": rand.Text(), "token_type": "refresh",
		"iat": time.Now().Unix(), "exp": time.Now().Add(app.Lifetime).Unix(),
	}).SignedString(app.Secret))
}

func refreshAcrossRestarts(t *testing.T, cfg guard.Config) {
	const (
		pace              = 200 * time.Millisecond
		maxSessionRecords = 12 // By docs/reference/scale.md, a session takes no more at any pace.
	)
	dir := t.TempDir()
	tokens := []string{refreshToken()}
	var g *guard.Guard
	var node *cluster.Node
	for run := range 4 {
		if run > 0 {
			must(0, g.Close())
			must(0, node.Close())
		}
		node = openMember(t, cluster.Config{DataDir: dir, MaxRevocations: 400})
		g = newGuard(t, node, cfg)
		for range 200 {
			time.Sleep(pace)
			rotate(t, g, tokens[len(tokens)-1], nil)
			tokens = append(tokens, refreshToken())
		}
	}

	usedBefore := func(ago time.Duration) []string { return tokens[:len(tokens)-int(ago/pace)-1] }
	for _, raw := range usedBefore(90 * time.Second) {
		if _, err := g.CheckRefresh(t.Context(), raw); !errors.Is(err, token.ErrReused) {
			t.Errorf("CheckRefresh returned %v, want %v", err, token.ErrReused)
		}
	}

	time.Sleep(time.Minute) // The holdings may be some seconds old.
	issuer := node.Digest(rescind.Key{Scope: rescind.ScopeIss, Issuer: guard.DefaultIssuer}).Issuer()
	if n := node.Holdings()[issuer].Records; n > maxSessionRecords {
		t.Errorf("the session takes %d records", n)
	}

	stolen := usedBefore(71 * time.Second)
	rotate(t, g, stolen[len(stolen)-1], token.ErrReused)
	rotate(t, g, tokens[len(tokens)-1], token.ErrRevoked)
}
