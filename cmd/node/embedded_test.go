package main

import (
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/cmd/node/internal/client"
	"rescind/guard"
	"rescind/guard/auto"
	"rescind/internal/testing/fixtures"
)

// expectOutput runs a command in this process, and requires its exit code and a part of its output.
func expectOutput(t *testing.T, line, stdin string, code int, says string) {
	t.Helper()
	var out lockedBuffer
	got := run(t.Context(), patientCommand(strings.Fields(line)), strings.NewReader(stdin), &out, &out)
	if got != code || !strings.Contains(out.String(), says) {
		t.Errorf("rescind %s: got %d, want %d and %q:\n%s", line, got, code, says, &out)
	}
}

// TestCommandsAtAnEmbeddedReplica follows docs/server/import-blacklist.md with nothing but the replica's own variables.
func TestCommandsAtAnEmbeddedReplica(t *testing.T) {
	addr, adminFile := freePorts(t, 1)[0], filepath.Join(t.TempDir(), "admin.token")
	put(t, adminFile, "an-admin-token-for-tests")
	t.Setenv("RESCIND_ADMIN_ADDR", addr)
	t.Setenv("RESCIND_ADMIN_TOKEN_FILE", adminFile)
	t.Setenv("RESCIND_CLUSTER_ALONE", "true")
	t.Setenv("RESCIND_STORE_EMPTY_UNTIL", time.Now().Add(time.Hour).Format(time.RFC3339))
	expectOutput(t, "config check", "", client.ExitOK, "good for a program that calls auto.Open")

	cfg := guard.Config{
		Secret: []byte("q7Vn2xLp9ZcR4tYw8KdHs3BmJf6GaE1u"), RefreshSecret: []byte("Zk3vQ8pLx2Nw7RtY5mHc9BdF4sJg6AeU"),
		Lifetime: 24 * time.Hour, Logger: slog.New(slog.DiscardHandler),
	}
	g, err := auto.Open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	mint := func(jti string, secret []byte) string {
		raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
			"sub": "ada", "jti": jti, "sid": "of-" + jti,
			"iat": time.Now().Add(-time.Hour).Unix(), "exp": time.Now().Add(time.Hour).Unix(),
		}).SignedString(secret)
		if err != nil {
			t.Fatal(err)
		}
		return raw
	}
	const a, b, c = "Hn42kQx9BvTe71Lm", "c0RfW8yJ3pZa6DsU", "7TqLw0xVe5NbK2sA"
	whole := mint("whole", cfg.Secret)
	keys := "bl:" + a + "\nbl:" + b + "\nbl:" + whole + "\n"
	expectOutput(t, "revoke --file - --strip-prefix bl:", keys+"bl:rt_"+c, client.ExitRefused, "line 4")
	expectOutput(t, "revoke --file - --strip-prefix bl:", keys, client.ExitOK, "")
	expectOutput(t, "check", mint(a, cfg.Secret), client.ExitRefused, "revoked")
	expectOutput(t, "check", whole, client.ExitRefused, "revoked")
	expectOutput(t, "check", mint(c, cfg.Secret), client.ExitOK, "valid")
	expectOutput(t, "check --explain", mint(c, cfg.Secret), client.ExitOK, "")
	expectOutput(t, "check --require-type refresh", mint(b, cfg.RefreshSecret), client.ExitRefused, "revoked")
	expectOutput(t, "check --require-type refresh", mint(c, cfg.RefreshSecret), client.ExitOK, "valid")
	expectOutput(t, "healthcheck", "", client.ExitOK, "")
	expectOutput(t, "status --check", "", client.ExitRefused, "empty-until")
	if _, page := request(t, "GET", "http://"+addr+"/metrics", ""); !strings.Contains(page, "\nrescind_config_hash ") {
		t.Error("the replica exports no rescind_config_hash")
	}

	t.Run("data directory", func(t *testing.T) {
		t.Setenv("RESCIND_DATA_DIR", t.TempDir())
		expectOutput(t, "config check --embedded", "", client.ExitOK, "without the tag rescind_nodisk")
	})
	t.Setenv("RESCIND_ADMIN_TOKEN_FILE", adminFile+".gone")
	expectOutput(t, "config check", "", client.ExitUsage, "RESCIND_ADMIN_TOKEN_FILE")
	t.Setenv("RESCIND_HTTP_ADDR", addr)
	expectOutput(t, "config check --embedded", "", client.ExitUsage, "auto.Open cannot honour it")
}

func TestCommandsAtAGuardWithoutAKey(t *testing.T) {
	adminFile := filepath.Join(t.TempDir(), "admin.token")
	put(t, adminFile, "an-admin-token-for-tests")
	t.Setenv("RESCIND_ADMIN_ADDR", freePorts(t, 1)[0])
	t.Setenv("RESCIND_ADMIN_TOKEN_FILE", adminFile)
	t.Setenv("RESCIND_CLUSTER_ALONE", "true")
	t.Setenv("RESCIND_STORE_EMPTY_UNTIL", time.Now().Add(time.Hour).Format("2006-01-02 15:04:05-0700"))

	cfg := guard.Config{OwnParser: true, Lifetime: time.Hour, Logger: slog.New(slog.DiscardHandler)}
	g, err := auto.Open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	claims := jwt.MapClaims{"sub": "ada", "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix()}
	raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte("the key of ada"))
	if err != nil {
		t.Fatal(err)
	}

	const hasNoKey = "this guard has no key"
	expectOutput(t, "check --explain", raw, client.ExitStale, "unknown: "+hasNoKey)
	expectOutput(t, "check --explain --require-type refresh", raw, client.ExitStale, hasNoKey)
	expectOutput(t, "check", raw, client.ExitStale, hasNoKey)
	expectOutput(t, "revoke --token -", raw, client.ExitRefused, hasNoKey)

	// These times have the forms of psql and of date.
	tomorrow := time.Now().Add(24 * time.Hour)
	expectOutput(t, "suspend ada --until "+tomorrow.Format("2006-01-02T15:04:05-07"), "", client.ExitOK, "suspended")
	expectOutput(t, "check --subject ada", "", client.ExitRefused, "is suspended")
	before := time.Now().UTC().Format("2006-01-02T15:04:05-0700")
	expectOutput(t, "revoke --scope sub --id bob --issued-before "+before, "", client.ExitOK, "revoked")
}

// TestRotatingTheKeyOfEmbeddedReplicas follows docs/library/changes.md. Each step replaces the only replica.
func TestRotatingTheKeyOfEmbeddedReplicas(t *testing.T) {
	t.Parallel()
	dir, seeds, secret := t.TempDir(), freePorts(t, 2), []byte("q7Vn2xLp9ZcR4tYw8KdHs3BmJf6GaE1u")
	keyFile := filepath.Join(dir, "cluster.key")
	put(t, keyFile, "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=")
	open := func(bind string) *guard.Guard {
		variables := map[string]string{
			"RESCIND_CLUSTER_KEY": get(t, keyFile), "RESCIND_CLUSTER_NAME": "shop",
			"RESCIND_GOSSIP_BIND": bind, "RESCIND_GOSSIP_JOIN": strings.Join(seeds, ","),
		}
		var log lockedBuffer
		g, err := auto.Open(t.Context(), guard.Config{
			Secret: secret, Lifetime: time.Hour, Logger: slog.New(slog.NewTextHandler(&log, nil)),
			Getenv: func(name string) string { return variables[name] },
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if g.Close(); strings.Contains(log.String(), "share no secret") {
				t.Error("the key has changed the fingerprint of the secret")
			}
		})
		return g
	}
	mint := func(user string) string {
		claims := jwt.MapClaims{"sub": user, "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour / 2).Unix()}
		raw, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret)
		return raw
	}
	g := open(seeds[0])
	ended, good := mint("ada"), mint("bob")
	fixtures.Eventually(t, "the logout is confirmed", func() bool { return g.LogoutToken(t.Context(), ended) == nil })
	for i, step := range []string{"add", "use", "retire"} {
		expectOutput(t, "keys cluster "+step+" --cluster-name shop --dir "+dir, "", client.ExitOK, "")
		old := g
		g = open(seeds[(i+1)%2])
		old.Close()
		for raw, want := range map[string]error{ended: rescind.ErrRevoked, good: nil} {
			if _, err := g.Check(t.Context(), raw); !errors.Is(err, want) {
				t.Errorf("after %s: got %v, want %v", step, err, want)
			}
		}
	}
}
