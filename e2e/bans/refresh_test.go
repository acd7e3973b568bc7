package bans

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/follow/stream"
	"rescind/guard"
	"rescind/guard/auto"
	"rescind/guard/followguard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

// A refresh token that lacks the UserClaim is ended by a record of its own.
func TestABanEndsARefreshTokenAtAFollowerBeforeItReturns(t *testing.T) {
	t.Parallel()
	db := sqltest.New(t, sqltest.Postgres)
	key, feed := []byte("T4nE8uY2oI6pA1sD5fG9hJ3kL7zX0cVb"), launch.FreeAddr(t)
	open := func(open func(context.Context, guard.Config) (*guard.Guard, error), cfg guard.Config,
		env map[string]string,
	) *guard.Guard {
		cfg.Getenv = func(name string) string { return env[name] }
		g, err := open(t.Context(), cfg)
		launch.Must(t, err)
		t.Cleanup(func() { g.Close() })
		return g
	}

	cfg := guard.Config{Secret: []byte(sharedSecret), UserClaim: "id", Lifetime: time.Hour, Logger: quiet}
	cfg.AllowMissing = []string{"sid"}
	withDatabase := cfg
	withDatabase.DB = openPool(t, db)
	parent := open(auto.Open, withDatabase, map[string]string{
		"RESCIND_CLUSTER_KEY":   base64.StdEncoding.EncodeToString(key),
		"RESCIND_FOLLOW_LISTEN": feed,
		"RESCIND_GOSSIP_OFF":    "true",
	})
	follower := open(followguard.Open, cfg, map[string]string{
		"RESCIND_CLUSTER_FOLLOW": feed,
		"RESCIND_FOLLOW_KEY":     stream.DeriveKeys(key, "rescind").FollowerText(),
	})

	sign := func(claims jwt.MapClaims) string {
		claims["iat"] = time.Now().Unix()
		claims["exp"] = time.Now().Unix() + 600
		raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(cfg.Secret)
		launch.Must(t, err)
		return raw
	}
	for i := range 100 {
		user, sub := fmt.Sprint(i), fmt.Sprint("name", i)
		access := sign(jwt.MapClaims{"id": user, "sub": sub})
		refresh := sign(jwt.MapClaims{"sub": sub, "token_type": "refresh"})
		fixtures.Eventually(t, "both tokens pass", func() bool {
			_, accessErr := parent.Check(t.Context(), access)
			_, refreshErr := follower.CheckRefresh(t.Context(), refresh)
			return accessErr == nil && refreshErr == nil
		})

		fixtures.Eventually(t, "the ban succeeds", func() bool { return parent.Suspend(t.Context(), user) == nil })
		if _, err := follower.CheckRefresh(t.Context(), refresh); !errors.Is(err, token.ErrRevoked) {
			t.Fatalf("after ban %d, the follower's check of the refresh token returns %v", i, err)
		}
	}
}
