package main

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/guard"
	"rescind/guard/auto"
)

// says runs a command in this process, and returns what it prints. The command must end with the exit code want.
func says(t *testing.T, want int, args ...string) string {
	t.Helper()
	var out strings.Builder
	if code := run(t.Context(), patientCommand(args), strings.NewReader(""), &out, &out); code != want {
		t.Fatalf("rescind %s: exit code %d, want %d: %s", args[0], code, want, &out)
	}
	return out.String()
}

func TestConfigCommandsWithTheMemoryStore(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "node.yaml")
	printed := says(t, 0, "config", "print", "--store.kind=memory", alone)
	if !strings.Contains(printed, "ack: majority #") || !strings.Contains(printed, "forget-after: 12s #") {
		t.Errorf("the defaults of the store are missing:\n%s", printed)
	}
	put(t, file, printed)
	says(t, 0, "config", "check", "--config", file)
	if got := says(t, 2, "config", "check", "--config", file, "--data.dir=d"); !strings.Contains(got, "store.kind") {
		t.Errorf("a mix of stores gives %s", got)
	}
}

// TestCommandsReachAGuard gives the commands the same variables as the program, as a shell in its container does.
func TestCommandsReachAGuard(t *testing.T) {
	dir := t.TempDir()
	says(t, 0, "keys", "generate", "--dir", dir)
	t.Setenv("RESCIND_ADMIN_ADDR", freePorts(t, 1)[0])
	t.Setenv("RESCIND_ADMIN_TOKEN_FILE", filepath.Join(dir, "admin.token"))
	t.Setenv("RESCIND_CLUSTER_ALONE", "true")
	secret := []byte("q7Vn2xLp9ZcR4tYw8KdHs3BmJf6GaE1uXo5NiC0eTzWb")
	g, err := auto.Open(t.Context(), guard.Config{Secret: secret, Lifetime: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	if got := says(t, 0, "status"); !strings.Contains(got, "ready") {
		t.Errorf("status prints %s", got)
	}
	for user, command := range map[any][]string{
		"ada": {"suspend", "ada"}, 42: {"revoke", "--scope=sub", "--id=42"},
	} {
		claims := jwt.MapClaims{"sub": user, "iss": "any", "iat": time.Now().Unix(), "exp": time.Now().Unix() + 600}
		raw, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret)
		_, before := g.Check(t.Context(), raw)
		says(t, 0, command...)
		if _, after := g.Check(t.Context(), raw); before != nil || !errors.Is(after, rescind.ErrRevoked) {
			t.Errorf("a check returns %v before 'rescind %s', and %v after it", before, command[0], after)
		}
	}
}
