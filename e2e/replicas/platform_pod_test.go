//go:build unix

package replicas

import (
	"context"
	"crypto/rand"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"rescind/internal/testing/fixtures"
)

// pod is a machine that runs the README's program. Requests to the program start inside the machine, so that no fault
// of the network affects them.
type pod struct {
	*machine
	env        []string // variables besides those of the platform
	resolvConf string   // If resolvConf is set, the program sees that file as /etc/resolv.conf.
	logFile    string
	client     *http.Client

	cmd    *exec.Cmd
	exited chan struct{}
	frozen bool
}

// reply is the answer to a request. If the request failed, status is 0 and body is the error.
type reply struct {
	status int
	body   string
}

// addPod creates a pod and lists it in DNS, but does not start its program.
func (p *platform) addPod(env ...string) *pod {
	r := &pod{machine: p.addMachine(), env: env, logFile: filepath.Join(p.t.TempDir(), "log")}
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) { return p.network.Dial(ctx, r.host, addr) }
	r.client = &http.Client{Transport: &http.Transport{DialContext: dial}, Timeout: fixtures.Patience}
	p.zone.list(r.ip)
	p.all = append(p.all, r)
	p.t.Cleanup(func() {
		r.client.CloseIdleConnections()
		if r.cmd == nil {
			return
		}
		r.kill()
		if log := r.log(); p.t.Failed() {
			p.t.Logf("the end of the log of %s:\n%s", r.ip, log[max(0, len(log)-6000):])
		}
	})
	return r
}

func (p *platform) addPods(n int, env ...string) (pods []*pod) {
	for range n {
		pods = append(pods, p.addPod(env...))
	}
	return pods
}

// start starts the program, and does not wait for it.
func (r *pod) start() {
	p := r.p
	log, err := os.OpenFile(r.logFile, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	p.must(err)
	defer log.Close()
	cmd, exited := p.network.Command(r.host, p.program), make(chan struct{})
	if r.resolvConf != "" {
		cmd = p.network.Command(r.host, "/usr/bin/unshare", "--mount", "/bin/sh", "-c",
			`mount --bind "$0" /etc/resolv.conf && exec "$1"`, r.resolvConf, p.program)
	}
	cmd.Env, cmd.Stderr = slices.Concat(p.env, r.env, []string{"ADDR=" + net.JoinHostPort(r.ip, "80")}), log
	p.must(cmd.Start())
	go func() {
		_ = cmd.Wait() // ProcessState has the result.
		close(exited)
	}()
	r.cmd, r.exited, p.pods = cmd, exited, append(p.pods, r)
}

func (r *pod) hasExited() bool {
	select {
	case <-r.exited:
		return true
	default:
		return false
	}
}

// end takes the pod out of the load balancer, and sends a signal to its program.
func (r *pod) end(signal syscall.Signal) {
	r.p.pods = slices.DeleteFunc(slices.Clone(r.p.pods), func(other *pod) bool { return other == r })
	_ = r.cmd.Process.Signal(signal) // The program may have exited.
}

// kill crashes the program. The machine stays in DNS, and refuses connections.
func (r *pod) kill() {
	r.end(syscall.SIGKILL)
	<-r.exited
}

// vanish is the death of the machine. It stays in DNS, and drops all packets.
func (r *pod) vanish() {
	r.p.note("%s vanishes", r.ip)
	r.disconnect()
	r.kill()
}

// terminate deletes the pod as a rollout does. Afterwards its address drops all packets, and leaves DNS.
func (r *pod) terminate() {
	r.p.note("%s gets SIGTERM", r.ip)
	r.end(syscall.SIGTERM)
	r.p.await(r.ip+" exits", r.hasExited)
	if !r.cmd.ProcessState.Success() {
		r.fail("after SIGTERM, the program ends with %v", r.cmd.ProcessState)
	}
	r.disconnect()
	r.p.zone.unlist(r.ip)
}

func (r *pod) setFrozen(frozen bool) {
	r.frozen = frozen
	r.p.must(r.cmd.Process.Signal(map[bool]syscall.Signal{true: syscall.SIGSTOP, false: syscall.SIGCONT}[frozen]))
}

func (r *pod) fail(format string, args ...any) {
	r.p.t.Helper()
	r.p.note("FAILED at "+r.ip+": "+format, args...)
	r.p.t.FailNow()
}

func (r *pod) log() string {
	text, err := os.ReadFile(r.logFile)
	r.p.must(err)
	return string(text)
}

// logged returns the lines of the log that contain all parts.
func (r *pod) logged(parts ...string) (lines []string) {
	for line := range strings.Lines(r.log()) {
		if !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) }) {
			lines = append(lines, line)
		}
	}
	return lines
}

// request is safe for concurrent use.
func (r *pod) request(method, port, path, token string) reply {
	if r.frozen {
		return reply{body: "the program is frozen"}
	}
	req, err := http.NewRequestWithContext(r.p.t.Context(), method, "http://"+net.JoinHostPort(r.ip, port)+path, nil)
	if err != nil {
		return reply{body: err.Error()}
	}
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := r.client.Do(req)
	if err != nil {
		return reply{body: err.Error()}
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return reply{body: err.Error()}
	}
	return reply{resp.StatusCode, strings.TrimSpace(string(body))}
}

func (r *pod) check(token string) reply      { return r.request(http.MethodGet, "80", "/hello", token) }
func (r *pod) post(path, token string) reply { return r.request(http.MethodPost, "80", path, token) }

// isServing reports whether auto.Open has returned. It fails the test if the program has exited.
func (r *pod) isServing() bool {
	if r.hasExited() {
		r.fail("the program has ended with %v", r.cmd.ProcessState)
	}
	return r.check("").status != 0
}

func (r *pod) expect(what string, got reply, status int) {
	r.p.t.Helper()
	if got.status != status {
		r.fail("%s gets %v, want %d", what, got, status)
	}
}

// logIn returns the token of a new user.
func (r *pod) logIn() string {
	r.p.t.Helper()
	got := r.post("/login?user="+rand.Text(), "")
	r.expect("a login", got, http.StatusOK)
	return got.body
}

// logOut logs a new user in and out, and returns the token. The logout must be confirmed.
func (r *pod) logOut() string {
	r.p.t.Helper()
	token := r.logIn()
	r.expect("a logout", r.post("/logout?timeout=10s", token), http.StatusOK)
	return token
}
