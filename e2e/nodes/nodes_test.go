package nodes

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/internal/server"
	"rescind/internal/testing/fixtures"
	"rescind/internal/wiring/config"
)

func TestMain(m *testing.M) { launch.Main(m, 6) }

// Nearly every test here reads and writes files, so those two fixtures get short names.
var get, put = fixtures.ReadText, fixtures.ReplaceFile

// alone is for a node without a database, seeds, NATS or a parent.
const alone = "--cluster.alone=true"

// runServer runs a server with the flags of "rescind serve" until ctx ends. It also writes its error to log.
func runServer(ctx context.Context, flags []string, log io.Writer) error {
	loader := config.Loader{Args: flags, Environ: os.Environ(), StartsNode: true}
	err := server.Serve(ctx, log, server.Options{Load: loader.Load, Version: version})
	if err != nil {
		fmt.Fprintln(log, err)
	}
	return err
}

const version = "(devel)"

// says runs the program rescind, and returns what it prints. The program must end with the exit code want.
func says(t *testing.T, want int, args ...string) string {
	t.Helper()
	got := launch.Try(t, exec.Command(launch.Rescind(t), args...))
	if got.Code != want {
		t.Fatalf("rescind %s: exit code %d, want %d: %s", args[0], got.Code, want, got.Output())
	}
	return got.Stdout + got.Stderr
}

type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// freePorts returns loopback addresses that nobody listens on.
func freePorts(t *testing.T, n int) []string {
	t.Helper()
	addrs := make([]string, n)
	for i := range addrs {
		addrs[i] = launch.FreeAddr(t)
	}
	return addrs
}

// patientPath lets a request that revokes wait for a minute, because a busy machine can exceed the default.
func patientPath(method, path string) string {
	isAdminWrite := strings.HasPrefix(path, "/v1/revocations") || strings.HasPrefix(path, "/v1/subjects/")
	if method == http.MethodDelete || (method == http.MethodPost && isAdminWrite) {
		return path + "?timeout=1m"
	}
	return path
}

type tokens struct {
	Access  string `json:"access_token"`
	Refresh string `json:"refresh_token"`
}

// login has the node at addr log in somebody, as a backend does, and reports whether it did.
func login(t *testing.T, addr, admin string, first *tokens) bool {
	t.Helper()
	body := strings.NewReader(`{"sub":"ada"}`)
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+addr+"/v1/sessions", body)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Authorization", "Bearer "+admin)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	return resp.StatusCode == http.StatusOK && json.NewDecoder(resp.Body).Decode(first) == nil
}
