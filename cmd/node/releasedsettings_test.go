package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// releasedRoles gives each role its groups of testdata/every-feature.yaml. A release has the role if its list of names
// has the entry.
var releasedRoles = []struct{ name, groups, entry string }{
	{"disk", "any member durable disk", "setting data.dir "},
	{"named", "any member durable named", "setting cluster.members "},
	{"jetstream", "any member durable jetstream", "setting store.stream "},
	{"memory", "any member memory", "setting store.empty-until "},
	{"sql", "any member durable sql", "setting store.url-file "},
	{"follower", "any durable follower", "setting cluster.follow "},
}

// writeFeatureFiles writes the files that testdata/every-feature.yaml names, other than the output of 'keys generate'.
func writeFeatureFiles(t *testing.T, dir string) {
	fixtures.WriteServerCertificate(t, dir, 1)
	fixtures.WriteClientCertificate(t, dir, "former")
	const jwk = `{"keys":[{"kty":"oct","kid":"%s","alg":"dir","enc":"A256GCM",` +
		`"k":"%[1]sq0XbT7mVr2LwZ9sKd4HfY6uNc8PjE1oGi5aRt3yBxA"}]}`
	for name, content := range map[string]string{
		"secret":          "Zk3vQ8pLx2Nw7RtY5mHc9BdF4sJg6AeU1oKi0TnW",
		"admins.yaml":     "- {name: deploy, sha256: " + strings.Repeat("ab", 32) + "}",
		"database.url":    "postgres://app@127.0.0.1:5432/shop",
		"clients.yaml":    "- {id: web}",
		"receivers.yaml":  "- {name: audit, audience: https://audit.example, sha256: " + strings.Repeat("cd", 32) + "}",
		"encryption.jwks": fmt.Sprintf(jwk, "e"),
		"decryption.jwks": fmt.Sprintf(jwk, "d"),
	} {
		put(t, filepath.Join(dir, name), content)
	}
}

// outputIn runs a program in dir without any variables, and returns its standard output.
func outputIn(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, []string{}, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s", args[:2], err, &stderr)
	}
	return string(out)
}

// TestWriteReleasedSettings is the part of .ci/release-lists that records what a release prints of its settings.
func TestWriteReleasedSettings(t *testing.T) {
	if *releasedDir == "" {
		t.Skip("run .ci/release-lists")
	}
	var groups map[string]map[string]string
	if err := yaml.Unmarshal([]byte(get(t, "testdata/every-feature.yaml")), &groups); err != nil {
		t.Fatal(err)
	}
	program, base := filepath.Join(*releasedDir, "rescind"), filepath.Join(releasedLists, filepath.Base(*releasedDir))
	names, dir := get(t, base+".txt"), t.TempDir()
	if filepath.Base(base) == "e43a25f" { // Its 'config print' panics on this key.
		delete(groups["durable"], "tokens.issuers publish-status")
	}
	outputIn(t, dir, program, "keys", "generate", "--dir", ".")
	writeFeatureFiles(t, dir)
	if err := os.MkdirAll(base+".settings", 0o755); err != nil {
		t.Fatal(err)
	}
	for _, role := range releasedRoles {
		if !strings.Contains(names, role.entry) {
			continue
		}
		args, issuer := []string{"config", "print", "--tokens.issuers=trusted.yaml"}, "-\n"
		for group := range strings.FieldsSeq(role.groups) {
			for key, value := range groups[group] {
				if strings.Contains(names, "\nkey "+key+"\n") {
					issuer += fmt.Sprintf("  %s: %s\n", strings.Fields(key)[1], value)
				} else if strings.Contains(names, "\nsetting "+key+" ") {
					args = append(args, "--"+key+"="+value)
				}
			}
		}
		put(t, filepath.Join(dir, "trusted.yaml"), issuer)
		printed := strings.ReplaceAll(outputIn(t, dir, program, args...), dir+"/", "")
		put(t, filepath.Join(base+".settings", role.name+".yaml"), printed)
	}
}

// TestReleasedSettingsStillServe gives 'config check' and 'serve' what each release has printed of its settings. Only
// the addresses and the cluster's name are replaced.
func TestReleasedSettingsStillServe(t *testing.T) {
	t.Parallel()
	program, files, addrs := binary(t, "rescind"), t.TempDir(), freePorts(t, 2)
	outputIn(t, files, program, "keys", "generate", "--dir", ".")
	writeFeatureFiles(t, files)
	nats, parent := addrs[0], addrs[1]
	(&site{t: t, dir: t.TempDir(), nats: nats}).startJetStream()
	start(t, files, program, "serve", "--http.addr=127.0.0.1:0", "--follow.listen="+parent, "--cluster.name=shop",
		"--cluster.key-file=cluster.key", "--cluster.transport-keys-file=cluster.key")
	collector := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(collector.Close)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(get(t, filepath.Join(files, "cert.pem"))))
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}

	for _, m := range matches(`^[ \t]*([^#\s]+)`, get(t, "../../.ci/releases")) {
		printed, _ := filepath.Glob(filepath.Join(releasedLists, m[1]+".settings", "*.yaml"))
		if len(printed) == 0 {
			t.Errorf("release %s has no settings; run: .ci/release-lists %[1]s", m[1])
		}
		for _, path := range printed {
			role := strings.TrimSuffix(filepath.Base(path), ".yaml")
			name := m[1] + "-" + role
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				if role == "sql" {
					put(t, filepath.Join(files, name+".url"), sqltest.New(t, sqltest.Postgres).URL())
				}
				put(t, filepath.Join(files, name), strings.NewReplacer("127.0.0.1:4222", nats, "127.0.0.1:7947", parent,
					"127.0.0.1:4318", collector.Listener.Addr().String(), "rescind-data", name+"-data",
					"database.url", name+".url",
				).Replace(get(t, path)))
				outputIn(t, files, program, "config", "check", "--config", name)
				addr := freePorts(t, 1)[0]
				args := []string{"serve", "--config", name, "--http.addr", addr}
				if role != "follower" {
					args = append(args, "--cluster.name", name)
				}
				node := start(t, files, program, args...)
				fixtures.Eventually(t, "the node is ready", func() bool {
					if len(node.exit) > 0 {
						t.Fatal("the node has exited")
					}
					answer, err := client.Get("https://" + addr + "/readyz")
					if err != nil {
						return false
					}
					defer answer.Body.Close()
					io.Copy(io.Discard, answer.Body)
					return answer.StatusCode == http.StatusOK
				})
			})
		}
	}
}
