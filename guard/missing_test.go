package guard_test

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cluster"
	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
)

// anyClaims is the Config.AllowMissing of the tests whose tokens lack claims on purpose.
var anyClaims = []string{"sub", "iat", "sid"}

// needsAll has the default, which newGuard otherwise replaces by anyClaims.
var needsAll = guard.Config{AllowMissing: []string{}}

var incomplete = map[string]struct {
	claims  claims
	missing string
}{
	"a user in another claim":  {claims: claims{"user_id": 7}, missing: "sub"},
	"such a user and a client": {claims: claims{"user_id": 7, "client_id": "web"}, missing: "sub"},
	"a client and a session":   {claims: claims{"client_id": "web", "sid": "phone"}, missing: "sub"},
	"a refresh without a user": {claims: claims{"sid": "phone", "type": "refresh"}, missing: "sub"},
	"no time of issue":         {claims: claims{"sub": "ada", "iat": nil}, missing: "iat"},
	"a refresh without sid":    {claims: claims{"sub": "ada", "jti": "r1", "type": "refresh"}, missing: "sid"},
	"an undated refresh": {
		claims: claims{"sub": "ada", "sid": "phone", "type": "refresh", "iat": nil}, missing: "iat",
	},
}

// checks returns the error of every method that accepts a token of this kind.
func checks(t *testing.T, g *guard.Guard, c claims, raw string) []error {
	if c["type"] == "refresh" {
		return []error{errOf(g.CheckRefresh(t.Context(), raw)), errOf(g.Rotate(t.Context(), raw))}
	}
	return []error{errOf(g.Check(t.Context(), raw)), parseErr(t, g, raw), errOf(g.Verifier().Verify(raw))}
}

func TestATokenThatALogoutWouldMissGets503(t *testing.T) {
	for name, c := range incomplete {
		t.Run(name, func(t *testing.T) {
			withGuard(t, needsAll, func(t *testing.T, g *guard.Guard, log *bytes.Buffer) {
				for _, err := range checks(t, g, c.claims, mint(c.claims)) {
					wantText(t, err, `add "`+c.missing+`" to guard.Config.AllowMissing`)
					if token.Status(err) != http.StatusServiceUnavailable {
						t.Errorf("%v has the status %d, want 503", err, token.Status(err))
					}
				}
				if n := strings.Count(log.String(), "AllowMissing"); n != 1 {
					t.Errorf("the log names the cure %d times, want once: %s", n, log)
				}
			})
		})
	}
}

func TestAllowMissingAdmitsOnlyWhatItLists(t *testing.T) {
	for _, allowed := range anyClaims {
		for name, c := range incomplete {
			cfg := guard.Config{AllowMissing: []string{allowed}}
			withNode(t, cfg, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
				for _, err := range checks(t, g, c.claims, mint(c.claims)) {
					if (err == nil) != (allowed == c.missing) {
						t.Errorf("with %s allowed, %s gives %v", allowed, name, err)
					}
				}
			})
		}
	}

	cfg := guard.Config{Secret: secret, Lifetime: lifetime, AllowMissing: []string{"user_id"}}
	_, err := guard.New(t.Context(), rescindtest.NewNode(time.Now), cfg)
	wantText(t, err, `"sub", "iat" and "sid"`)
}

func TestALogoutTakesAnIncompleteToken(t *testing.T) {
	for name, c := range incomplete {
		t.Run(name, func(t *testing.T) {
			withGuard(t, needsAll, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
				raw := mint(c.claims)
				want(t, call(g.Logout, "/", raw), 200, "")
				wantErr(t, checks(t, g, c.claims, raw)[0], token.ErrRevoked)
			})
		})
	}
}

func TestTokensThatNeedNoAllowance(t *testing.T) {
	for name, c := range map[string]struct {
		cfg    guard.Config
		claims claims
	}{
		"a machine":            {claims: claims{"client_id": "billing", "tenant_id": 7}},
		"an authorized party":  {claims: claims{"azp": "billing"}},
		"no session":           {claims: claims{"sub": "ada"}},
		"the user's own claim": {cfg: guard.Config{UserClaim: "user_id"}, claims: claims{"user_id": 7}},
		"a stated lifetime": {
			cfg:    guard.Config{Issuer: token.TrustedIssuer{AccessLifetime: time.Hour}},
			claims: claims{"sub": "ada", "iat": nil},
		},
		"a stated lifetime of refresh tokens": {
			cfg:    guard.Config{Issuer: token.TrustedIssuer{RefreshLifetime: time.Hour}},
			claims: claims{"sub": "ada", "sid": "phone", "type": "refresh", "iat": nil},
		},
		"a preset without sessions": {
			cfg:    guard.Config{Issuer: token.TrustedIssuer{Preset: "simplejwt"}},
			claims: claims{"user_id": 7, "jti": "r1", "type": "refresh"},
		},
		"another claim for the time": {
			cfg:    guard.Config{Issuer: token.TrustedIssuer{IssuedAtClaim: "orig_iat"}},
			claims: claims{"sub": "ada", "iat": nil, "orig_iat": time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC).Unix()},
		},
	} {
		t.Run(name, func(t *testing.T) {
			c.cfg.AllowMissing = needsAll.AllowMissing
			withNode(t, c.cfg, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
				for _, err := range checks(t, g, c.claims, mint(c.claims)) {
					wantErr(t, err, nil)
				}
			})
		})
	}
}

func TestOwnClaimsNeedNoUser(t *testing.T) {
	withGuard(t, needsAll, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		link := guard.Claims{Raw: mint(claims{"iat": nil}), IssuedAt: time.Now(), ExpiresAt: time.Now().Add(time.Hour)}
		wantErr(t, g.CheckClaims(t.Context(), link), nil)
		wantErr(t, g.UseOnce(t.Context(), link), nil)
	})
}

// A 401 would send the user to a login whose token is refused again.
func TestAnUndatedTokenGets503AfterItsUsersLogout(t *testing.T) {
	withGuard(t, needsAll, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		wantErr(t, g.LogoutUser(t.Context(), "ada"), nil)
		undated := mint(claims{"sub": "ada", "iat": nil})
		want(t, call(me(g), "/", undated), 503, "")
		wantErr(t, parseErr(t, g, undated), jwt.ErrTokenUnverifiable)

		wantErr(t, g.Suspend(t.Context(), "ada"), nil)
		want(t, call(me(g), "/", undated), 401, "suspended")
	})
}

func TestEachLifetimeDatesOnlyItsKindOfToken(t *testing.T) {
	for kind, other := range map[string]token.TrustedIssuer{
		"access": {RefreshLifetime: time.Hour}, "refresh": {AccessLifetime: time.Hour},
	} {
		cfg := guard.Config{Issuer: other, AllowMissing: needsAll.AllowMissing}
		withGuard(t, cfg, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
			wantErr(t, g.LogoutUser(t.Context(), "ada"), nil)
			undated := claims{"sub": "ada", "sid": "phone", "type": kind, "iat": nil}
			for _, err := range checks(t, g, undated, mint(undated)) {
				wantErr(t, err, token.ErrNotReady)
			}
		})
	}
}

func TestANewLoginRefreshesWithAStatedLifetime(t *testing.T) {
	cfg := guard.Config{Issuer: token.TrustedIssuer{RefreshLifetime: time.Hour}, AllowMissing: needsAll.AllowMissing}
	withGuard(t, cfg, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		undated := claims{"sub": "ada", "sid": "phone", "type": "refresh", "iat": nil}
		ended := mint(undated)
		wantErr(t, g.LogoutUser(t.Context(), "ada"), nil)
		wantErr(t, errOf(g.CheckRefresh(t.Context(), ended)), token.ErrRevoked)
		wantErr(t, errOf(g.CheckRefresh(t.Context(), mint(undated))), nil)
	})
}

func TestTheFirstRefusalNamesEveryMissingSetting(t *testing.T) {
	t.Parallel()
	const user, audience, listStart = "Config.UserClaim", "Config.Issuer.Audience", "store.empty-until"
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	for name, c := range map[string]struct {
		iat, exp time.Duration // from now; 0 leaves the claim out
		more     claims
		status   int
		settings []string
	}{
		"only id and exp": {exp: time.Hour, status: 503, settings: []string{user, "AccessLifetime", listStart}},
		"a refresh token": {
			exp: time.Hour, more: claims{"type": "refresh", "aud": "api"},
			status: 503, settings: []string{user, "RefreshLifetime", `"sid"`, audience, listStart},
		},
		"a new token": {
			iat: time.Second, exp: time.Hour, more: claims{"aud": "api"}, status: 503, settings: []string{user, audience},
		},
		"an old token": {
			iat: -time.Hour, exp: time.Hour, more: claims{"aud": "api"},
			status: 401, settings: []string{listStart, user, audience},
		},
		"no exp": {iat: -time.Hour, status: 401, settings: []string{"AllowNoExp", user, listStart}},
		"a long life": {
			iat: time.Second, exp: 2 * lifetime, more: claims{"aud": "api"},
			status: 401, settings: []string{"Config.Lifetime", user, audience},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var log bytes.Buffer
			node := must(cluster.Open(t.Context(), cluster.Config{
				DataDir: t.TempDir(), Drivers: drivers, Logger: slog.New(slog.DiscardHandler),
			}))
			defer node.Close()
			g := must(guard.New(t.Context(), node, guard.Config{
				Issuer: token.TrustedIssuer{
					Issuer: "login", Algorithms: []string{"ES256"}, PublicKeys: []crypto.PublicKey{key.Public()},
				},
				Lifetime: lifetime,
				Logger:   slog.New(slog.NewTextHandler(&log, nil)),
			}))

			all := claims{"iss": "login", "id": 7}
			maps.Copy(all, c.more)
			for claim, offset := range map[string]time.Duration{"iat": c.iat, "exp": c.exp} {
				if offset != 0 {
					all[claim] = time.Now().Add(offset).Unix()
				}
			}
			check := g.Check
			if all["type"] == "refresh" {
				check = g.CheckRefresh
			}
			_, err := check(t.Context(), must(jwt.NewWithClaims(jwt.SigningMethodES256, all).SignedString(key)))
			g.Close()

			if token.Status(err) != c.status {
				t.Fatalf("%v has the status %d, want %d", err, token.Status(err), c.status)
			}
			_, line, _ := strings.Cut(log.String(), "refused a well-signed token")
			line, _, _ = strings.Cut(strings.ReplaceAll(line, `\"`, `"`), "\n")
			for _, setting := range c.settings {
				wantText(t, err, setting)
				if !strings.Contains(line, setting) {
					t.Errorf("the log's line lacks %s: %s", setting, line)
				}
			}
			if !slices.Contains(c.settings, listStart) && strings.Contains(err.Error(), listStart) {
				t.Errorf("a token that is newer than the list gets the advice %v", err)
			}
		})
	}
}

func TestAnIncompleteCookieIsKeptAndBlocksNoOtherToken(t *testing.T) {
	cfg := guard.Config{TokenFrom: []token.Extractor{token.FromCookie("access"), token.FromCookie("refresh")}}
	cfg.AllowMissing = needsAll.AllowMissing
	withNode(t, cfg, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		for status, access := range map[int]claims{200: {"sub": "ada"}, 503: {"user_id": 7}} {
			r, w := httptest.NewRequest(http.MethodGet, "/", nil), httptest.NewRecorder()
			r.AddCookie(&http.Cookie{Name: "access", Value: mint(access)})
			r.AddCookie(&http.Cookie{Name: "refresh", Value: mint(claims{"sub": "ada", "type": "refresh"})})
			me(g)(w, r)
			want(t, w, status, "")
			if cleared := w.Header().Values("Set-Cookie"); cleared != nil {
				t.Errorf("the answer %d clears %q", status, cleared)
			}
		}
	})
}
