package sqlstore

import (
	"crypto/rand"
	"errors"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/cluster"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/guard"
	"rescind/internal/storage/sqllog"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

// mintRefresh mints a refresh token of the given session and age.
func mintRefresh(t *testing.T, session string, age time.Duration) string {
	now := time.Now()
	return must(jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"sub": "ann", "sid": session, "jti": rand.Text(), "token_type": "refresh",
		"iat": now.Add(-age).Unix(), "exp": now.Add(30 * time.Minute).Unix(),
	}).SignedString(secret))(t)
}

// isQuick reports whether write returns sooner than the wait for a replica that never acknowledges would end. A write
// that waits is never quick. A busy machine can make any other write slow too, so only a quick write proves something.
func isQuick(write func()) bool {
	began := time.Now()
	write()
	return time.Since(began) < sqllog.FreshFor
}

// wantNoWait repeats write until it is quick, so that a spell of load delays the test but does not fail it.
func wantNoWait(t *testing.T, what string, write func()) {
	t.Helper()
	fixtures.Eventually(t, what+" does not wait for the other replica", func() bool { return isQuick(write) })
}

func wantWait(t *testing.T, what string, write func()) {
	t.Helper()
	if isQuick(write) {
		t.Errorf("%s does not wait for the other replica", what)
	}
}

func guardOf(t *testing.T, node guard.Node, retry bool) *guard.Guard {
	cfg := guard.Config{Secret: secret, Lifetime: time.Hour, RetryUntilUsed: retry, Logger: new(logbook).logger()}
	cfg.AllowMissing = []string{"sid"}
	g := must(guard.New(t.Context(), node, cfg))(t)
	t.Cleanup(func() { g.Close() })
	return g
}

// openWithSilentPeer opens a replica beside another. Without gossip, neither acknowledges the other's records.
func openWithSilentPeer(t *testing.T, d *sqltest.Database, changes ...func(*cluster.Config)) replica {
	open(t, d)
	return open(t, d, changes...)
}

func TestRotateWaitsForReplicasOnlyToEndASession(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		r := openWithSilentPeer(t, d)
		for _, retry := range []bool{false, true} {
			g := guardOf(t, r.Node, retry)
			rotate := func(raw string) { must(g.Rotate(t.Context(), raw))(t) }
			wantNoWait(t, "an old token", func() { rotate(mintRefresh(t, rand.Text(), 5*time.Minute)) })
			wantNoWait(t, "a young token", func() { rotate(mintRefresh(t, rand.Text(), 0)) })
			wantNoWait(t, "a token without a session", func() { rotate(mintRefresh(t, "", 0)) })

			session := rand.Text()
			rotate(mintRefresh(t, session, 5*time.Minute))
			wantWait(t, "a replay", func() {
				if _, err := g.Rotate(t.Context(), mintRefresh(t, session, 10*time.Minute)); !errors.Is(err, token.ErrReused) {
					t.Errorf("a replay gets %v", err)
				}
			})
		}
	})
}

func TestRotateAtAFollowerWaitsOnlyForTheCommit(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		r := openWithSilentPeer(t, d, func(c *cluster.Config) { c.Followers = &cluster.Followers{Listen: "127.0.0.1:0"} })
		f := must(follower.Open(t.Context(), follower.Config{
			Parents: []string{r.FollowAddr()},
			Key:     stream.DeriveKeys(clusterKey, "rescind").FollowerText(),
			Logger:  r.log.logger(),
		}))(t)
		defer f.Close()

		g := guardOf(t, f, false)
		wantNoWait(t, "a rotation", func() { must(g.Rotate(t.Context(), mintRefresh(t, rand.Text(), 5*time.Minute)))(t) })
	})
}

// withoutCounters hides that a node keeps counters, so that an issuer stores a record for each refresh.
type withoutCounters struct{ token.Checker }

func TestAnIssuersRefreshWaitsForReplicasOnlyToEndASession(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		r := openWithSilentPeer(t, d)
		for name, cfg := range map[string]issuer.Config{
			"a refresh":                  {Checker: r.Node},
			"a strict refresh":           {Checker: r.Node, StrictRefresh: r.Node},
			"a refresh without counters": {Checker: withoutCounters{r.Node}},
		} {
			cfg.Issuer = "https://shop.example"
			cfg.Keys = must(signing.Generate())(t)
			cfg.Revoker = r.Node
			cfg.Logger = r.log.logger()
			sessions := must(issuer.New(cfg))(t)

			first := must(sessions.Login(t.Context(), "ann", issuer.LoginOptions{}))(t)
			held := must(sessions.Refresh(t.Context(), first.RefreshToken))(t)
			wantNoWait(t, name, func() { held = must(sessions.Refresh(t.Context(), held.RefreshToken))(t) })
			wantWait(t, "the reuse after "+name, func() {
				if _, err := sessions.Refresh(t.Context(), first.RefreshToken); !errors.Is(err, token.ErrReused) {
					t.Errorf("the reuse after %s gets %v", name, err)
				}
			})
		}
	})
}

// An issuer ends a session by the greatest value of its counter if the list is full.
func TestOnlyAnExhaustedCounterWaitsForReplicas(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		r := openWithSilentPeer(t, d)
		advance := func(value rescind.Counter) {
			key := rescind.Key{Scope: rescind.ScopeSID, Issuer: "app", ID: rescind.DerivedIDPrefix + rand.Text()}
			must(r.Revoke(t.Context(), rescind.Revocation{Key: key, Counter: value}, rescind.AckDefault))(t)
		}
		wantNoWait(t, "a counter", func() { advance(1) })
		wantWait(t, "an exhausted counter", func() { advance(rescind.MaxCounter) })
	})
}
