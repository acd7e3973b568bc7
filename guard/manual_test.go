package guard_test

import (
	"bytes"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
)

// These tests run the exceptions that docs/library and the methods' comments state.

func TestAnotherLetterCaseIsAnotherUser(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		raw := mint(claims{"sub": "ada@example.com"})
		want(t, call(me(g), "/", raw), http.StatusOK, "")
		wantErr(t, g.LogoutUser(t.Context(), "Ada@example.com"), nil)
		wantErr(t, g.Suspend(t.Context(), "Ada@example.com"), nil)
		want(t, call(me(g), "/", raw), http.StatusOK, "")
	})
}

func TestATokenThatIsDatedAheadDelaysEveryUsersLogout(t *testing.T) {
	const statedLimit = 32 * time.Second
	for _, ahead := range []time.Duration{0, 15 * time.Second, rescind.MaxClockSkew} {
		withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
			want(t, call(me(g), "/", mint(claims{"sub": "ada", "iat": in(ahead)})), http.StatusOK, "")
			began := time.Now()
			wantErr(t, g.LogoutUser(t.Context(), "bob"), nil)
			if waited := time.Since(began); waited < ahead || waited > min(ahead+time.Second, statedLimit) {
				t.Errorf("after a token that is %v ahead, another user's logout takes %v", ahead, waited)
			}
		})
	}
}

func TestAnEndedTokenSparesNewerTokens(t *testing.T) {
	for hasAuthTime, ofEarlierLogin := range map[bool]error{false: nil, true: token.ErrRevoked} {
		cfg := guard.Config{Issuer: token.TrustedIssuer{IgnoreAuthTime: !hasAuthTime}}
		withGuard(t, cfg, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
			issue := func(session string, loggedIn int64) string {
				return mint(claims{"sub": "ada", "sid": session, "auth_time": loggedIn})
			}
			firstLogin := in(0)
			older := issue("laptop", firstLogin)
			time.Sleep(time.Minute)
			ended := issue("phone", in(0))
			wantErr(t, g.LogoutToken(t.Context(), ended), nil)
			time.Sleep(time.Minute)
			refreshed, laterLogin := issue("laptop", firstLogin), issue("tablet", in(0))

			want(t, call(g.LogoutEverywhere, "/", ended), http.StatusForbidden, "")
			wantErr(t, errOf(g.Check(t.Context(), older)), token.ErrRevoked)
			wantErr(t, errOf(g.Check(t.Context(), refreshed)), ofEarlierLogin)
			wantErr(t, errOf(g.Check(t.Context(), laterLogin)), nil)
		})
	}
}

func TestAReplayWithoutASessionSparesTheSuccessor(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		old := refresh(claims{"sub": "ada", "jti": "1"})
		wantErr(t, errOf(g.Rotate(t.Context(), old)), nil)
		successor := refresh(claims{"sub": "ada", "jti": "2", "sid": "phone"})
		time.Sleep(time.Minute)
		wantErr(t, errOf(g.Rotate(t.Context(), old)), token.ErrReused)
		wantErr(t, errOf(g.Rotate(t.Context(), successor)), nil)
	})
}

func TestTheSecretDecidesTheKindOfAnOldToken(t *testing.T) {
	old := slices.Concat([]byte("old "), secret)
	withGuard(t, guard.Config{RefreshSecret: old}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		oldAccess := mintWith(jwt.SigningMethodHS256, old, claims{"sub": "ada", "token_type": "access"})
		wantErr(t, errOf(g.Check(t.Context(), oldAccess)), token.ErrType)
		wantErr(t, errOf(g.CheckRefresh(t.Context(), oldAccess)), nil)
	})

	misplaced := guard.Config{RefreshSecret: refreshSecret, OtherSecrets: [][]byte{old}}
	withGuard(t, misplaced, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		unmarked := mintWith(jwt.SigningMethodHS256, old, claims{"sub": "ada"})
		wantErr(t, errOf(g.Check(t.Context(), unmarked)), nil)
		wantErr(t, errOf(g.CheckRefresh(t.Context(), unmarked)), token.ErrType)
	})
}

func TestAudienceAppliesToRefreshTokens(t *testing.T) {
	cfg := guard.Config{RefreshSecret: refreshSecret, Issuer: token.TrustedIssuer{Audience: []string{"web"}}}
	withGuard(t, cfg, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		for audience, result := range map[any]error{"web": nil, "auth": token.ErrAudience, nil: token.ErrAudience} {
			marked := refresh(claims{"sub": "ada", "aud": audience})
			wantErr(t, errOf(g.CheckRefresh(t.Context(), marked)), result)
			signed := mintWith(jwt.SigningMethodHS256, refreshSecret, claims{"sub": "ada", "aud": audience})
			wantErr(t, errOf(g.CheckRefresh(t.Context(), signed)), result)
		}
	})
}

func TestAGuardDatesTokensWithoutIatAfterALift(t *testing.T) {
	for accessLifetime, ofOneHour := range map[time.Duration]error{0: token.ErrRevoked, time.Hour: nil} {
		cfg := guard.Config{Issuer: token.TrustedIssuer{AccessLifetime: accessLifetime}}
		withGuard(t, cfg, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
			wantErr(t, g.Suspend(t.Context(), "ada"), nil)
			wantErr(t, g.Reinstate(t.Context(), "ada"), nil)
			wantErr(t, errOf(g.Check(t.Context(), withoutIat(time.Hour))), ofOneHour)
			if accessLifetime == 0 {
				wantErr(t, errOf(g.Check(t.Context(), withoutIat(lifetime))), nil)
			}
		})
	}
}

func TestAVerifierRefusesTokensWithoutIatForTenYearsAfterALift(t *testing.T) {
	const year = 365 * 24 * time.Hour
	for accessLifetime, result := range map[time.Duration]error{0: token.ErrRevoked, time.Hour: nil} {
		synctest.Test(t, func(t *testing.T) {
			kit := rescindtest.New(t, token.TrustedIssuer{
				Issuer: "app", AllowNoIss: true, HS256Secret: secret, Algorithms: []string{"HS256"},
				AccessLifetime: accessLifetime,
			})
			ctx := t.Context()
			must(kit.Node.Suspend(ctx, rescind.Suspension{Issuer: "app", Subject: "ada"}, rescind.AckDefault))
			must(kit.Node.Reinstate(ctx, rescind.Reinstatement{Issuer: "app", Subject: "ada"}, rescind.AckDefault))

			for _, later := range []time.Duration{time.Second, 10 * year} {
				kit.Clock.Advance(later)
				raw := mint(claims{"sub": "ada", "iat": nil, "exp": kit.Clock.Now().Add(time.Hour).Unix()})
				wantErr(t, errOf(kit.Verifier.Verify(raw)), result)
			}
		})
	}
}

func TestATokenWithoutExpLivesForLifetime(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		wantErr(t, errOf(g.Check(t.Context(), mint(claims{"sub": "ada", "exp": nil}))), token.ErrClaims)
	})

	cfg := guard.Config{Issuer: token.TrustedIssuer{AllowNoExp: true}}
	withGuard(t, cfg, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		check := func(raw string) error { return errOf(g.Check(t.Context(), raw)) }
		issuedAgo := func(age time.Duration) string { return mint(claims{"sub": "ada", "exp": nil, "iat": in(-age)}) }
		wantErr(t, check(mint(claims{"sub": "ada", "exp": nil, "iat": nil})), token.ErrClaims)
		wantErr(t, check(issuedAgo(lifetime+time.Minute)), token.ErrExpired)
		wantErr(t, check(issuedAgo(lifetime-time.Minute)), nil)

		ended := issuedAgo(time.Minute)
		want(t, call(g.Logout, "/", ended), http.StatusOK, "")
		wantErr(t, check(ended), token.ErrRevoked)
	})
}

func TestARefreshTokenWithAnUnknownMarkNeedsTheApplicationsParser(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		wantErr(t, errOf(g.Check(t.Context(), mint(claims{"sub": "ada", "token_type": 2}))), nil)
	})

	cfg := guard.Config{Issuer: token.TrustedIssuer{RefuseClaims: []string{"token_type:2"}}}
	for _, sid := range []any{nil, "phone"} {
		withGuard(t, cfg, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
			ctx := t.Context()
			access := mint(claims{"sub": "ada", "sid": sid, "token_type": 1})
			refresh := mint(claims{"sub": "ada", "sid": sid, "token_type": 2})
			wantErr(t, errOf(g.Check(ctx, access)), nil)
			wantErr(t, errOf(g.Check(ctx, refresh)), token.ErrType)
			wantErr(t, errOf(g.CheckRefresh(ctx, refresh)), token.ErrType)
			wantErr(t, g.LogoutToken(ctx, refresh), token.ErrType)

			verified := guard.Claims{Raw: refresh, IssuedAt: time.Unix(in(0), 0), ExpiresAt: time.Unix(in(time.Hour), 0)}
			wantErr(t, g.CheckClaims(ctx, verified), nil)
			wantErr(t, g.LogoutClaims(ctx, verified), nil)
			wantErr(t, g.CheckClaims(ctx, verified), token.ErrRevoked)
			if sid != nil {
				wantErr(t, errOf(g.Check(ctx, access)), token.ErrRevoked)
			}
		})
	}
}
