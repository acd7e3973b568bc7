package main

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"rescind/guard"
	"rescind/guard/auto"
	"rescind/internal/testing/fixtures"
	"rescind/internal/wiring/config"
)

// secretMark is a part of each of misplacedSecrets.
const secretMark = "Zk3vQ8pL"

// misplacedSecrets are what people put in place of a path or another value. None is a valid host name, so no command
// can try to reach one.
var misplacedSecrets = []string{
	secretMark + "x2Nw7RtY5m%//c9BdF4sJg6AeU1oKi0TnW+a=",
	"eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJhZGEifQ." + secretMark + "x2Nw7RtY5mHc9BdF4sJg6 x",
	`[{"issuer":"https://a.example","hs256-secret":"` + secretMark + `","contact":"ada@example.com"}]`,
	"-----BEGIN PRIVATE KEY-----\n" + secretMark + "x2Nw7RtY5m\n-----END PRIVATE KEY-----\n",
	"redis://app:" + secretMark + "@127.0.0.1:x/app?sslrootcert=/ca.pem",
	"redis://127.0.0.1:x/app?password=" + secretMark,
	"django-insecure-7!%x@" + secretMark,
}

// secretsFor returns the secrets for the nth place of a test. In the quick sample, the places take turns with them.
func secretsFor(n int) []string {
	count := len(misplacedSecrets)
	return fixtures.Sample([]string{misplacedSecrets[2*n%count], misplacedSecrets[(2*n+1)%count]}, misplacedSecrets)
}

// putSettings writes node.yaml as a new file. Replacing a file takes milliseconds, because ext4 then flushes it.
func putSettings(t *testing.T, text string) {
	os.Remove("node.yaml")
	if err := os.WriteFile("node.yaml", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// expectNoSecret runs a command. If the command fails, it must not repeat the secret.
func expectNoSecret(t *testing.T, args ...string) {
	t.Helper()
	var out lockedBuffer
	code := run(t.Context(), args, strings.NewReader("x"), &out, &out)
	if code != 0 && strings.Contains(out.String(), secretMark) {
		t.Errorf("%q repeats the secret:\n%s", args, &out)
	}
}

// fileNeeds has the settings without which a setting's file is not read.
var fileNeeds = map[string][]string{
	"nats.password-file":          {"nats.user=app"},
	"nats.tls-cert-file":          {"nats.tls-key-file=key"},
	"nats.tls-key-file":           {"nats.tls-cert-file=cert.pem"},
	"http.tls-cert-file":          {"http.tls-key-file=key"},
	"http.tls-key-file":           {"http.tls-cert-file=cert.pem"},
	"admin.client-ca-file":        {"http.tls-cert-file=cert.pem", "http.tls-key-file=key.pem"},
	"store.url-file":              {"cluster.key-file=cluster.key"},
	"cluster.transport-keys-file": {"cluster.key-file=cluster.key"},
	"follow.key-file":             {"cluster.follow=127.0.0.1:1"},
	"issuer.keys-file":            {"issuer.url=https://a.example"},
}

func TestNoSettingRepeatsASecret(t *testing.T) {
	t.Chdir(t.TempDir())
	fixtures.WriteFeatureFiles(t, ".")
	expectCommand(t, 0, "", "keys generate --dir .")
	for i, s := range config.Settings() {
		args := []string{"config", "check", "--config=node.yaml"}
		for _, need := range fileNeeds[s.Key] {
			args = append(args, "--"+need)
		}
		if strings.HasPrefix(s.Key, "nats.") && s.Key != "nats.url" {
			args = append(args, "--nats.url=nats://127.0.0.1:1", "--checks.on-stale=serve")
		}
		section, name, _ := strings.Cut(s.Key, ".")
		for _, secret := range secretsFor(i) {
			putSettings(t, fmt.Sprintf("%s: {%s: %q}", section, name, secret))
			expectNoSecret(t, args...)
			expectNoSecret(t, append(args, "--embedded")...)
		}
		if s.Key != "tokens.issuers" {
			continue
		}
		for j, field := range s.Entry {
			for _, secret := range secretsFor(j) {
				for _, keys := range []string{"", "hs256-secret-file: secret,"} {
					entry := fmt.Sprintf("{issuer: 'https://a.example', %s %s: %q}", keys, field.Name, secret)
					putSettings(t, "tokens: {issuers: ["+entry+"]}")
					expectNoSecret(t, args...)
				}
			}
		}
	}
}

// A file with a secret may be named where a file of settings belongs.
func TestNoFileOfSettingsRepeatsASecret(t *testing.T) {
	for _, secret := range append([]string{secretMark, "*" + secretMark, "- " + secretMark}, misplacedSecrets...) {
		path := savedFile(t, secret)
		for _, flag := range []string{"--config", "--tokens.issuers", "--admin.tokens-file", "--store.url-file"} {
			expectNoSecret(t, "config", "check", flag, path)
		}
	}
}

func TestNoCommandRepeatsASecret(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	node := httptest.NewServer(http.NotFoundHandler())
	defer node.Close()
	t.Setenv("RESCIND_HTTP_ADDR", node.Listener.Addr().String())
	t.Setenv("RESCIND_LOG_LEVEL", "wrong") // This stops 'rescind serve' whatever its arguments are.

	var visit func(c *cobra.Command)
	visit = func(c *cobra.Command) {
		words := strings.Fields(c.CommandPath())[1:]
		var stop []string
		if c.Name() == "dev" {
			stop = []string{"--no-such-flag"} // With good arguments, it would start a cluster.
		}
		for _, secret := range misplacedSecrets {
			args := []string{secret}
			c.Flags().VisitAll(func(f *pflag.Flag) { args = append(args, "--"+f.Name+"="+secret) })
			for _, arg := range args {
				expectNoSecret(t, slices.Concat(words, []string{arg}, stop)...)
				created, _ := os.ReadDir(dir) // Some commands create the file that they are given, which is then no secret.
				for _, entry := range created {
					os.RemoveAll(filepath.Join(dir, entry.Name()))
				}
			}
		}
		for _, below := range c.Commands() {
			visit(below)
		}
	}
	visit(commands())
}

// The command makes the first directories of this path, and then fails at a name that is too long.
func TestSecretIsNoPathBecauseTheCommandMadeItOne(t *testing.T) {
	t.Chdir(t.TempDir())
	url := "redis://app:" + secretMark + "@127.0.0.1/" + strings.Repeat("a", 300)
	expectNoSecret(t, "keys", "generate", "--dir", url)
}

func TestAutoOpenRepeatsNoSecret(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // Open reads all its files before it waits.
	for i, s := range config.Settings() {
		if !strings.HasSuffix(s.Key, "-file") && s.Key != "tokens.issuers" && s.Key != "revocations.max" {
			continue
		}
		for _, secret := range secretsFor(i) {
			variables := map[string]string{s.Env: secret, "RESCIND_ADMIN_ADDR": "127.0.0.1:0"}
			g, err := auto.Open(ctx, guard.Config{
				Secret: []byte("q7Vn2xLp9ZcR4tYw8KdHs3BmJf6GaE1u"), Lifetime: time.Hour,
				Logger: slog.New(slog.DiscardHandler), Getenv: func(name string) string { return variables[name] },
			})
			if err == nil {
				g.Close()
			} else if strings.Contains(err.Error(), secretMark) {
				t.Errorf("%s: %v", s.Env, err)
			}
		}
	}
}

func TestIssuersInPlaceOfTheirFile(t *testing.T) {
	t.Setenv("RESCIND_TOKENS_ISSUERS", `[{"issuer":"app","hs256-secret":"`+secretMark+`"}]`)
	expectCommand(t, 2, "", "config check", "RESCIND_TOKENS_ISSUERS", "not the file's content", "!"+secretMark)
}

func TestTheAdminTokenAsAReasonIsRefused(t *testing.T) {
	s := startAppSite(t, "")
	file := filepath.Join(s.dir, "admin.token")
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	admin := strings.TrimSpace(string(content))

	t.Setenv("RESCIND_ADMIN_TOKEN_FILE", file)
	for _, command := range []string{"suspend 7", "reinstate 7", "revoke --scope sub --id 7"} {
		line := command + " --reason see:" + admin
		s.expect(1, "", line, "reason contains an admin token", "!"+admin)

		database := " --database-file " + filepath.Join(s.dir, "unread")
		expectCommand(t, 1, "", line+database, "--reason contains the admin token", "!"+admin)
	}
}
