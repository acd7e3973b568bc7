package guard_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
)

func withOptions(options ...jwt.ParserOption) guard.Config {
	return guard.Config{ParserOptions: options}
}

func parseErr(t *testing.T, g *guard.Guard, raw string) error {
	t.Helper()
	parsed, err := g.ParseWithClaims(t.Context(), raw, claims{})
	if parsed.Valid != (err == nil) {
		t.Errorf("Valid is %v, and the error is %v", parsed.Valid, err)
	}
	return err
}

func TestLargeUserIDReachesLogoutUser(t *testing.T) {
	cfg := guard.Config{UserClaim: "uid", ParserOptions: []jwt.ParserOption{jwt.WithJSONNumber()}}
	withNode(t, cfg, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		for _, id := range []uint64{1<<53 + 1, 1<<64 - 1} {
			raw, neighbour, got := mint(claims{"uid": id}), mint(claims{"uid": id - 1}), claims{}
			must(g.ParseWithClaims(t.Context(), raw, got))
			wantErr(t, g.LogoutUser(t.Context(), fmt.Sprint(got["uid"])), nil)
			wantErr(t, parseErr(t, g, raw), token.ErrRevoked)
			wantErr(t, parseErr(t, g, neighbour), nil)
		}
	})
}

func TestParserOptionsAgreeWithGolangJWT(t *testing.T) {
	ahead := func() time.Time { return time.Now().Add(10 * time.Minute) }
	for _, options := range [][]jwt.ParserOption{
		{jwt.WithJSONNumber()},
		{jwt.WithLeeway(2 * time.Second)},
		{jwt.WithLeeway(30 * time.Second), jwt.WithIssuedAt()},
		{jwt.WithLeeway(rescind.MaxLeeway), jwt.WithAudience("web"), jwt.WithIssuer("shop")},
		{jwt.WithSubject("ada"), jwt.WithNotBeforeRequired(), jwt.WithStrictDecoding()},
		{jwt.WithValidMethods([]string{"HS256"})},
		{jwt.WithValidMethods([]string{"RS256"})},
		{jwt.WithTimeFunc(ahead)},
	} {
		withNode(t, withOptions(options...), func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
			for _, off := range []int64{-900, 0, 1, 2, 4, 5, 29, 30, 31, 59, 60, 61, 900} {
				now := time.Now().Unix()
				for _, c := range []claims{
					{"iat": now - 1000, "exp": now - off, "aud": "web", "iss": "shop", "sub": "ada", "nbf": now - 1000},
					{"nbf": now + off, "aud": "web", "iss": "shop", "sub": "bob", "n": 1},
					{"iat": now - 1000, "exp": now - off, "aud": "app", "pending": true},
				} {
					wantAgreement(t, g, mint(c), options)
				}
			}
		})
	}
}

func wantAgreement(t *testing.T, g *guard.Guard, raw string, options []jwt.ParserOption) {
	t.Helper()
	for _, target := range []func() jwt.Claims{
		func() jwt.Claims { return claims{} }, func() jwt.Claims { return &loginClaims{} },
	} {
		theirs, theirErr := jwt.ParseWithClaims(raw, target(), secretKey, options...)
		ours, ourErr := g.ParseWithClaims(t.Context(), raw, target())
		if theirErr == nil && errors.Is(ourErr, token.ErrNotYetValid) && isTimeShifted(options) {
			continue // The guard keeps its own clock.
		}
		for _, kind := range jwtErrors {
			if errors.Is(ourErr, kind) != errors.Is(theirErr, kind) || !reflect.DeepEqual(ours, theirs) {
				t.Fatalf("%v: got %v, and golang-jwt %v", theirs.Claims, ourErr, theirErr)
			}
		}
		if ourErr != nil && token.Status(ourErr) != 401 {
			t.Fatalf("%v has the status %d", ourErr, token.Status(ourErr))
		}
	}
}

// isTimeShifted reports whether options make golang-jwt accept a token that is valid only in five minutes.
func isTimeShifted(options []jwt.ParserOption) bool {
	return jwt.NewValidator(options...).Validate(claims{"nbf": float64(in(5 * time.Minute))}) == nil
}

func TestParserOptionsRemoveNoCheck(t *testing.T) {
	stopped := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC) // when the virtual clock starts
	for name, option := range map[string]jwt.ParserOption{
		"no validation": jwt.WithoutClaimsValidation(), "huge leeway": jwt.WithLeeway(1000 * time.Hour),
		"stopped clock": jwt.WithTimeFunc(func() time.Time { return stopped }), "padding": jwt.WithPaddingAllowed(),
		"any method": jwt.WithValidMethods([]string{"none", "HS256", "HS512"}),
	} {
		t.Run(name, func(t *testing.T) {
			withNode(t, withOptions(option), func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
				for _, forged := range []string{
					mintWith(jwt.SigningMethodHS256, longSecret, nil), mintWith(jwt.SigningMethodHS512, secret, nil),
					mintWith(jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType, nil), mint(nil) + "=",
				} {
					if parseErr(t, g, forged) == nil {
						t.Errorf("%s passes", forged)
					}
				}
				wantErr(t, parseErr(t, g, mint(claims{"type": "refresh"})), token.ErrType)
				wantErr(t, parseErr(t, g, mint(claims{"nbf": in(61 * time.Second)})), token.ErrNotYetValid)
				wantErr(t, parseErr(t, g, mint(claims{"iat": in(40 * time.Second)})), token.ErrIssuedInFuture)
				early := claims{"iat": in(40 * time.Second), "nbf": in(41 * time.Second)}
				wantErr(t, parseErr(t, g, mint(early)), token.ErrNotYetValid)

				alive, ended := mint(claims{"jti": "a1", "exp": in(time.Minute)}), mint(claims{"exp": in(time.Minute)})
				wantErr(t, errors.Join(parseErr(t, g, alive), parseErr(t, g, ended), g.LogoutToken(t.Context(), ended)), nil)
				time.Sleep(time.Minute + rescind.MaxLeeway - time.Second)
				wantErr(t, parseErr(t, g, ended), token.ErrRevoked)
				time.Sleep(time.Second)
				wantErr(t, parseErr(t, g, alive), jwt.ErrTokenExpired)
			})
		})
	}
}

func TestLeewayEndsBeforeTheSweep(t *testing.T) {
	withReplica(t, func(t *testing.T, restart func() *guard.Guard, log *bytes.Buffer) {
		g := newGuard(t, restart().Node(), withOptions(jwt.WithLeeway(time.Hour)))
		alive, ended := mint(claims{"jti": "a1", "exp": in(time.Minute)}), mint(claims{"exp": in(time.Minute)})
		time.Sleep(time.Minute + 50*time.Second)
		wantErr(t, errors.Join(parseErr(t, g, alive), parseErr(t, g, ended), g.LogoutToken(t.Context(), ended)), nil)
		wantErr(t, errOf(g.Check(t.Context(), alive)), token.ErrExpired)
		for range 600 {
			if parseErr(t, g, ended) == nil {
				t.Fatalf("the logged-out token passes at %v", time.Now())
			}
			time.Sleep(5 * time.Second)
		}
		wantErr(t, parseErr(t, g, alive), jwt.ErrTokenExpired)
		if n := strings.Count(log.String(), "guard.Config.ParserOptions"); n != 1 {
			t.Errorf("the log names the options %d times: %s", n, log)
		}
	})
}

// The application's leeway and the slack for a token that is a moment too long share one minute.
func TestLeewayOfALongTokenEndsAMinuteAfterTheLifetime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGuard(t, rescindtest.NewNode(time.Now), withOptions(jwt.WithLeeway(time.Minute)))
		exact, long := mint(claims{"exp": in(lifetime)}), mint(claims{"exp": in(lifetime + 5*time.Second)})
		time.Sleep(lifetime + time.Minute - time.Millisecond)
		wantErr(t, errors.Join(parseErr(t, g, exact), parseErr(t, g, long)), nil)
		time.Sleep(time.Millisecond)
		wantErr(t, parseErr(t, g, long), jwt.ErrTokenExpired)
	})
}

func TestWithoutClaimsValidationSkipsValidate(t *testing.T) {
	withNode(t, withOptions(jwt.WithoutClaimsValidation()), func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		_, err := g.ParseWithClaims(t.Context(), mint(claims{"pending": true}), &loginClaims{})
		wantErr(t, err, nil)
	})
}

func TestNilParserOptionIsRefused(t *testing.T) {
	cfg := guard.Config{Secret: secret, Lifetime: lifetime, ParserOptions: []jwt.ParserOption{nil}}
	_, err := guard.New(t.Context(), rescindtest.NewNode(time.Now), cfg)
	wantText(t, err, "Config.ParserOptions")
}

func TestEveryCheckAppliesParserOptions(t *testing.T) {
	matching := claims{"sub": "ada", "aud": "web", "iss": "shop", "nbf": 1}
	for name, c := range map[string]struct {
		option jwt.ParserOption
		change claims
		want   error
	}{
		"another audience": {option: jwt.WithAudience("web"), change: claims{"aud": "app"}, want: token.ErrAudience},
		"no audience":      {option: jwt.WithAudience("web"), change: claims{"aud": nil}, want: token.ErrClaims},
		"another issuer":   {option: jwt.WithIssuer("shop"), change: claims{"iss": "bank"}, want: token.ErrUnknownIssuer},
		"another subject":  {option: jwt.WithSubject("ada"), change: claims{"sub": "bob"}, want: token.ErrClaims},
		"no nbf":           {option: jwt.WithNotBeforeRequired(), change: claims{"nbf": nil}, want: token.ErrClaims},
	} {
		t.Run(name, func(t *testing.T) {
			withNode(t, withOptions(c.option), func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
				time.Sleep(3 * time.Hour)
				changed := maps.Clone(matching)
				maps.Copy(changed, c.change)
				refused := mint(changed)

				want(t, call(me(g), "/", mint(matching)), 200, "ada")
				want(t, call(me(g), "/", refused), 401, "")
				wantErr(t, errOf(g.Check(t.Context(), refused)), c.want)
				want(t, call(g.Logout, "/", refused), 200, "")

				changed["type"], changed["sid"] = "refresh", "phone"
				wantErr(t, errOf(g.CheckRefresh(t.Context(), mint(changed))), nil)
			})
		})
	}

	onlyHS512 := withOptions(jwt.WithValidMethods([]string{"HS512"}))
	withNode(t, onlyHS512, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		wantErr(t, errOf(g.Check(t.Context(), mint(matching))), token.ErrAlgorithm)
	})
}
