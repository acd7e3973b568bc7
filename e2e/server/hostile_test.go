package server

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
)

// These tests attack the real binary as somebody does who only reaches its ports.

// flood is many connections that one attacker holds.
type flood struct {
	mu   sync.Mutex
	open []net.Conn
}

// hold dials n connections, sends each what begin is, and keeps them all.
func (f *flood) hold(t *testing.T, n int, dial func() (net.Conn, error), begin []byte) {
	t.Helper()
	var running sync.WaitGroup
	slots := make(chan struct{}, 64)
	for range n {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			conn, err := dial()
			if err != nil {
				return // refused, or reset in the handshake
			}
			conn.SetWriteDeadline(time.Now().Add(2 * time.Second)) // nobody reads: so it stays
			conn.Write(begin)
			f.mu.Lock()
			f.open = append(f.open, conn)
			f.mu.Unlock()
		})
	}
	running.Wait()
}

func (f *flood) close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, conn := range f.open {
		conn.Close()
	}
}

// halfSent is a request as large as may be, all but the end of its body. It is for an
// endpoint where the body decides.
func halfSent() []byte {
	var b strings.Builder
	b.WriteString("POST /oauth2/revoke HTTP/1.1\r\nHost: x\r\nContent-Type: " +
		"application/x-www-form-urlencoded\r\nContent-Length: 81900\r\n")
	for i := range 80 {
		fmt.Fprintf(&b, "X-Filler-%d: %s\r\n", i, strings.Repeat("f", 1000))
	}
	b.WriteString("\r\ntoken=" + strings.Repeat("t", 81000))
	return []byte(b.String())
}

func dialer(addr string) func() (net.Conn, error) {
	return func() (net.Conn, error) { return net.DialTimeout("tcp", addr, 5*time.Second) }
}

func tlsDialer(addr string) func() (net.Conn, error) {
	return func() (net.Conn, error) {
		return tls.DialWithDialer(&net.Dialer{Timeout: 5 * time.Second}, "tcp", addr,
			&tls.Config{InsecureSkipVerify: true, NextProtos: []string{"http/1.1"}})
	}
}

// memoryOfProcess is its resident memory in bytes.
func memoryOfProcess(t *testing.T, p *launch.Process) int64 {
	t.Helper()
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.ID()))
	_, rest, ok := strings.Cut(string(status), "VmRSS:")
	if !ok {
		t.Fatal("the node has ended")
	}
	kb, err := strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return kb << 10
}

// openNode is a node that unauthenticated clients can reach, with a separate listener for operators.
type openNode struct {
	*launch.Process
	http, admin, grpc, gossip, token string
}

// startOpenNode starts it by a shell, which first does what prepare says.
func startOpenNode(t *testing.T, prepare string, more ...string) *openNode {
	t.Helper()
	w := newWorkspace(t)
	addrs := freeAddrs(t, 4)
	n := &openNode{http: addrs[0], admin: addrs[1], grpc: addrs[2], gossip: addrs[3], token: w.adminToken()}
	cmd := exec.Command("/bin/sh", append([]string{
		"-c", prepare + ` exec "$0" "$@"`, launch.Rescind(t),
		"serve", "--http.addr", n.http, "--admin.addr", n.admin, "--grpc.addr", n.grpc, "--gossip.bind", n.gossip,
		"--cluster.key-file", "cluster.key", "--admin.token-file", "admin.token", "--shutdown.delay", "0s",
		loneName, loneMember, onDisk, alone,
	}, more...)...)
	cmd.Dir = w.dir
	n.Process = launch.Start(t, "the node", cmd)
	n.Await("the node is ready", func() bool {
		return statusOf(t, n.scheme(more)+n.admin, "GET /readyz", "") == http.StatusOK
	})
	return n
}

func (n *openNode) scheme(args []string) string {
	if strings.Contains(strings.Join(args, " "), "tls-cert-file") {
		return "https://"
	}
	return "http://"
}

// stands fails the test unless the process is running and operators can connect and revoke.
func (n *openNode) stands(t *testing.T, scheme, id string) {
	t.Helper()
	body := `{"scope":"jti","iss":"https://issuer.example","id":"` + id + `","expires_at":"` +
		time.Now().Add(time.Hour).UTC().Format(time.RFC3339) + `"}`
	if got := postJSON(scheme+n.admin, "/v1/revocations", n.token, body).send(t); got.Status != http.StatusCreated {
		t.Errorf("an operator's revocation gets %d %s", got.Status, got.Body)
	}
	if n.HasExited() {
		t.Fatalf("the node has ended with %v", n.Wait())
	}
}

// metric returns the value of one series.
func (n *openNode) metric(t *testing.T, scheme, series string) float64 {
	t.Helper()
	page := send(t, scheme+n.admin, "GET /metrics", n.token).Body
	for line := range strings.Lines(page) {
		if rest, ok := strings.CutPrefix(line, series+" "); ok {
			v, err := strconv.ParseFloat(strings.TrimSpace(rest), 64)
			if err != nil {
				t.Fatal(err)
			}
			return v
		}
	}
	t.Fatalf("no %s in:\n%s", series, page)
	return 0
}

// TestAttackDescriptors: connections that do nothing, more than the process may have
// files open. They used to keep operators out, and then to end the node: the store
// could not open a file, and was taken for failed.
func TestAttackDescriptors(t *testing.T) {
	t.Parallel()
	n := startOpenNode(t, "ulimit -n 256;")
	f := &flood{}
	defer f.close()
	f.hold(t, 400, dialer(n.http), []byte("GET / HTTP/1.1\r\n"))
	f.hold(t, 200, dialer(n.grpc), []byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"))
	f.hold(t, 200, dialer(n.gossip), []byte{244})
	n.stands(t, "http://", "a")
	if refused := n.metric(t, "http://", `rescind_admission_refused_total{of="connections to http.addr"}`); refused < 200 {
		t.Errorf("%v connections were refused", refused)
	}
	if lines := strings.Count(n.Log(), "an admission limit is reached"); lines == 0 || lines > 30 {
		t.Errorf("%d lines about it", lines)
	}
	f.close()
	n.Await("others are served again", func() bool { return statusOf(t, n.http, "GET /healthz", "") == http.StatusOK })
	n.Stop()
}

// memoryGroup makes a control group with a memory limit, or skips, and returns what a
// shell does to be in it.
func memoryGroup(t *testing.T, limit int) string {
	t.Helper()
	for _, g := range []struct{ dir, file string }{
		{"/sys/fs/cgroup/memory", "memory.limit_in_bytes"}, {"/sys/fs/cgroup", "memory.max"},
	} {
		dir := filepath.Join(g.dir, fmt.Sprintf("rescind-test-%d", time.Now().UnixNano()))
		if os.Mkdir(dir, 0o755) != nil {
			continue
		}
		t.Cleanup(func() { os.Remove(dir) })
		if err := os.WriteFile(filepath.Join(dir, g.file), []byte(strconv.Itoa(limit)), 0o644); err != nil {
			continue
		}
		return "echo $$ > " + dir + "/cgroup.procs;"
	}
	t.Skip("no control group with a memory limit can be made here")
	return ""
}

// A node runs in a container of 200 MiB without a memory setting. It gets thousands of requests of the maximum size
// whose bodies never end, with and without TLS, and gossip streams from unauthenticated clients. Without limits, 6,282
// small requests get it killed.
func TestAttackMemory(t *testing.T) {
	t.Parallel()
	const limit = 200 << 20
	for _, scheme := range []string{"http://", "https://"} {
		t.Run(scheme, func(t *testing.T) {
			dir := t.TempDir()
			args, dial := []string{}, dialer
			if scheme == "https://" {
				fixtures.WriteServerCertificate(t, dir, 1)
				args = []string{
					"--http.tls-cert-file", filepath.Join(dir, "cert.pem"), "--http.tls-key-file", filepath.Join(dir, "key.pem"),
				}
				dial = tlsDialer
			}
			n := startOpenNode(t, memoryGroup(t, limit), args...)
			if !strings.Contains(n.Log(), "memory.limit is not set") {
				t.Errorf("the log does not say which limit it took:\n%s", n.Log())
			}
			before := memoryOfProcess(t, n.Process)
			f := &flood{}
			defer f.close()
			stream := append([]byte{244, 7}, "rescind"...)   // the cluster's label
			stream = append(stream, 10, 1, 0x40-1, 0, 0)     // encrypted, 20 MiB long
			stream = append(stream, make([]byte, 19<<20)...) // all but the end
			f.hold(t, 64, dialer(n.gossip), stream)
			f.hold(t, 3000, dial(n.http), halfSent())
			t.Logf("memory %d MiB, %d before", memoryOfProcess(t, n.Process)>>20, before>>20)
			n.stands(t, scheme, "b")
			if used := memoryOfProcess(t, n.Process); used > limit*9/10 {
				t.Errorf("strangers take %d MiB of %d", used>>20, limit>>20)
			}
		})
	}
}
