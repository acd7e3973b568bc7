package auto

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/prometheus/client_golang/prometheus"

	"rescind/guard"
	"rescind/internal/testing/fixtures"
	"rescind/token"
)

// TestMethodsWithEveryStore calls the guard's methods at one replica, and expects their effect at another.
func TestMethodsWithEveryStore(t *testing.T) {
	t.Parallel()
	for _, store := range []string{"memory", "gossipguard", "disk", "jetstream", "strict"} {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			addr := freeAddr()
			environ := []string{withKey, natsURL(t, t.TempDir()), firstDeployment()}
			second := []string{withKey, "RESCIND_CLUSTER_FOLLOW=" + addr}
			via := viaAuto
			if store == "gossipguard" {
				via = viaGossipGuard
			}
			if store == "memory" || store == "gossipguard" {
				second = environ
			} else {
				environ = append(environ, "RESCIND_FOLLOW_LISTEN="+addr, "RESCIND_CLUSTER_JOIN_TIMEOUT=100ms")
			}
			environ = append(environ, map[string][]string{
				"disk": onlyDisk(t), "jetstream": {"RESCIND_STORE_KIND=jetstream"},
				"strict": append(onlyDisk(t), "RESCIND_ONE_TIME_STRICT=true", "RESCIND_ONE_TIME_REPLICAS=1",
					"RESCIND_ONE_TIME_DANGEROUSLY_ASSUME_SYNC=true"),
			}[store]...)
			a, b := via.start(t, environ...), via.start(t, second...)
			useMethods(t, "ada", a.Guard, b.Guard)
			useMethods(t, "bob", b.Guard, a.Guard)
			rotateBySession(t, "phone", a.Guard, b.Guard)
			rotateBySession(t, "laptop", b.Guard, a.Guard)
		})
	}
}

func issueFor(user, kind string) guard.Claims {
	c := guard.Claims{IssuedAt: time.Now().Truncate(time.Second), ExpiresAt: time.Now().Add(time.Hour)}
	c.Raw = must(jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"sub": user, "sid": user, "jti": "1", "type": kind, "iat": c.IssuedAt.Unix(), "exp": c.ExpiresAt.Unix(),
	}).SignedString(app.Secret))
	return c
}

func useMethods(t *testing.T, user string, here, there *guard.Guard) {
	ctx, access, refresh := t.Context(), issueFor(user, "access"), issueFor(user, "refresh")
	arrives := func(c guard.Claims) {
		t.Helper()
		fixtures.Eventually(t, "a refusal", func() bool { return errors.Is(there.CheckClaims(ctx, c), token.ErrRevoked) })
	}
	stream, cancel := there.UntilLogout(ctx, must(there.Check(ctx, access.Raw)))
	defer cancel()

	must(here.Rotate(ctx, refresh.Raw))
	arrives(refresh)
	must(there.Rotate(ctx, refresh.Raw))

	var link guard.Claims
	fixtures.Eventually(t, "a link works", func() bool {
		link = issueFor(user, "link "+rand.Text()) // A strict use that times out may still have consumed its link.
		return here.UseOnce(ctx, link) == nil
	})
	arrives(link)
	expectError(t, there.UseOnce(ctx, link), "used before")

	must(there.ParseWithClaims(ctx, access.Raw, jwt.MapClaims{}))
	fixtures.Eventually(t, "the logout is confirmed", func() bool { return here.LogoutClaims(ctx, access) == nil })
	<-stream.Done()
	expectError(t, context.Cause(stream), "revoked")

	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(Metrics(there))
	if all := fmt.Sprint(must(registry.Gather())); !strings.Contains(all, "rescind_ready") {
		t.Errorf("the metrics are %s", all)
	}
}

func TestUseOnceIsStrictIfTheMemberIs(t *testing.T) {
	t.Parallel()
	addr := freeAddr()
	member := start(t, append(onlyDisk(t), withKey, natsURL(t, ""), "RESCIND_FOLLOW_LISTEN="+addr,
		"RESCIND_CLUSTER_JOIN_TIMEOUT=100ms", "RESCIND_ONE_TIME_STRICT=true")...)
	for _, r := range []*running{member, start(t, withKey, "RESCIND_CLUSTER_FOLLOW="+addr)} {
		if err := r.UseOnce(t.Context(), issueFor("ada", "link")); token.Status(err) != 503 {
			t.Errorf("without JetStream, a strict use returns %v", err)
		}
	}
}
