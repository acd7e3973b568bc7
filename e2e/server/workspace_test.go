package server

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
	"rescind/token/issuer"
	"rescind/token/signing"
)

func TestMain(m *testing.M) { launch.Main(m, 6) }

// demoIssuer is the issuer whose keys 'rescind keys generate' writes.
const demoIssuer = "https://demo.rescind.invalid"

// A node that has a disk and a transport, and stays alone, needs both of these flags.
const (
	loneName   = "--node.name=alone"
	loneMember = "--cluster.members=alone"
)

// exitUnconfirmed is the exit code for a revocation that too few nodes have confirmed.
const exitUnconfirmed = 5

// workspace is an operator's directory, in which commands run. It holds the files of 'rescind keys generate'.
type workspace struct {
	t   *testing.T
	dir string
}

// newWorkspace passes the flags to 'rescind keys generate'.
func newWorkspace(t *testing.T, flags ...string) workspace {
	t.Helper()
	w := workspace{t: t, dir: t.TempDir()}
	w.keys(append([]string{"generate"}, flags...)...)
	return w
}

func (w workspace) file(name string) string { return filepath.Join(w.dir, name) }

func (w workspace) read(name string) string {
	w.t.Helper()
	return fixtures.ReadText(w.t, w.file(name))
}

func (w workspace) write(name, content string) {
	w.t.Helper()
	fixtures.ReplaceFile(w.t, w.file(name), content)
}

func (w workspace) adminToken() string { return strings.TrimSpace(w.read("admin.token")) }

func (w workspace) command(args ...string) *exec.Cmd {
	w.t.Helper()
	cmd := exec.Command(launch.Rescind(w.t), args...)
	cmd.Dir = w.dir
	return cmd
}

// run returns the standard output of a command that must succeed.
func (w workspace) run(args ...string) string {
	w.t.Helper()
	return launch.Run(w.t, w.command(args...))
}

// try runs a command that may fail.
func (w workspace) try(stdin string, args ...string) launch.Result {
	w.t.Helper()
	cmd := w.command(args...)
	cmd.Stdin = strings.NewReader(stdin)
	return launch.Try(w.t, cmd)
}

// expect fails the test unless a command has ended with that exit code, and has printed text.
func (w workspace) expect(got launch.Result, code int, text string) {
	w.t.Helper()
	if got.Code != code || !strings.Contains(got.Output(), text) {
		w.t.Errorf("the exit code is %d, want %d and %q in:\n%s", got.Code, code, text, got.Output())
	}
}

// start starts a command, and does not wait for it.
func (w workspace) start(args ...string) *launch.Process {
	w.t.Helper()
	return launch.Start(w.t, "rescind "+strings.Join(args, " "), w.command(args...))
}

// These settings are for a single node without a database.
const (
	onDisk = "--data.dir=rescind-data"
	alone  = "--cluster.alone=true"
)

// serve starts a node at addr, and waits until it is ready.
func (w workspace) serve(addr string, settings ...string) *launch.Process {
	w.t.Helper()
	p := w.start(slices.Concat([]string{"serve", "--http.addr", addr, "--shutdown.delay", "0s"}, settings)...)
	p.Await("the node is ready", func() bool { return statusOf(w.t, addr, "GET /readyz", "") == http.StatusOK })
	return p
}

// firstDeployment is the setting of a member whose tokens are older than its list.
func firstDeployment() string { return "--store.empty-until=" + fixtures.EmptyUntilText() }

// checkConfig runs 'rescind config check'.
func (w workspace) checkConfig(settings ...string) launch.Result {
	w.t.Helper()
	return w.try("", append([]string{"config", "check"}, settings...)...)
}

// keys runs a command of 'rescind keys' on the workspace's files.
func (w workspace) keys(args ...string) string {
	w.t.Helper()
	return w.run(slices.Concat([]string{"keys"}, args, []string{"--dir", w.dir})...)
}

// hashOf returns the hash that a file of admins or of clients holds for a secret.
func (w workspace) hashOf(use, secret string) string {
	w.t.Helper()
	got := w.try(secret+"\n", "keys", "hash", "--for", use)
	w.expect(got, 0, "")
	return strings.TrimSpace(got.Stdout)
}

// at adds the flags with which a command reaches the node at addr as its administrator.
func at(addr string, args ...string) []string {
	return slices.Concat(args, []string{"--addr", addr, "--admin-token-file", "admin.token"})
}

// mint returns the token of a new session, as 'rescind keys token' does. It starts no process, because the drills need
// hundreds of tokens a second. Any goroutine may call it.
func (w workspace) mint(user string) string {
	raw, err := mint(w.file("issuer.jwks"), user)
	if err != nil {
		w.t.Error(err)
	}
	return raw
}

func mint(keysFile, user string) (string, error) {
	keys, err := signing.Load(keysFile)
	if err != nil {
		return "", err
	}
	sessions, err := issuer.New(issuer.Config{
		Issuer:         demoIssuer,
		Audience:       []string{"demo"},
		Keys:           keys,
		AccessLifetime: time.Hour,
		Checker:        noNode{},
		Revoker:        noNode{},
		Logger:         slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return "", err
	}
	pair, err := sessions.Login(context.Background(), user, issuer.LoginOptions{ClientID: "demo"})
	return pair.AccessToken, err
}

// noNode serves an issuer that knows no revocations.
type noNode struct{}

func (noNode) Check(rescind.Token) rescind.Verdict { return rescind.Valid }

func (noNode) Revoke(context.Context, rescind.Revocation, rescind.Ack) (rescind.Receipt, error) {
	return rescind.Receipt{}, errors.New("the issuer has no node")
}

func awaitLog(p *launch.Process, text string) {
	p.Await("the log has "+text, func() bool { return strings.Contains(p.Log(), text) })
}

func freeAddrs(t *testing.T, count int) (addrs []string) {
	t.Helper()
	for range count {
		addrs = append(addrs, launch.FreeAddr(t))
	}
	return addrs
}
