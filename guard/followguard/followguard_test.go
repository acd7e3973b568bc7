package followguard_test

import (
	"context"
	"database/sql"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/cluster"
	"rescind/follow/stream"
	"rescind/guard"
	"rescind/guard/auto"
	"rescind/guard/followguard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/proc"
	"rescind/token"
)

// These tests use a parent with a disk. Package e2e/services has those with a database.

var (
	secret     = []byte("Jq8vN2xR7mK4tZ9cW3hB6yD1fL5sP0aG")
	clusterKey = []byte("T4nE8uY2oI6pA1sD5fG9hJ3kL7zX0cVb")
	key        = stream.DeriveKeys(clusterKey, "rescind").FollowerText()
)

func TestMain(m *testing.M) {
	fixtures.RunInParallel(8) // The tests mostly wait.
	m.Run()
}

type opener func(context.Context, guard.Config) (*guard.Guard, error)

var bothImports = map[string]opener{"followguard": followguard.Open, "auto": auto.Open}

// tryOpen takes each variable as NAME=value, without the prefix RESCIND_. The last value of a name wins.
func tryOpen(ctx context.Context, open opener, cfg guard.Config, variables ...string) (*guard.Guard, error) {
	values := map[string]string{}
	for _, pair := range variables {
		name, value, _ := strings.Cut(pair, "=")
		values["RESCIND_"+name] = value
	}
	cfg.Getenv = func(name string) string { return values[name] }
	cfg.Secret = secret
	cfg.Logger = slog.New(slog.DiscardHandler)
	return open(ctx, cfg)
}

func mustOpen(t *testing.T, open opener, cfg guard.Config, variables ...string) *guard.Guard {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), fixtures.Patience)
	defer cancel()
	g, err := tryOpen(ctx, open, cfg, variables...)
	must(t, err)
	t.Cleanup(func() { g.Close() })
	return g
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type parent struct {
	*guard.Guard
	addr, dir string
}

func newParent(t *testing.T, cfg guard.Config, more ...string) *parent {
	t.Helper()
	addr, err := proc.FreeAddr()
	must(t, err)
	p := &parent{addr: addr, dir: t.TempDir()}
	cfg.Lifetime = time.Hour
	p.start(t, cfg, more...)
	return p
}

func (p *parent) start(t *testing.T, cfg guard.Config, more ...string) {
	t.Helper()
	variables := []string{
		"DATA_DIR=" + p.dir, "FOLLOW_LISTEN=" + p.addr, "FOLLOW_WRITES=refuse", "CLUSTER_ALONE=true",
		"STORE_EMPTY_UNTIL=" + fixtures.EmptyUntilText(),
		"CLUSTER_KEY=" + base64.StdEncoding.EncodeToString(clusterKey),
	}
	p.Guard = mustOpen(t, auto.Open, cfg, append(variables, more...)...)
}

// follow returns a follower's variables.
func (p *parent) follow(more ...string) []string {
	return append([]string{"CLUSTER_FOLLOW=" + p.addr, "FOLLOW_KEY=" + key}, more...)
}

func sign(t *testing.T, lifetime time.Duration, claims jwt.MapClaims) string {
	t.Helper()
	claims["exp"] = time.Now().Add(lifetime).Unix()
	raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret)
	must(t, err)
	return raw
}

func awaitCheck(t *testing.T, g *guard.Guard, raw string, want error) {
	t.Helper()
	var err error
	isAsWanted := func() bool {
		_, err = g.Check(t.Context(), raw)
		return errors.Is(err, want)
	}
	if !fixtures.Poll(isAsWanted) {
		t.Fatalf("the check returns %v, want %v", err, want)
	}
}

// answered repeats a write until the parent has answered it, because a busy machine can exceed the guard's wait. Unlike
// fixtures.UntilConfirmed, it returns a refusal at once.
func answered(write func() error) (err error) {
	fixtures.Poll(func() bool {
		err = write()
		isLate := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, rescind.ErrUnconfirmed)
		return !isLate && !strings.Contains(fmt.Sprint(err), "no member has answered")
	})
	return err
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), key[20:28]) {
		t.Errorf("got %v, want %q without the key", err, want)
	}
}

func TestLifetimeFollowsTheParent(t *testing.T) {
	t.Parallel()
	for name, open := range bothImports {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newParent(t, guard.Config{})
			g := mustOpen(t, open, guard.Config{}, p.follow()...)
			long := sign(t, 90*24*time.Hour, jwt.MapClaims{"sub": "ada", "iat": time.Now().Unix()})
			awaitCheck(t, g, long, token.ErrLifetime)

			p.Close()
			p.start(t, guard.Config{Lifetime: 100 * 24 * time.Hour})
			awaitCheck(t, g, long, nil)
		})
	}
}

func TestTokensWithoutIatAreDatedAsAtTheParent(t *testing.T) {
	t.Parallel()
	p := newParent(t, guard.Config{Issuer: token.TrustedIssuer{AccessLifetime: 10 * time.Minute}})
	before := sign(t, 10*time.Minute, jwt.MapClaims{"sub": "ada"})
	must(t, fixtures.UntilConfirmed(func() error { return p.LogoutUser(t.Context(), "ada") }))
	after := sign(t, 10*time.Minute, jwt.MapClaims{"sub": "ada"})

	for _, open := range bothImports {
		g := mustOpen(t, open, guard.Config{}, p.follow()...)
		awaitCheck(t, g, before, rescind.ErrRevoked)
		awaitCheck(t, g, after, nil)
	}
}

// Open must fail for exactly those settings with which a logout would not apply.
func TestOpenComparesNames(t *testing.T) {
	t.Parallel()
	issuer := func(name string, aliases ...string) guard.Config {
		return guard.Config{Issuer: token.TrustedIssuer{Issuer: name, IssuerAliases: aliases}}
	}
	for name, c := range map[string]struct {
		parent, own guard.Config
		want        string
	}{
		"the same":           {},
		"any iss":            {parent: issuer("auth")},
		"an own alias":       {own: issuer("auth", "app")},
		"an own user claim":  {own: guard.Config{UserClaim: "uid"}},
		"another issuer":     {own: issuer("auth"), want: `"auth" is new to this list, which stores logouts under "app"`},
		"the parent's alias": {parent: issuer("new", "auth"), own: issuer("auth"), want: `under the name "new"`},
		"any iss, renamed":   {parent: issuer("new", "auth")},
		"another user claim": {parent: guard.Config{UserClaim: "uid"}, want: `use "uid"`},
		"another session claim": {
			parent: guard.Config{Issuer: token.TrustedIssuer{SessionClaim: "device"}},
			want:   `use "device"`,
		},
		"a prefix": {
			parent: guard.Config{Issuer: token.TrustedIssuer{SubjectPrefixClaim: "tenant"}},
			want:   `use "tenant"`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newParent(t, c.parent)
			if c.want != "" {
				_, err := tryOpen(t.Context(), followguard.Open, c.own, p.follow()...)
				wantError(t, err, c.want)
				return
			}

			g := mustOpen(t, followguard.Open, c.own, p.follow()...)
			raw := sign(t, 30*time.Minute, jwt.MapClaims{"iss": "auth", "sub": "ada", "uid": "7", "iat": time.Now().Unix()})
			awaitCheck(t, g, raw, nil)
			must(t, fixtures.UntilConfirmed(func() error { return p.LogoutUser(t.Context(), "ada") }))
			awaitCheck(t, g, raw, rescind.ErrRevoked)
		})
	}
}

func TestLaterDifferenceIsReportedUntilItEnds(t *testing.T) {
	t.Parallel()
	p := newParent(t, guard.Config{})
	node := mustOpen(t, auto.Open, guard.Config{}, p.follow()...).Node().(interface{ Status() cluster.Status })
	for _, claim := range []string{"uid", ""} {
		p.Close()
		p.start(t, guard.Config{Lifetime: time.Hour, UserClaim: claim})
		fixtures.Eventually(t, "the status follows the parent's claim "+claim, func() bool {
			return cluster.Has(node.Status().Reasons, cluster.ReasonNamesDiffer) == (claim != "")
		})
	}
}

func TestRefusedWritesNameTheSetting(t *testing.T) {
	t.Parallel()
	p := newParent(t, guard.Config{})
	g := mustOpen(t, followguard.Open, guard.Config{}, p.follow()...)
	wantError(t, answered(func() error { return g.Reinstate(t.Context(), "ada") }), "(follow.writes)")
	wantError(t, answered(func() error { return g.Suspend(t.Context(), "ada") }), "(follow.writes)")
	err := answered(func() error { return g.LogoutUser(t.Context(), "ada") })
	wantError(t, err, "(follow.writes)")
	if !errors.Is(err, rescind.ErrUnavailable) || strings.HasPrefix(err.Error(), rescind.ErrUnavailable.Error()) {
		t.Errorf("got %v, want ErrUnavailable with the cause first", err)
	}
}

func TestAccidentsWork(t *testing.T) {
	t.Parallel()
	p := newParent(t, guard.Config{})
	file := filepath.Join(t.TempDir(), "key")
	for _, open := range bothImports {
		for _, form := range []string{"%\n", "%\r\n", " % ", `"%"`, "'%'\n", "\uFEFF%"} {
			text := strings.Replace(form, "%", key, 1)
			addr := strings.Replace(form, "%", p.addr, 1)
			mustOpen(t, open, guard.Config{}, "CLUSTER_FOLLOW="+addr, "FOLLOW_KEY="+text).Close()

			must(t, os.WriteFile(file, []byte(text), 0o600))
			mustOpen(t, open, guard.Config{}, p.follow("FOLLOW_KEY=", "FOLLOW_KEY_FILE="+file)...).Close()
		}
	}
}

func TestMistakesNameTheirCause(t *testing.T) {
	t.Parallel()
	p := newParent(t, guard.Config{})
	web := httptest.NewServer(nil)
	t.Cleanup(web.Close)
	foreign := stream.DeriveKeys(clusterKey, "staging").FollowerText()
	mistyped := func(i int) string { return key[:i] + "AAAA" + key[i+4:] }

	for name, c := range map[string]struct{ variables, want string }{
		"no address":             {variables: "CLUSTER_FOLLOW=", want: "has RESCIND_FOLLOW_LISTEN"},
		"no port":                {variables: "CLUSTER_FOLLOW=localhost", want: "host:port"},
		"a URL":                  {variables: "CLUSTER_FOLLOW=http://" + p.addr, want: "host:port"},
		"the key as the address": {variables: "CLUSTER_FOLLOW=" + key, want: "host:port"},
		"the HTTP port":          {variables: "CLUSTER_FOLLOW=" + web.Listener.Addr().String(), want: "FOLLOW_LISTEN"},
		"no key":                 {variables: "FOLLOW_KEY=", want: "rescind keys follower"},
		"two keys":               {variables: "FOLLOW_KEY_FILE=key", want: "either this or RESCIND_FOLLOW_KEY_FILE"},
		"the key as a path":      {variables: "FOLLOW_KEY= FOLLOW_KEY_FILE=" + key, want: "RESCIND_FOLLOW_KEY_FILE"},
		"a truncated key":        {variables: "FOLLOW_KEY=" + key[:len(key)-4], want: "cut off"},
		"another secret":         {variables: "FOLLOW_KEY=" + string(secret), want: "not a follower key"},
		"a foreign key":          {variables: "FOLLOW_KEY=" + foreign, want: "cluster's key"},
		"a wrong first third":    {variables: "FOLLOW_KEY=" + mistyped(40), want: "cluster's key"},
		"a wrong second third":   {variables: "FOLLOW_KEY=" + mistyped(80), want: "cluster's key"},
		"a wrong last third":     {variables: "FOLLOW_KEY=" + mistyped(120), want: "cluster's key"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), fixtures.Patience)
			defer cancel()
			_, err := tryOpen(ctx, followguard.Open, guard.Config{}, p.follow(strings.Fields(c.variables)...)...)
			wantError(t, err, c.want)
			if ctx.Err() != nil {
				t.Error("Open has waited for the end of its context")
			}
		})
	}

	_, err := tryOpen(t.Context(), followguard.Open, guard.Config{DB: new(sql.DB)}, p.follow()...)
	wantError(t, err, "remove guard.Config.DB")
}

func TestOpenSaysWhatItHasWaitedFor(t *testing.T) {
	t.Parallel()
	p := newParent(t, guard.Config{})
	p.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := tryOpen(ctx, followguard.Open, guard.Config{}, p.follow()...)
	wantError(t, err, "the login service must run")
}
