//go:build linux

package alerts_test

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
)

// patience bounds the waits for faults and alerts. The longest range of a rule is two minutes here.
const patience = 5 * time.Minute

const demoIssuer = "https://demo.rescind.invalid" // of rescind keys generate

// object is JSON, or settings by their dotted keys.
type object = map[string]any

// fixture is the nodes and the Prometheus of one drill. They run in one directory, which has the keys.
type fixture struct {
	*testing.T
	dir, program string
	admin        string // the token
	prometheus   string // its address
	rules        string // what it evaluates
	nodes        []*node
}

func newFixture(t *testing.T, program string) *fixture {
	f := &fixture{T: t, dir: t.TempDir(), program: program, rules: fixtures.ReadText(t, rulesFile)}
	f.rescind("keys", "generate", "--dir", ".")
	f.admin = strings.TrimSpace(fixtures.ReadText(t, f.path("admin.token")))
	return f
}

func (f *fixture) must(err error) {
	f.Helper()
	launch.Must(f, err)
}

func (f *fixture) path(name string) string { return filepath.Join(f.dir, name) }

// write replaces a file at once, since running processes read it.
func (f *fixture) write(name, content string) { fixtures.ReplaceFile(f.T, f.path(name), content) }

// rescind runs a command and returns its output.
func (f *fixture) rescind(args ...string) string {
	f.Helper()
	cmd := exec.Command(f.program, args...)
	cmd.Dir = f.dir
	return launch.Run(f, cmd)
}

// token returns an access token of a new user.
func (f *fixture) token() string {
	return f.rescind("keys", "token", "--dir", ".", "--user", rand.Text(), "--device", "phone")
}

// spawn starts a process that ends with the test.
func (f *fixture) spawn(name, program string, args ...string) *launch.Process {
	cmd := exec.Command(program, args...)
	cmd.Dir = f.dir
	return launch.Start(f, name, cmd)
}

func (f *fixture) await(what string, ok func() bool) {
	f.Helper()
	end := time.Now().Add(patience)
	for poll := time.Tick(500 * time.Millisecond); !ok(); <-poll {
		if time.Now().After(end) {
			f.Fatalf("waited %v for %s; active: %s", patience, what, f.active())
		}
	}
}

func (f *fixture) awaitReady() {
	f.Helper()
	for _, n := range f.nodes {
		n.awaitReady()
	}
}

// repeat calls do in the background until stop is called or the test ends.
func (f *fixture) repeat(every time.Duration, do func()) (stop func()) {
	ctx, cancel := context.WithCancel(f.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for tick := time.Tick(every); ctx.Err() == nil; {
			do()
			select {
			case <-tick:
			case <-ctx.Done():
			}
		}
	})
	stop = func() { cancel(); running.Wait() }
	f.Cleanup(stop)
	return stop
}

// node is a rescind serve, with the process that runs it or ran it last.
type node struct {
	*launch.Process
	f                                *fixture
	name, job, scheme, addr, program string
	settings                         object
}

// add returns a node that has not been started.
func (f *fixture) add(name string, settings object) *node {
	n := &node{f: f, name: name, job: "rescind", scheme: "http", addr: launch.FreeAddr(f), program: f.program}
	n.settings = object{
		"node.name": name, "http.addr": n.addr, "data.dir": f.path(name), "shutdown.delay": "0s", "log.level": "warn",
		"cluster.key-file": "cluster.key", "admin.token-file": "admin.token",
		"tokens.issuers": []object{{"issuer": demoIssuer, "jwks-file": "jwks.json"}},
	}
	f.nodes = append(f.nodes, n)
	return n.set(settings)
}

// alone starts a node without transports.
func (f *fixture) alone(settings object) *node { return f.add("a", settings).start() }

// trio starts three nodes that gossip.
func (f *fixture) trio(settings object) (a, b, c *node) {
	seeds := []string{launch.FreeAddr(f), launch.FreeAddr(f), launch.FreeAddr(f)}
	start := func(name, bind string) *node {
		return f.add(name, object{"gossip.bind": bind, "gossip.join": seeds}).set(settings).start()
	}
	return start("a", seeds[0]), start("b", seeds[1]), start("c", seeds[2])
}

// set changes the file of settings, which a running node reads again by itself.
func (n *node) set(settings object) *node {
	maps.Copy(n.settings, settings)
	n.settings["cluster.alone"] = !slices.ContainsFunc([]string{"gossip.join", "nats.url", "cluster.follow"},
		func(key string) bool { return n.settings[key] != nil && n.settings[key] != "" })
	file := map[string]object{}
	for key, value := range n.settings {
		section, name, _ := strings.Cut(key, ".")
		if file[section] == nil {
			file[section] = object{}
		}
		file[section][name] = value
	}
	n.f.write(n.name+".yaml", encode(file))
	return n
}

func (n *node) start() *node {
	n.Process = n.f.spawn(n.name, n.program, "serve", "--config", n.name+".yaml")
	return n
}

// stop accepts any exit code, because a fault may have ended the process.
func (n *node) stop() *node {
	n.End(syscall.SIGTERM)
	n.Wait()
	return n
}

func (n *node) restart() { n.stop().start() }

// wipe empties the data directory.
func (n *node) wipe() *node {
	n.f.must(os.RemoveAll(n.f.path(n.name)))
	return n
}

func (n *node) awaitReady() {
	n.f.Helper()
	n.Await(n.name+" is ready", func() bool {
		status, _ := send(n.f.Context(), "GET", n.url("/readyz"), "")
		return status == 200
	})
}

func (n *node) url(path string) string { return n.scheme + "://" + n.addr + path }

// command runs one against n, as an administrator.
func (n *node) command(args ...string) {
	n.f.rescind(append(args, "--addr", n.url(""), "--admin-token-file", "admin.token")...)
}

// post sends a request as an administrator.
func (n *node) post(path, mediaType, body string) (int, string) {
	return send(n.f.Context(), "POST", n.url(path), body, "Authorization", "Bearer "+n.f.admin, "Content-Type", mediaType)
}

func newRevocation() string {
	return fmt.Sprintf(`{"scope":"sid","iss":%q,"id":%q}`, demoIssuer, rand.Text())
}

// revoke revokes some session, and returns the receipt or the problem.
func (n *node) revoke() string {
	_, answer := n.post("/v1/revocations", "application/json", newRevocation())
	return answer
}

// keepRevoking does so until the test ends, so that no alert ends for want of traffic.
func (n *node) keepRevoking() { n.f.repeat(200*time.Millisecond, func() { n.revoke() }) }

// revokeMany returns a line for each.
func (n *node) revokeMany(count int) string {
	var lines strings.Builder
	for range count {
		fmt.Fprintln(&lines, newRevocation())
	}
	_, answer := n.post("/v1/revocations/bulk", "application/x-ndjson", lines.String())
	return answer
}

func (n *node) consume(token, mode string) int {
	status, _ := n.post("/v1/tokens/consume", "application/json", encode(object{"token": token, "mode": mode}))
	return status
}

// as sends a request with a user's token.
func (n *node) as(token, method, path string, header ...string) int {
	status, _ := send(n.f.Context(), method, n.url(path), "", append(header, "Authorization", "Bearer "+token)...)
	return status
}

func (n *node) logOut(token string) {
	n.f.Helper()
	n.f.await("a logout at "+n.name, func() bool { return n.as(token, "DELETE", "/v1/session") == 200 })
}

func (n *node) awaitCheck(token string, want int) {
	n.f.Helper()
	n.f.await(fmt.Sprint(n.name, " to answer ", want), func() bool { return n.as(token, "GET", "/v1/check") == want })
}

var client = &http.Client{Timeout: time.Minute, Transport: &http.Transport{
	MaxIdleConnsPerHost: 1000, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
}}

// send returns the status and the body, or 0 and the error. header has names and values by turns.
func send(ctx context.Context, method, url, body string, header ...string) (int, string) {
	req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	resp, err := client.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(answer)
}

func encode(v any) string {
	text, _ := json.Marshal(v) // the tests pass only what can be encoded
	return string(text)
}

// field returns a string of a JSON object.
func (f *fixture) field(answer, name string) string {
	f.Helper()
	var o object
	err := json.Unmarshal([]byte(answer), &o)
	value, ok := o[name].(string)
	if err != nil || !ok {
		f.Fatalf("there is no %s in %s", name, answer)
	}
	return value
}
