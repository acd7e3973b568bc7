package nodes

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/cmd/node/internal/database"
	"rescind/follow/stream"
	"rescind/guard"
	"rescind/guard/auto"
	"rescind/guard/followguard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

var inheritSeeds = flag.Int("inherit.seeds", 3, "how many parents TestFollowersJudgeAsTheirParent draws")

// loginService is a parent that a guard has opened.
type loginService struct {
	*guard.Guard
	t         *testing.T
	addr, dir string
}

var (
	loginSecret = []byte("Jq8vN2xR7mK4tZ9cW3hB6yD1fL5sP0aG")
	loginKey    = []byte("T4nE8uY2oI6pA1sD5fG9hJ3kL7zX0cVb")
)

func openGuard(
	t *testing.T, open func(context.Context, guard.Config) (*guard.Guard, error), cfg guard.Config, env map[string]string,
) *guard.Guard {
	t.Helper()
	cfg.Secret = loginSecret
	cfg.Getenv = func(name string) string { return env[name] }
	cfg.Logger = slog.New(slog.DiscardHandler)
	g, err := open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { g.Close() })
	return g
}

func newLoginService(t *testing.T, cfg guard.Config) *loginService {
	l := &loginService{t: t, addr: freePorts(t, 1)[0], dir: t.TempDir()}
	l.start(cfg)
	return l
}

func (l *loginService) start(cfg guard.Config) {
	cfg.Lifetime = 24 * time.Hour
	l.Guard = openGuard(l.t, auto.Open, cfg, map[string]string{
		"RESCIND_DATA_DIR":          l.dir,
		"RESCIND_CLUSTER_ALONE":     "true",
		"RESCIND_STORE_EMPTY_UNTIL": fixtures.EmptyUntilText(),
		"RESCIND_FOLLOW_LISTEN":     l.addr,
		"RESCIND_CLUSTER_KEY":       base64.StdEncoding.EncodeToString(loginKey),
	})
}

func (l *loginService) followerEnv() map[string]string {
	return map[string]string{
		"RESCIND_CLUSTER_FOLLOW": l.addr,
		"RESCIND_FOLLOW_KEY":     stream.DeriveKeys(loginKey, "rescind").FollowerText(),
	}
}

// serveFollower runs 'rescind serve' as a follower whose entry has only the secret, and the fields in more.
func (l *loginService) serveFollower(more string) *served {
	secretFile := filepath.Join(l.t.TempDir(), "secret")
	if err := os.WriteFile(secretFile, loginSecret, 0o600); err != nil {
		l.t.Fatal(err)
	}
	return serveIn(l.t, fmt.Sprintf("cluster: {follow: %q}\nfollow: {key: %q}\nadmin: {token-file: DIR/admin}\n"+
		"tokens: {issuers: [{issuer: app, allow-no-iss: true, hs256-secret-file: %q, %s}]}",
		l.addr, l.followerEnv()["RESCIND_FOLLOW_KEY"], secretFile, more))
}

func signAtLogin(t *testing.T, claims jwt.MapClaims) string {
	raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(loginSecret)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

// judge returns the statuses that a token gets at an ordinary route and at a refresh route.
type judge func(raw string) [2]int

func guardJudge(t *testing.T, g *guard.Guard) judge {
	return func(raw string) [2]int {
		_, err := g.Check(t.Context(), raw)
		_, refreshErr := g.CheckRefresh(t.Context(), raw)
		return [2]int{token.Status(err), token.Status(refreshErr)}
	}
}

func (s *served) judge(raw string) [2]int {
	status, _ := s.ask("GET", "/v1/check", raw, "")
	refreshStatus, _ := s.ask("GET", "/v1/check?require_type=refresh", raw, "")
	return [2]int{status, refreshStatus}
}

func oneOf[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

// drawnStep divides all drawn times. No token then expires or becomes valid between two answers.
const drawnStep = 10 * time.Minute

// usually returns value, or sometimes the zero value.
func usually[T any](r *rand.Rand, value T) T {
	var zero T
	return oneOf(r, zero, value, value)
}

func drawSettings(r *rand.Rand, preset string) token.TrustedIssuer {
	return token.TrustedIssuer{
		Preset:            preset,
		AuthTime:          usually(r, true),
		IssuedAtClaim:     usually(r, "orig_iat"),
		IssuedAtOffset:    usually(r, drawnStep),
		IssuedAtPrecision: usually(r, time.Second),
		AccessLifetime:    usually(r, oneOf(r, 3*drawnStep, 6*drawnStep)),
		RefreshLifetime:   usually(r, 6*drawnStep),
		RefreshWindow:     usually(r, 12*time.Hour),
		AllowNoExp:        usually(r, true),
		ClientClaim:       usually(r, "app_id"),
	}
}

var (
	drawnUsers   = []string{"ada", "bob", "eve", "joe"}
	drawnClients = []string{"web", "7"}
	undrawn      = []string{"iat", "sid"} // Some drawn tokens lack these claims.
)

// drawClaims returns the claims of a token that lives for less than two hours.
func drawClaims(r *rand.Rand, now time.Time) jwt.MapClaims {
	at := func(steps ...time.Duration) int64 { return now.Add(oneOf(r, steps...) * drawnStep).Unix() }
	user := oneOf(r, drawnUsers...)
	claims := jwt.MapClaims{"sub": user, "identity": user, "jti": fmt.Sprint(r.Uint64())}
	sometimes := func(percent int, name string, value any) {
		if r.IntN(100) < percent {
			claims[name] = value
		}
	}
	sometimes(90, "exp", at(-1, 1, 3, 3, 6, 6))
	sometimes(70, "iat", at(-4, -1, -1, 0, 0))
	sometimes(40, "orig_iat", oneOf[any](r, at(-4, -1, 0), fmt.Sprint(at(-4))))
	sometimes(40, "auth_time", at(-4, -1, 0))
	sometimes(60, "sid", fmt.Sprint(user, r.IntN(8)))
	sometimes(30, "client_id", oneOf(r, drawnClients...))
	sometimes(30, "app_id", oneOf[any](r, "web", 7))
	sometimes(30, "token_type", "refresh")
	return claims
}

// drawLogouts ends some of the tokens at the given entrances, and some users and a client at the parent.
func drawLogouts(t *testing.T, r *rand.Rand, parent *guard.Guard, entrances []*guard.Guard, tokens []string) {
	for range len(tokens) / 20 {
		entrance, raw := oneOf(r, entrances...), oneOf(r, tokens...)
		err := fixtures.UntilConfirmed(func() error { return entrance.LogoutToken(t.Context(), raw) })
		if status := token.Status(err); status >= http.StatusInternalServerError {
			t.Fatal(err)
		}
	}

	for key, ago := range map[rescind.Key]time.Duration{
		{Scope: rescind.ScopeSub, Issuer: "app", ID: "ada"}:                          0,
		{Scope: rescind.ScopeSub, Issuer: "app", ID: "bob"}:                          drawnStep / 2,
		{Scope: rescind.ScopeSub, Issuer: "app", ID: "eve"}:                          2 * drawnStep,
		{Scope: rescind.ScopeClientID, Issuer: "app", ID: oneOf(r, drawnClients...)}: oneOf(r, 0, 2*drawnStep),
	} {
		cutoff := time.Now().Add(-ago)
		completed, before := parent.Verifier().Complete(rescind.Revocation{Key: key, IssuedBefore: cutoff})
		for _, revocation := range append(before, completed) {
			if _, err := parent.Node().Revoke(fixtures.PatientContext(t), revocation, rescind.AckLocal); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// Each follower has only the secret and the user's claim. In the second round, the parent has restarted with other
// settings under the running followers.
func TestFollowersJudgeAsTheirParent(t *testing.T) {
	t.Parallel()
	for seed := range uint64(*inheritSeeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 1))
			preset, userClaim := "", ""
			if seed%3 == 0 {
				preset, userClaim = "gin-jwt", "identity"
			}

			settings := drawSettings(r, preset)
			parent := newLoginService(t, guard.Config{Issuer: settings, AllowMissing: undrawn})
			follow := func(open func(context.Context, guard.Config) (*guard.Guard, error)) *guard.Guard {
				own := guard.Config{UserClaim: userClaim, Lifetime: oneOf(r, 0, 2*time.Hour, 24*time.Hour)}
				return openGuard(t, open, own, parent.followerEnv())
			}
			small, full := follow(followguard.Open), follow(auto.Open)
			followers := map[string]judge{
				"followguard": guardJudge(t, small),
				"auto":        guardJudge(t, full),
				"serve":       parent.serveFollower("subject-claim: " + cmp.Or(userClaim, "sub")).judge,
			}

			for round := range 2 {
				if round == 1 {
					settings = drawSettings(r, preset)
					parent.Close()
					parent.start(guard.Config{Issuer: settings, AllowMissing: undrawn})
				}
				parent.awaitFollowers(followers)

				now := time.Now()
				drawn := map[string]jwt.MapClaims{}
				var tokens []string
				for range 200 {
					claims := drawClaims(r, now)
					raw := signAtLogin(t, claims)
					drawn[raw] = claims
					tokens = append(tokens, raw)
				}
				drawLogouts(t, r, parent.Guard, []*guard.Guard{parent.Guard, small, full}, tokens)
				parent.awaitFollowers(followers)

				passed, revoked := 0, 0
				for _, raw := range tokens {
					if _, err := parent.Check(t.Context(), raw); err == nil {
						passed++
					} else if errors.Is(err, token.ErrRevoked) {
						revoked++
					}
					want := guardJudge(t, parent.Guard)(raw)
					for name, follower := range followers {
						if got := follower(raw); got != want {
							t.Fatalf("round %d: %s answers %v, and the parent %v, for %v at %d under %+v",
								round, name, got, want, drawn[raw], now.Unix(), settings)
						}
					}
				}
				if passed == 0 || revoked == 0 {
					t.Errorf("round %d proves little: %d tokens pass, and %d are revoked", round, passed, revoked)
				}
			}
		})
	}
}

// awaitFollowers returns when each follower has all that the parent has now. A follower may get the first of the two
// logouts in a snapshot, which precedes the parent's settings.
func (l *loginService) awaitFollowers(followers map[string]judge) {
	for range 2 {
		issued := time.Now().Add(-drawnStep)
		raw := signAtLogin(l.t, jwt.MapClaims{
			"sub": "marker", "sid": fmt.Sprint(rand.Uint64()), "iat": issued.Unix(), "exp": issued.Add(time.Hour).Unix(),
		})
		if err := fixtures.UntilConfirmed(func() error { return l.LogoutToken(l.t.Context(), raw) }); err != nil {
			l.t.Fatal(err)
		}
		for name, follower := range followers {
			fixtures.Eventually(l.t, name+" has the logout", func() bool { return follower(raw)[0] == http.StatusUnauthorized })
		}
	}
}

func TestAWrittenFalseIsAFollowersOwnValue(t *testing.T) {
	t.Parallel()
	parent := newLoginService(t, guard.Config{Issuer: token.TrustedIssuer{AllowNoExp: true}})
	raw := signAtLogin(t, jwt.MapClaims{"sub": "ada", "iat": time.Now().Unix()})

	for field, want := range map[string]int{"allow-no-exp: false": 401, "allow-no-exp: true": 200, "": 200} {
		follower := parent.serveFollower(field)
		follower.want(want, field, "GET", "/v1/check", raw, "")

		const difference = "allow-no-exp) is false here, but true at the parent"
		_, status := follower.ask("GET", "/v1/cluster", "the-admin-token-0123456789", "")
		for where, text := range map[string]string{"the status": status, "the log": follower.log.String()} {
			if strings.Contains(text, difference) != (want == 401) {
				t.Errorf("with %q, %s is: %s", field, where, text)
			}
		}
	}
}

func TestAFollowerRefusesALogoutThatItsParentDoesNotLookUp(t *testing.T) {
	t.Parallel()
	parent := newLoginService(t, guard.Config{})
	now := time.Now().Unix()

	for field, failing := range map[string]string{"session-claim": "/v1/session", "subject-claim": "/v1/sessions"} {
		follower := parent.serveFollower(field + ": other")
		for _, route := range []string{"/v1/session", "/v1/sessions"} {
			id := field + route
			raw := signAtLogin(t, jwt.MapClaims{"sub": id, "sid": id, "other": "o" + id, "iat": now, "exp": now + 3600})
			status, body := follower.ask("DELETE", route, raw, "")
			if route == failing {
				if status != http.StatusServiceUnavailable || !strings.Contains(body, "another value of "+field) {
					t.Errorf("with %s, %s answers %d: %s", field, route, status, body)
				}
			} else if _, err := parent.Check(t.Context(), raw); status != http.StatusOK || !errors.Is(err, token.ErrRevoked) {
				t.Errorf("with %s, %s answers %d, and the parent %v", field, route, status, err)
			}
		}
	}
}

// openOnDatabase opens a guard of the login service on d.
func openOnDatabase(t *testing.T, d *sqltest.Database, issuer token.TrustedIssuer, env map[string]string) *guard.Guard {
	db, err := database.Open(d.URL())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })

	env["RESCIND_CLUSTER_KEY"] = base64.StdEncoding.EncodeToString(loginKey)
	env["RESCIND_GOSSIP_OFF"] = "true"
	return openGuard(t, auto.Open, guard.Config{Issuer: issuer, Lifetime: 24 * time.Hour, DB: db}, env)
}

func TestAStandbyPassesOnSettingsThatAreRecordedAfterItsStart(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	standby := &loginService{t: t, addr: freePorts(t, 1)[0]}
	keyFile := filepath.Join(t.TempDir(), "key")
	put(t, keyFile, base64.StdEncoding.EncodeToString(loginKey))
	serveIn(t, fmt.Sprintf("store: {url: %q}\ncluster: {key-file: %q}\nfollow: {listen: %q}\n"+
		"gossip: {off: true}\ntokens: {max-lifetime: 24h}", d.URL(), keyFile, standby.addr))

	follower := openGuard(t, followguard.Open, guard.Config{}, standby.followerEnv())
	raw := signAtLogin(t, jwt.MapClaims{"sub": "ada", "iat": time.Now().Unix()})
	if _, err := follower.Check(t.Context(), raw); !errors.Is(err, token.ErrClaims) {
		t.Fatalf("before the login service has started, a token without exp gets %v", err)
	}

	openOnDatabase(t, d, token.TrustedIssuer{AllowNoExp: true}, map[string]string{})
	fixtures.Eventually(t, "the follower has inherited AllowNoExp", func() bool {
		_, err := follower.Check(t.Context(), raw)
		return err == nil
	})
}

// This follows the advice of the error that a follower gets from a parent with another issuer.
func TestABanAtOneOfTwoIssuersSparesTheOthersUser(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	parents, followers := map[string]*guard.Guard{}, map[string]*guard.Guard{}
	for _, name := range []string{"staff", "shop"} {
		issuer := token.TrustedIssuer{Issuer: name}
		addr := freePorts(t, 1)[0]
		parents[name] = openOnDatabase(t, d, issuer, map[string]string{
			"RESCIND_CLUSTER_NAME":  name,
			"RESCIND_FOLLOW_LISTEN": addr,
		})
		followers[name] = openGuard(t, followguard.Open, guard.Config{Issuer: issuer}, map[string]string{
			"RESCIND_CLUSTER_FOLLOW": addr,
			"RESCIND_FOLLOW_KEY":     stream.DeriveKeys(loginKey, name).FollowerText(),
		})
	}
	check := func(name string) error {
		now := time.Now().Unix()
		raw := signAtLogin(t, jwt.MapClaims{"iss": name, "sub": "7", "iat": now, "exp": now + 3600})
		_, err := followers[name].Check(t.Context(), raw)
		return err
	}

	if err := fixtures.UntilConfirmed(func() error { return parents["shop"].Suspend(t.Context(), "7") }); err != nil {
		t.Fatal(err)
	}
	fixtures.Eventually(t, "the ban has arrived", func() bool { return errors.Is(check("shop"), token.ErrSuspended) })
	if err := check("staff"); err != nil {
		t.Errorf("the other issuer's user gets %v", err)
	}
}
