//go:build unix

package database

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptrace"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/proc"
)

// replica is one process of the API. Any goroutine may call its methods.
type replica struct {
	*proc.Process
	t      *testing.T
	name   string
	cmd    *exec.Cmd
	socket string
	client *http.Client

	isEnding atomic.Bool // The test is stopping or killing the process, so requests may fail.

	// isOnDemand means that the process is frozen, and that send lets it run for one request. The request lasts for
	// requestLength after its answer. Only one goroutine may use such a replica.
	isOnDemand    bool
	requestLength time.Duration
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func randomKey() string {
	key := make([]byte, 32)
	rand.Read(key)
	return base64.StdEncoding.EncodeToString(key)
}

// testBinary returns the path of the program that a replica runs.
func testBinary(t *testing.T) string {
	path, err := os.Executable()
	must(t, err)
	return path
}

// startReplica starts cmd, which must run the test binary, with only the variables in env. It does not wait.
func startReplica(t *testing.T, name string, cmd *exec.Cmd, settings apiSettings, env []string) *replica {
	dir, err := os.MkdirTemp("", "rescind-api") // The path of t.TempDir can be too long for a socket.
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	r := &replica{t: t, name: name, cmd: cmd, socket: filepath.Join(dir, "socket")}
	r.client = &http.Client{Timeout: fixtures.Patience, Transport: &http.Transport{
		MaxIdleConnsPerHost: 16,
		DialContext:         func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", r.socket) },
	}}
	settings.Socket = r.socket
	encoded, err := json.Marshal(settings)
	must(t, err)
	cmd.Env = append([]string{apiVariable + "=" + string(encoded), "RESCIND_NODE_NAME=" + name}, env...)
	r.Process, err = proc.Start(name, cmd)
	must(t, err)
	t.Cleanup(func() {
		if t.Failed() && !r.isEnding.Load() {
			t.Logf("the end of the log of %s:\n%s", name, r.Output())
		}
		kill(r)
	})
	return r
}

func (r *replica) String() string { return r.name }

// isReady reports whether auto.Open has returned, because the API listens only afterwards.
func (r *replica) isReady() bool {
	conn, err := net.Dial("unix", r.socket)
	return err == nil && conn.Close() == nil
}

func (r *replica) awaitReady() error {
	return r.Await(r.t.Context(), fixtures.Patience, func(context.Context) bool { return r.isReady() })
}

// send makes a request. The status is 0 if there is no answer, which fails the test unless the replica is ending.
func (r *replica) send(path, token string, lines ...string) (got answer) {
	request, _ := http.NewRequest(http.MethodPost, "http://api"+path, strings.NewReader(strings.Join(lines, "\n")))
	request.Header.Set("Authorization", "Bearer "+token)
	if r.isOnDemand {
		request = r.thawFor(request)
		defer r.freezeAfterRequest()
	}
	response, err := r.client.Do(request)
	if err == nil {
		defer response.Body.Close()
		err = json.NewDecoder(response.Body).Decode(&got)
	}
	if r.isEnding.Load() && got.Status == http.StatusServiceUnavailable {
		return answer{}
	}
	if err != nil && !r.isEnding.Load() {
		r.t.Errorf("%v does not answer: %v", r, err)
	}
	return got
}

// runOnDemand freezes the process. From now on it runs only during requests, as on AWS Lambda.
func (r *replica) runOnDemand(requestLength time.Duration) {
	r.isOnDemand = true
	r.requestLength = requestLength
	r.signal(syscall.SIGSTOP)
}

// thawFor returns a request that thaws the process once it is sent, so that the process gets no head start.
func (r *replica) thawFor(request *http.Request) *http.Request {
	trace := &httptrace.ClientTrace{
		WroteRequest: func(httptrace.WroteRequestInfo) { r.signal(syscall.SIGCONT) },
	}
	return request.WithContext(httptrace.WithClientTrace(request.Context(), trace))
}

func (r *replica) freezeAfterRequest() {
	time.Sleep(r.requestLength) // This stands for the application's own work.
	r.signal(syscall.SIGSTOP)
}

// signal serves where Pause and Continue are too slow, because they search for the children of the process.
func (r *replica) signal(sig syscall.Signal) {
	if err := r.Signal(sig); err != nil {
		r.t.Error(err)
	}
}

// stop sends SIGTERM, and expects a clean exit.
func (r *replica) stop() {
	r.isEnding.Store(true)
	if r.Stop(syscall.SIGTERM, fixtures.Patience); !r.cmd.ProcessState.Success() {
		r.t.Errorf("after SIGTERM, %v ended with %v:\n%s", r, r.cmd.ProcessState, r.Output())
	}
}

// kill sends SIGKILL to the replicas. None of them lives long enough to notice the death of another.
func kill(replicas ...*replica) {
	for _, r := range replicas {
		r.isEnding.Store(true)
		_ = r.cmd.Process.Kill() // Kill, below, also waits.
	}
	for _, r := range replicas {
		r.Kill()
		r.client.CloseIdleConnections()
	}
}
