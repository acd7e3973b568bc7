package guard_test

import (
	"bytes"
	"context"
	"testing"
	"time"

	"rescind/guard"
	"rescind/token"
)

// Such a token has no entry in the verifier's cache, and no text that the verifier has kept.
func TestEachMethodForAnOwnParserJudgesTimesAndLogouts(t *testing.T) {
	type method func(*guard.Guard, context.Context, guard.Claims) error
	methods := []method{(*guard.Guard).CheckClaims, (*guard.Guard).UseOnce, (*guard.Guard).LogoutClaims}
	formats := map[string]func(issued time.Time) string{
		"opaque": func(time.Time) string { return "a reset link" },
		"JWT": func(issued time.Time) string {
			return mint(claims{"iat": issued.Unix(), "exp": issued.Add(time.Hour).Unix()})
		},
	}

	for _, c := range []struct {
		name        string
		age         time.Duration // The token lives for an hour.
		isLoggedOut bool
		want        [3]error // These are the results of the methods.
	}{
		{name: "live"},
		{name: "expired", age: 3 * time.Hour, want: [3]error{token.ErrExpired, token.ErrExpired, nil}},
		{name: "early", age: -time.Hour, want: [3]error{token.ErrIssuedInFuture, token.ErrIssuedInFuture, nil}},
		{name: "logged out", isLoggedOut: true, want: [3]error{token.ErrRevoked, token.ErrRevoked, nil}},
	} {
		for format, issue := range formats {
			t.Run(c.name+" "+format, func(t *testing.T) {
				for i, call := range methods {
					withGuard(t, guard.Config{OwnParser: true}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
						issued := time.Now().Add(-c.age)
						own := guard.Claims{Raw: issue(issued), User: "ada", IssuedAt: issued, ExpiresAt: issued.Add(time.Hour)}
						if c.isLoggedOut {
							wantErr(t, g.LogoutClaims(t.Context(), own), nil)
						}
						wantErr(t, call(g, t.Context(), own), c.want[i])
					})
				}
			})
		}
	}
}

func TestTheLogoutOfAnEarlyTokenHoldsWhenItsTimeComes(t *testing.T) {
	withGuard(t, guard.Config{OwnParser: true}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		issued := time.Now().Add(time.Hour)
		early := guard.Claims{Raw: "a reset link", IssuedAt: issued, ExpiresAt: issued.Add(time.Hour)}
		wantErr(t, g.LogoutClaims(t.Context(), early), nil)

		time.Sleep(90 * time.Minute)
		wantErr(t, g.CheckClaims(t.Context(), early), token.ErrRevoked)
	})
}
