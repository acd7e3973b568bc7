package followguard_test

import (
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/guard/followguard"
	"rescind/token"
)

func TestAFollowerInheritsIgnoreAuthTime(t *testing.T) {
	t.Parallel()
	p := newParent(t, guard.Config{Issuer: token.TrustedIssuer{IgnoreAuthTime: true}})
	login := time.Now().Add(-time.Minute).Unix()
	must(t, answered(func() error { return p.LogoutUser(t.Context(), "ada") }))
	silent := sign(t, time.Minute, jwt.MapClaims{"sub": "ada", "iat": time.Now().Unix(), "auth_time": login})

	awaitCheck(t, mustOpen(t, followguard.Open, guard.Config{}, p.follow()...), silent, nil)
	own := guard.Config{Issuer: token.TrustedIssuer{AuthTime: true}}
	awaitCheck(t, mustOpen(t, followguard.Open, own, p.follow()...), silent, token.ErrRevoked)
}
