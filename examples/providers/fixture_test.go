// Package providers_test runs the program rescind beside identity providers that others wrote.
package providers_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/proc"
)

const adminToken = "an-admin-token-0123456789abcdef"

// program is rescind, as TestMain has built it.
var program string

func TestMain(m *testing.M) {
	dir := must(os.MkdirTemp("", "providers"))
	defer os.RemoveAll(dir)
	program = filepath.Join(dir, "rescind")
	if out, err := exec.Command("go", "build", "-C", "../..", "-o", program, "./cmd/node").CombinedOutput(); err != nil {
		panic(string(out))
	}
	m.Run()
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// unused returns so many URLs on loopback at which nobody listens.
func unused(n int) (all []*url.URL) {
	for range n {
		all = append(all, &url.URL{Scheme: "http", Host: must(proc.FreeAddr())})
	}
	return all
}

// file writes a file and returns its path.
func file(t *testing.T, format string, args ...any) string {
	path := filepath.Join(t.TempDir(), "file.yaml")
	if err := os.WriteFile(path, fmt.Appendf(nil, format, args...), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// start runs a server until the test ends, and returns when ready answers 200.
func start(t *testing.T, ready, name string, args ...string) {
	t.Helper()
	if _, err := exec.LookPath(name); err != nil {
		t.Skipf("%s is not on the PATH; .ci/step providers installs it", name)
	}
	var said bytes.Buffer
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Stdout, cmd.Stderr = &said, &said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if cmd.Wait(); t.Failed() {
			t.Logf("%s said:\n%s", name, said.Bytes()[max(0, said.Len()-3000):])
		}
	})
	fixtures.Eventually(t, name+" is ready", func() bool { return call("GET", ready, "", "").status == 200 })
}

// serve runs a node with these settings, in YAML.
func serve(t *testing.T, at *url.URL, settings string, args ...any) {
	t.Helper()
	start(t, at.String()+"/readyz", program, "serve", "--config", file(t, settings, args...),
		"--http.addr", at.Host, "--data.dir", t.TempDir(), "--cluster.alone=true",
		"--admin.token-file", file(t, adminToken))
}

// answer has status 0 where nobody answers.
type answer struct {
	status int
	json   map[string]any
}

func (a answer) text(name string) string { return fmt.Sprint(a.json[name]) }

// call sends body as JSON if it is an object, and else as a form.
func call(method, url, authorization, body string) (a answer) {
	req := must(http.NewRequest(method, url, strings.NewReader(body)))
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if strings.HasPrefix(body, "{") {
		req.Header.Set("Content-Type", "application/json")
	}
	if authorization != "" {
		req.Header.Set("Authorization", authorization)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return a
	}
	defer resp.Body.Close()
	a.status = resp.StatusCode
	json.NewDecoder(resp.Body).Decode(&a.json) // many answers have no body
	return a
}
