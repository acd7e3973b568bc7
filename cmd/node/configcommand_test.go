package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rescind/cmd/node/internal/client"
	"rescind/internal/testing/fixtures"
	"rescind/internal/wiring/config"
)

// systemd runs the check before each start, and operators run it before a deployment.
func TestConfigCheckFindsWhatStopsServe(t *testing.T) {
	dir := t.TempDir()
	put(t, filepath.Join(dir, "short"), "abc")
	put(t, filepath.Join(dir, "good"), strings.Repeat("0123456789abcdef", 3))
	put(t, filepath.Join(dir, "broken"), `{"keys":[{"kty":"RSA"}]}`)
	secret := "hs256-secret-file: " + filepath.Join(dir, "good")
	for entry, says := range map[string]string{
		secret:                                   "",
		secret + "\n    logout-ends: everything": "logout-ends",
		secret + "\n    types: [rt+jwt]":         "types",
		secret + "\n    session-claim: a\n    issued-at-precision: 1m": "issued-at-precision",
		"hs256-secret-file: " + filepath.Join(dir, "short"):            "bytes",
		"hs256-secret-file: " + filepath.Join(dir, "gone"):             fixtures.NoSuchFile(),
		"jwks-file: " + filepath.Join(dir, "gone"):                     fixtures.NoSuchFile(),
		"jwks-file: " + filepath.Join(dir, "broken"):                   "jwks-file",
		secret + "\n    publish-status: [a]":                           "oauth.issuer",
		secret + "\n    decryption-keys-file: /gone":                   "decryption-keys-file",
	} {
		file := filepath.Join(dir, "node.yaml")
		put(t, file, "tokens:\n  issuers:\n  - issuer: https://idp.example\n    "+entry+"\n")
		var out bytes.Buffer
		code := run(t.Context(),
			[]string{"config", "check", "--config", file, "--data.dir", filepath.Join(dir, "data"), alone}, nil, &out, &out)

		if (code == 0) != (says == "") || !strings.Contains(out.String(), says) {
			t.Errorf("%s\nis answered by %d, %s", entry, code, out.String())
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "data")); err == nil {
		t.Error("the check has made a data folder")
	}
}

// TestConfigCheckReadsEveryFile: any setting may name a file that is missing, and each stops
// serve.
func TestConfigCheckReadsEveryFile(t *testing.T) {
	dir := t.TempDir()
	key := filepath.Join(t.TempDir(), "cluster.key")
	put(t, key, strings.Repeat("5a", 32))
	beside := map[string][]string{ // without which a setting means nothing
		"store.url-file":     {"--data.dir=", "--cluster.key-file", key},
		"oauth.key-file":     {"--oauth.issuer", "https://rescind.example"},
		"issuer.keys-file":   {"--issuer.url", "https://idp.example"},
		"nats.password-file": {"--nats.user", "rescind"},
		"follow.key-file":    {"--cluster.follow", "127.0.0.1:1"},
		"http.tls-cert-file": {"--http.tls-key-file", "gone"},
		"http.tls-key-file":  {"--http.tls-cert-file", "gone"},
		"nats.tls-cert-file": {"--nats.tls-key-file", "gone"},
		"nats.tls-key-file":  {"--nats.tls-cert-file", "gone"},

		"issuer.encryption-key-file": {"--issuer.url", "https://idp.example", "--issuer.keys-file", "gone"},
	}
	for _, s := range config.Settings() {
		if !strings.HasSuffix(s.Key, "-file") || strings.HasPrefix(s.Key, "admin.client-") { // which needs TLS first
			continue
		}
		args := append([]string{"config", "check", "--data.dir", dir, "--" + s.Key, "gone"}, beside[s.Key]...)
		if strings.HasPrefix(s.Key, "nats.") {
			args = append(args, "--nats.url", "nats://127.0.0.1:1", "--node.name=a", "--cluster.members=a")
		} else if s.Key != "follow.key-file" {
			args = append(args, alone)
		}
		var out bytes.Buffer
		if code := run(t.Context(), args, nil, &out, &out); code == client.ExitOK ||
			!strings.Contains(out.String(), fixtures.NoSuchFile()) {
			t.Errorf("%q is answered by %d, %s", args, code, out.String())
		}
	}
}

// TestConfigCheckWarns: a node starts with all of this, and hardly anybody wants it.
func TestConfigCheckWarns(t *testing.T) {
	dir := t.TempDir()
	secret := filepath.Join(dir, "secret")
	put(t, secret, strings.Repeat("0123456789abcdef", 3))
	file := filepath.Join(dir, "node.yaml")
	put(t, file, "tokens:\n  issuers:\n  - issuer: https://idp.example\n    audience: [api]\n    hs256-secret-file: "+
		secret+"\n")
	good := []string{
		"--config", file, "--gossip.join", "127.0.0.1:1", "--node.name=a", "--cluster.members=a,b,c",
		"--admin.token-file", secret, "--data.dir", dir,
	}
	for _, c := range []struct {
		mode os.FileMode
		args []string
		want []string
	}{
		{0o600, good, nil},
		{0o600, []string{"--config", file, "--cluster.follow", "127.0.0.1:1", "--admin.token-file", secret}, nil},
		{0o644, good, []string{"admin.token-file: every user", "tokens.issuers[0].hs256-secret-file: every user"}},
		{0o600, []string{"--data.dir", dir, alone}, []string{"tokens.issuers is empty", "admin.token-file is not set"}},
	} {
		if c.mode != 0o600 && !fixtures.HasFileModes {
			continue
		}
		if err := os.Chmod(secret, c.mode); err != nil {
			t.Fatal(err)
		}
		var errs bytes.Buffer
		code := run(t.Context(), append([]string{"config", "check"}, c.args...), nil, io.Discard, &errs)
		if code != client.ExitOK || strings.Count(errs.String(), "warning: ") != len(c.want) {
			t.Errorf("%v: exit code %d, %s", c.args, code, errs.String())
		}
		for _, want := range c.want {
			if !strings.Contains(errs.String(), want) {
				t.Errorf("%v: %s, want %q", c.args, errs.String(), want)
			}
		}
	}
}

func TestConfigPrintShowsWhatFitsIntoMemory(t *testing.T) {
	var out, errs bytes.Buffer
	run(t.Context(), []string{"config", "print", "--memory.limit", "512MiB"}, nil, &out, &errs)
	if !strings.Contains(out.String(), "  max: 7190235") {
		t.Errorf("revocations.max is not what fits: %s%s", out.String(), errs.String())
	}
	out.Reset()
	run(t.Context(), []string{"config", "print", "--memory.limit", "256MiB"}, nil, &out, &errs)
	if !strings.Contains(out.String(), "  signature-cache: 419430 ") {
		t.Errorf("tokens.signature-cache is not what fits: %s%s", out.String(), errs.String())
	}
}

// TestConfigPrint: switches stand anywhere among the settings.
func TestConfigPrint(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "1GiB") // else the control group's limit is a setting, too
	for line, want := range map[string]string{
		"--changed --cluster.name 12": "cluster:\n  name: 12 # --cluster.name\n",
		"--json --cluster.name 12 --changed": "{\n  \"cluster.name\": {\n    \"value\": \"12\",\n    \"source\": " +
			"\"--cluster.name\"\n  }\n}\n",
		"--changed": "{}\n",
	} {
		var out, errs bytes.Buffer
		code := run(t.Context(), append([]string{"config", "print"}, strings.Fields(line)...), nil, &out, &errs)
		if code != client.ExitOK || out.String() != want {
			t.Errorf("%s: exit code %d, %s%s", line, code, out.String(), errs.String())
		}
	}
}
