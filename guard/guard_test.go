package guard_test

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ed25519"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/cluster"
	"rescind/follow/follower"
	"rescind/guard"
	"rescind/internal/storage/durable"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/storetest"
	"rescind/rescindtest"
	"rescind/token"
)

const lifetime = 24 * time.Hour

var secret = []byte("q7Vn2xLp9ZcR4tYw8KdHs3BmJf6GaE1uXo5NiC0eTzWb")

type claims = jwt.MapClaims

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// mint signs a token as an application does with golang-jwt. A nil value removes a default claim.
func mint(extra claims) string {
	all := claims{"iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(all, extra)
	maps.DeleteFunc(all, func(_ string, value any) bool { return value == nil })
	return must(jwt.NewWithClaims(jwt.SigningMethodHS256, all).SignedString(secret))
}

// captureLog collects what the default logger gets. Tests that call it must not run in parallel.
func captureLog(t *testing.T) *bytes.Buffer {
	var log bytes.Buffer
	previous := slog.Default()
	slog.SetDefault(slog.New(slog.NewTextHandler(&log, nil)))
	t.Cleanup(func() { slog.SetDefault(previous) })
	return &log
}

func newGuard(t *testing.T, node guard.Node, cfg guard.Config) *guard.Guard {
	cfg.Secret, cfg.Lifetime = secret, lifetime
	if cfg.AllowMissing == nil { // Most tests mint only the claims that they are about. See needsAll.
		cfg.AllowMissing = anyClaims
	}
	g := must(guard.New(t.Context(), node, cfg))
	t.Cleanup(func() { g.Close() })
	return g
}

// drivers start real members whose disks store nothing. Package auto has the tests of a restart.
var drivers = cluster.Drivers{
	OpenDisk: func(cfg cluster.Config, _ durable.StoreKeys, _ *slog.Logger) (durable.Disk, error) {
		return storetest.OpenBlankDisk(cfg.DataDir)
	},
}

func openMember(t *testing.T, cfg cluster.Config) *cluster.Node {
	cfg.Logger = slog.New(slog.DiscardHandler)
	cfg.Drivers = drivers
	if cfg.Memory == nil {
		cfg.EmptyUntil = fixtures.EmptyUntil() // Many tests have tokens that are older than the list.
	}
	node := must(cluster.Open(t.Context(), cfg))
	t.Cleanup(func() { node.Close() })
	return node
}

// withGuard runs test with a real member on a virtual clock, which starts in the middle of a second.
func withGuard(t *testing.T, cfg guard.Config, test func(*testing.T, *guard.Guard, *bytes.Buffer)) {
	log, dir := captureLog(t), t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(300 * time.Millisecond)
		test(t, newGuard(t, openMember(t, cluster.Config{DataDir: dir}), cfg), log)
	})
}

func call(handler http.HandlerFunc, target, raw string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest(http.MethodPost, target, nil), httptest.NewRecorder()
	if raw != "" {
		r.Header.Set("Authorization", "Bearer "+raw)
	}
	handler(w, r)
	return w
}

func me(g *guard.Guard) http.HandlerFunc {
	return g.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		verified, _ := token.FromContext(r.Context())
		fmt.Fprint(w, verified.Token.Subject)
	})).ServeHTTP
}

func want(t *testing.T, got *httptest.ResponseRecorder, status int, text string) {
	t.Helper()
	if got.Code != status || !strings.Contains(got.Body.String(), text) {
		t.Errorf("got %d %s, want %d with %q", got.Code, got.Body, status, text)
	}
}

func wantErr(t *testing.T, got, target error) {
	t.Helper()
	if !errors.Is(got, target) {
		t.Errorf("got the error %v, want %v", got, target)
	}
}

func wantText(t *testing.T, got error, text string) {
	t.Helper()
	if got == nil || !strings.Contains(got.Error(), text) {
		t.Errorf("got the error %v, want one with %q", got, text)
	}
}

func errOf(_ *token.Verified, err error) error { return err }

func TestSecretAloneAcceptsOrdinaryTokens(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		tokens := []string{mint(claims{"sub": 7}), mint(claims{"sub": "7", "iss": "shop", "aud": "web"})}
		for _, raw := range tokens {
			want(t, call(me(g), "/", raw), 200, "7")
		}
		want(t, call(me(g), "/", ""), 401, "")
		want(t, call(me(g), "/", mint(claims{"sub": "7", "exp": time.Now().Add(2 * lifetime).Unix()})), 401, "longer")
		wantErr(t, g.LogoutUser(t.Context(), "7"), nil)
		for _, raw := range tokens {
			want(t, call(me(g), "/", raw), 401, "revoked")
		}
	})
}

func TestNamedIssuerIsEnforced(t *testing.T) {
	cfg := guard.Config{Issuer: token.TrustedIssuer{Issuer: "shop"}}
	withGuard(t, cfg, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		want(t, call(me(g), "/", mint(claims{"sub": "ada", "iss": "shop"})), 200, "ada")
		want(t, call(me(g), "/", mint(claims{"sub": "ada", "iss": "other"})), 401, "")
		want(t, call(me(g), "/", mint(claims{"sub": "ada"})), 401, "")
	})
}

func TestAliasesRestrictTheIssuer(t *testing.T) {
	cfg := guard.Config{Issuer: token.TrustedIssuer{IssuerAliases: []string{"shop"}}}
	withGuard(t, cfg, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		want(t, call(me(g), "/", mint(claims{"sub": "ada", "iss": "shop"})), 200, "ada")
		want(t, call(me(g), "/", mint(claims{"sub": "ada", "iss": "other"})), 401, "")
	})
}

func TestLifetimeReplacesThatOfAPreset(t *testing.T) {
	cfg := guard.Config{Issuer: token.TrustedIssuer{Preset: "echo-jwt"}} // The preset assumes 72 hours.
	withGuard(t, cfg, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		wantErr(t, g.LogoutUser(t.Context(), "ada"), nil)
		want(t, call(me(g), "/", mint(claims{"sub": "ada", "iat": nil, "exp": time.Now().Add(lifetime).Unix()})), 200, "ada")
	})
}

func TestPublicKeys(t *testing.T) {
	key := ed25519.NewKeyFromSeed(secret[:ed25519.SeedSize])
	g := must(guard.New(t.Context(), rescindtest.NewNode(time.Now), guard.Config{
		Lifetime: lifetime,
		Issuer: token.TrustedIssuer{
			Issuer: "shop", Algorithms: []string{"EdDSA"}, PublicKeys: []crypto.PublicKey{key.Public()},
		},
	}))
	defer g.Close()
	ada := claims{"iss": "shop", "sub": "ada", "iat": in(0), "exp": in(time.Hour)}
	raw := must(jwt.NewWithClaims(jwt.SigningMethodEdDSA, ada).SignedString(key))
	wantErr(t, errOf(g.Check(t.Context(), raw)), nil)
	wantErr(t, g.LogoutToken(t.Context(), raw), nil)
	wantErr(t, errOf(g.Check(t.Context(), raw)), token.ErrRevoked)
}

func TestLogoutEndsOneSession(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		phone, laptop := mint(claims{"sub": "ada", "sid": "phone"}), mint(claims{"sub": "ada", "sid": "laptop"})
		refresh := mint(claims{"sub": "ada", "sid": "phone", "token_type": "refresh", "exp": time.Now().Add(lifetime).Unix()})
		wantErr(t, errOf(g.CheckRefresh(t.Context(), refresh)), nil)
		wantErr(t, errOf(g.CheckRefresh(t.Context(), phone)), token.ErrType)
		wantErr(t, errOf(g.Check(t.Context(), refresh)), token.ErrType)

		want(t, call(g.Logout, "/logout?next=/home", phone), 200, "digest")
		want(t, call(me(g), "/", phone), 401, "revoked")
		wantErr(t, errOf(g.CheckRefresh(t.Context(), refresh)), token.ErrRevoked)
		want(t, call(g.Logout, "/logout", phone), 200, "")
		wantErr(t, g.LogoutToken(t.Context(), phone), nil)
		want(t, call(me(g), "/", laptop), 200, "ada")
	})
}

func TestLogoutReadsWhereProtectReads(t *testing.T) {
	cfg := guard.Config{TokenFrom: []token.Extractor{token.FromCookie("jwt"), token.FromQuery("jwt")}}
	withGuard(t, cfg, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		target := "/?jwt=" + mint(claims{"sub": "ada"})
		want(t, call(me(g), target, ""), 200, "ada")
		want(t, call(g.Logout, target, ""), 200, "")
		want(t, call(me(g), target, ""), 401, "revoked")
	})
}

func TestNextLoginPasses(t *testing.T) {
	for name, end := range map[string]func(*testing.T, *guard.Guard, string){
		"LogoutUser": func(t *testing.T, g *guard.Guard, _ string) { wantErr(t, g.LogoutUser(t.Context(), "ada"), nil) },
		"LogoutEverywhere": func(t *testing.T, g *guard.Guard, raw string) {
			want(t, call(g.LogoutEverywhere, "/", raw), 200, "")
		},
		"Reinstate": func(t *testing.T, g *guard.Guard, _ string) {
			wantErr(t, g.Suspend(t.Context(), "ada"), nil)
			time.Sleep(time.Minute)
			wantErr(t, errOf(g.Check(t.Context(), mint(claims{"sub": "ada"}))), rescind.ErrSuspended)
			wantErr(t, g.Reinstate(t.Context(), "ada"), nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
				old, other := mint(claims{"sub": "ada"}), mint(claims{"sub": "bob"})
				end(t, g, old)
				want(t, call(me(g), "/", mint(claims{"sub": "ada"})), 200, "ada")
				want(t, call(me(g), "/", old), 401, "revoked")
				want(t, call(me(g), "/", other), 200, "bob")
			})
		})
	}
}

func TestCancelledLogoutStillEndsTokens(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		old := mint(claims{"sub": "ada"})
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		wantErr(t, g.LogoutUser(ctx, "ada"), nil)
		want(t, call(me(g), "/", old), 401, "revoked")
	})
}

func TestTokensWithoutIssueTime(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, log *bytes.Buffer) {
		undated := func(user string, life time.Duration) string {
			return mint(claims{"sub": user, "iat": nil, "exp": time.Now().Add(life).Unix()})
		}
		bob := undated("bob", time.Hour)
		wantErr(t, g.LogoutToken(t.Context(), bob), nil)
		if refusal := call(me(g), "/", bob); refusal.Code != 401 || strings.Contains(refusal.Body.String(), "iat") {
			t.Errorf("a token that was logged out by itself gets %d %s", refusal.Code, refusal.Body)
		}

		old := undated("ada", lifetime)
		wantErr(t, g.LogoutUser(t.Context(), "ada"), nil)
		want(t, call(me(g), "/", old), 401, "iat")
		want(t, call(me(g), "/", undated("ada", lifetime)), 200, "ada")
		want(t, call(me(g), "/", undated("ada", time.Hour)), 401, "iat")
		if n := strings.Count(log.String(), "without iat"); n != 1 {
			t.Errorf("the log names iat %d times, want once: %s", n, log)
		}
	})
}

func TestRefreshTokensWithoutIssueTime(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		undated := func(life time.Duration) string {
			return mint(claims{"sub": "ada", "token_type": "refresh", "iat": nil, "exp": time.Now().Add(life).Unix()})
		}
		old := undated(lifetime)
		wantErr(t, g.LogoutUser(t.Context(), "ada"), nil)
		wantErr(t, errOf(g.CheckRefresh(t.Context(), old)), token.ErrRevoked)
		wantErr(t, errOf(g.CheckRefresh(t.Context(), undated(lifetime))), nil)
		wantText(t, errOf(g.CheckRefresh(t.Context(), undated(time.Hour))), "iat")
		wantText(t, errOf(g.CheckRefresh(t.Context(), undated(2*lifetime))), "Config.Lifetime")
	})
}

func TestErrorsNameTheCure(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, log *bytes.Buffer) {
		ada := claims{"sub": "ada", "exp": time.Now().Add(time.Hour).Unix()}
		hs512 := must(jwt.NewWithClaims(jwt.SigningMethodHS512, ada).SignedString(secret))
		for raw, cure := range map[string]string{
			hs512:                 "Config.Secret of at least 64 bytes",
			"Bearer " + mint(ada): "pass only the token",
			mint(claims{"sub": "ada", "token_type": "refresh"}): "Guard.CheckRefresh",
		} {
			wantText(t, errOf(g.Check(t.Context(), raw)), cure)
		}
		wantText(t, g.LogoutToken(t.Context(), "Bearer "+mint(ada)), "pass only the token")
		want(t, call(me(g), "/", hs512), 401, "algorithm")
		if n := strings.Count(log.String(), "64 bytes"); n != 1 {
			t.Errorf("the log names the secret's length %d times, want once: %s", n, log)
		}
	})
	for _, node := range []guard.Node{nil, (*cluster.Node)(nil), (*follower.Node)(nil)} {
		_, err := guard.New(t.Context(), node, guard.Config{Secret: secret, Lifetime: lifetime})
		wantText(t, err, "the node is nil")
	}
}

func TestCallsThatEndNothingFail(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, log *bytes.Buffer) {
		raw := mint(claims{"user_id": 7})
		want(t, call(g.LogoutEverywhere, "/", raw), token.Status(&rescind.InvalidError{}), "no claim sub")
		for user, cause := range map[string]string{"7": "UserClaim", "": "empty", raw: "LogoutToken"} {
			for _, end := range []func(context.Context, string) error{g.LogoutUser, g.Suspend, g.Reinstate} {
				if err := end(t.Context(), user); err == nil || !strings.Contains(err.Error(), cause) {
					t.Errorf("got the error %v, want one that names %s", err, cause)
				}
			}
		}
		if strings.Contains(log.String(), raw) {
			t.Error("the log has a token")
		}
	})
	withGuard(t, guard.Config{UserClaim: "user_id"}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		raw := mint(claims{"user_id": 7})
		want(t, call(me(g), "/", raw), 200, "7")
		wantErr(t, g.Suspend(t.Context(), "7"), nil)
		want(t, call(me(g), "/", raw), 401, "suspended")
	})
}

func TestTokensWithoutTheUserClaimAreNoticed(t *testing.T) {
	withGuard(t, guard.Config{UserClaim: "userId"}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		want(t, call(me(g), "/", mint(claims{"sub": "ada", "user_id": 7})), 200, "ada")
		if err := g.Suspend(t.Context(), "7"); err == nil || !strings.Contains(err.Error(), "userId") {
			t.Errorf("got the error %v, want one that names the claim", err)
		}
	})
	cfg := guard.Config{UserClaim: "user_id", AllowMissing: []string{"sid"}}
	withGuard(t, cfg, func(t *testing.T, g *guard.Guard, log *bytes.Buffer) {
		wantErr(t, errOf(g.Check(t.Context(), mint(claims{"user_id": 7}))), nil)
		for range 2 {
			wantErr(t, errOf(g.CheckRefresh(t.Context(), mint(claims{"uid": 7, "token_type": "refresh"}))), token.ErrNotReady)
		}
		if n := strings.Count(log.String(), "UserClaim"); n != 1 {
			t.Errorf("the log names UserClaim %d times, want once: %s", n, log)
		}
	})
}

func TestUnconfirmedLogoutIsNoSuccess(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		g := newGuard(t, openMember(t, cluster.Config{DataDir: dir, Ack: 1}), guard.Config{})
		raw := mint(claims{"sub": "ada"})
		for range 2 {
			want(t, call(g.Logout, "/", raw), 202, "")
			wantErr(t, g.LogoutToken(t.Context(), raw), rescind.ErrUnconfirmed)
			want(t, call(me(g), "/", raw), 401, "revoked")
		}
		wantErr(t, g.LogoutUser(t.Context(), "bob"), rescind.ErrUnconfirmed)
		bob := mint(claims{"sub": "bob", "sid": "phone", "iat": time.Now().Add(-time.Minute).Unix()})
		if err := g.LogoutToken(t.Context(), bob); token.Status(err) != http.StatusServiceUnavailable {
			t.Errorf("got the error %v, want one to retry", err)
		}
	})
}

func TestReady(t *testing.T) {
	node := rescindtest.NewNode(time.Now)
	g := newGuard(t, node, guard.Config{})
	node.SetTrouble(rescindtest.Trouble{NotReady: true})
	want(t, call(g.Ready, "/", ""), 503, "")
	want(t, call(me(g), "/", mint(claims{"sub": "ada"})), 503, "")
	node.SetTrouble(rescindtest.Trouble{})
	want(t, call(g.Ready, "/", ""), 200, "ready")
	wantErr(t, g.Close(), nil)
	want(t, call(g.Ready, "/", ""), 503, "")
}

func TestReadyFreshAlsoFailsWhileChecksAreRefused(t *testing.T) {
	node := rescindtest.NewNode(time.Now)
	g := newGuard(t, node, guard.Config{})
	want(t, call(g.ReadyFresh, "/", ""), 200, "ready")

	node.SetTrouble(rescindtest.Trouble{Stale: true})
	want(t, call(me(g), "/", mint(claims{"sub": "ada"})), 503, "out of touch")
	want(t, call(g.ReadyFresh, "/", ""), 503, "out of touch")
	want(t, call(g.Ready, "/", ""), 200, "ready")

	node.SetTrouble(rescindtest.Trouble{NotReady: true})
	want(t, call(g.ReadyFresh, "/", ""), 503, "")
}

func TestBadSettingsNameTheField(t *testing.T) {
	node := openMember(t, cluster.Config{DataDir: t.TempDir(), MaxLifetime: lifetime})
	for _, c := range []struct {
		cfg  guard.Config
		text string
	}{
		{guard.Config{Secret: secret}, "Config.Lifetime"},
		{guard.Config{Secret: secret, Lifetime: 3600}, "Config.Lifetime"},
		{guard.Config{Secret: secret, Lifetime: 2 * lifetime}, "tokens.max-lifetime"},
		{guard.Config{Secret: secret, Lifetime: lifetime, Issuer: token.TrustedIssuer{RefreshWindow: lifetime}},
			"Config.Lifetime"},
		{guard.Config{Lifetime: lifetime}, "Config.Secret"},
		{guard.Config{Secret: secret[:8], Lifetime: lifetime}, "Config.Secret"},
		{guard.Config{Secret: secret, Lifetime: lifetime, Issuer: token.TrustedIssuer{Algorithms: []string{"HS512"}}},
			"Config.Secret"},
		{guard.Config{Secret: secret, Lifetime: lifetime, Issuer: token.TrustedIssuer{Preset: "x"}}, "Preset"},
		{guard.Config{Secret: secret, Lifetime: lifetime, TokenFrom: []token.Extractor{nil}}, "Config.TokenFrom"},
	} {
		_, err := guard.New(t.Context(), node, c.cfg)
		if err == nil || !strings.Contains(err.Error(), c.text) || strings.Contains(err.Error(), string(secret[:8])) {
			t.Errorf("got the error %v, want one that names %s and no secret", err, c.text)
		}
	}
}
