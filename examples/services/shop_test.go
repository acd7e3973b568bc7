package services_test

import (
	"context"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/proc"
	"rescind/internal/testing/sqltest"
)

const password = "a password for this test"

func TestMain(m *testing.M) {
	defer sqltest.StopShared()
	m.Run()
}

// shop is the example as real processes, with PostgreSQL.
type shop struct {
	login, orders, chat string // the addresses of the services

	rescind   string   // the path of the command
	publicKey string   // in PEM
	follow    []string // the two variables of a follower
}

func startShop(t *testing.T) *shop {
	database := sqltest.New(t, sqltest.Postgres).URL()
	private, public := newKeys(t)
	s := &shop{publicKey: public, rescind: filepath.Join(t.TempDir(), "rescind")}

	feed := freeAddr(t)
	s.login = s.startService(t, "login", "DATABASE_URL="+database, "PRIVATE_KEY="+private, "PASSWORD="+password,
		"RESCIND_FOLLOW_LISTEN="+feed, "RESCIND_GOSSIP_BIND="+freeAddr(t))

	output(t, "go", "build", "-C", "../..", "-o", s.rescind, "./cmd/node")
	key := output(t, s.rescind, "keys", "follower", "--database", database)
	s.follow = []string{"RESCIND_CLUSTER_FOLLOW=" + feed, "RESCIND_FOLLOW_KEY=" + key}

	s.orders = s.startService(t, "orders", s.follow...)
	s.chat = s.startService(t, "chat", s.follow...)
	return s
}

func newKeys(t *testing.T) (privatePEM, publicPEM string) {
	public, private, err := ed25519.GenerateKey(nil)
	must(t, err)
	privateDER, err := x509.MarshalPKCS8PrivateKey(private)
	must(t, err)
	publicDER, err := x509.MarshalPKIXPublicKey(public)
	must(t, err)

	privatePEM = string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: privateDER}))
	publicPEM = string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: publicDER}))
	return privatePEM, publicPEM
}

// startService builds and runs one of the Go services, and returns its address.
func (s *shop) startService(t *testing.T, name string, env ...string) string {
	program := filepath.Join(t.TempDir(), name)
	must(t, proc.Build(t.Context(), "./"+name, program))

	addr := freeAddr(t)
	cmd := exec.Command(program)
	cmd.Env = append([]string{"LISTEN_ADDR=" + addr, "PUBLIC_KEY=" + s.publicKey}, env...)
	start(t, cmd, addr+"/ready", http.StatusOK)
	return addr
}

// startExpress runs the service in JavaScript beside its follower.
func (s *shop) startExpress(t *testing.T) (addr string, follower *proc.Process) {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("express")))
	must(t, os.WriteFile(filepath.Join(dir, "public.pem"), []byte(s.publicKey), 0o600))

	sidecar := freeAddr(t)
	serve := exec.Command(s.rescind, "serve", "--config", "rescind.yaml", "--http.addr", sidecar)
	serve.Dir = dir
	serve.Env = s.follow
	follower = start(t, serve, sidecar+"/readyz", http.StatusOK)

	addr = freeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	node := exec.Command("node", filepath.Join(dir, "server.js"))
	node.Env = []string{"PORT=" + port, "FOLLOWER=http://" + sidecar, "NODE_PATH=" + filepath.Join(*npm, "node_modules")}
	start(t, node, addr+"/reviews", http.StatusUnauthorized)
	return addr, follower
}

// start runs cmd until the test ends, and waits until a GET of target has that status.
func start(t *testing.T, cmd *exec.Cmd, target string, status int) *proc.Process {
	t.Helper()
	process, err := proc.Start(filepath.Base(cmd.Path), cmd)
	must(t, err)
	t.Cleanup(func() {
		kill(process)
		if t.Failed() {
			t.Logf("the log of %s:\n%s", filepath.Base(cmd.Path), process.Output())
		}
	})

	must(t, process.Await(t.Context(), fixtures.Patience, func(context.Context) bool {
		answer, err := http.Get("http://" + target)
		return err == nil && answer.Body.Close() == nil && answer.StatusCode == status
	}))
	return process
}

func kill(process *proc.Process) {
	process.Signal(syscall.SIGKILL) // The process may have exited.
	<-process.Done()
}

// logIn returns the access token of a new session.
func (s *shop) logIn(t *testing.T, user string) string {
	t.Helper()
	form := url.Values{"user": {user}, "password": {password}}
	answer, err := http.PostForm("http://"+s.login+"/login", form)
	must(t, err)
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		t.Fatalf("the login of %s gets %s", user, answer.Status)
	}

	var tokens struct {
		Access string `json:"access_token"`
	}
	must(t, json.NewDecoder(answer.Body).Decode(&tokens))
	return tokens.Access
}

// expect sends a request, which must get that status, and returns the body of the answer.
func expect(t *testing.T, status int, method, target, token string) string {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, "http://"+target, nil)
	must(t, err)
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}

	answer, err := http.DefaultClient.Do(request)
	must(t, err)
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	must(t, err)
	if answer.StatusCode != status {
		t.Fatalf("%s %s gets %s, want %d: %s", method, target, answer.Status, status, body)
	}
	return strings.TrimSpace(string(body))
}

func output(t *testing.T, program string, args ...string) string {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Stderr = t.Output()
	text, err := cmd.Output()
	must(t, err)
	return strings.TrimSpace(string(text))
}

func freeAddr(t *testing.T) string {
	t.Helper()
	addr, err := proc.FreeAddr()
	must(t, err)
	return addr
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
