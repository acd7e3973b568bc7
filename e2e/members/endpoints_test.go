package members

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"rescind/internal/testing/netfault"
)

// The service in front of the nodes is a virtual address. The kernel routes each new connection from it to one of the
// endpoints, as with kube-proxy. An open connection stays with its node.
const (
	serviceAddr = "10.77.0.200:8080"
	served      = 3
	clientHost  = served

	// lag is how long the service's rules take to reflect a node's readiness.
	lag = 2 * time.Second
)

// service is three nodes and their endpoints.
type service struct {
	*site
	endpoints [served]bool
}

// newService has no node yet.
func newService(t *testing.T) *service {
	t.Helper()
	if why := netfault.Missing(); why != "" {
		t.Skip(why)
	}
	if !*paths {
		t.Skip("takes a minute: -faults.paths")
	}
	s := &service{site: &site{t: t, net: newNetwork(t, served+1), dir: t.TempDir(), bin: build(t)}}
	s.writeKeys()
	t.Cleanup(s.stop)
	return s
}

// lead makes the rules anew, at once for all.
func (s *service) lead() {
	s.t.Helper()
	var to []string
	for i, is := range s.endpoints {
		if is {
			to = append(to, s.net.Address(i)+":8080")
		}
	}
	rules := "*nat\n:OUTPUT ACCEPT\n"
	host, port, _ := net.SplitHostPort(serviceAddr)
	for i, addr := range to {
		rules += fmt.Sprintf("-A OUTPUT -p tcp -d %s --dport %s -m statistic --mode random --probability %.6f "+
			"-j DNAT --to-destination %s\n", host, port, 1/float64(len(to)-i), addr)
	}
	cmd := s.net.Command(clientHost, "iptables-restore", "-w")
	cmd.Stdin = strings.NewReader(rules + "COMMIT\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("lead to %v: %v: %s", to, err, out)
	}
}

func (s *service) start(i int) {
	seeds := fmt.Sprintf("%s:7946,%s:7946,%s:7946", s.net.Address(0), s.net.Address(1), s.net.Address(2))
	s.launch(&s.nodes[i], s.net.Command(i, filepath.Join(s.bin, "rescind"), "serve",
		"--node.name", fmt.Sprint("n", i), "--http.addr", s.net.Address(i)+":8080", "--data.dir", s.data(i),
		"--cluster.key-file", filepath.Join(s.dir, "cluster.key"),
		"--admin.token-file", filepath.Join(s.dir, "admin.token"),
		"--tokens.issuers", filepath.Join(s.dir, "issuers.yaml"), "--log.level", "warn",
		"--gossip.bind", s.net.Address(i)+":7946", "--gossip.join", seeds))
}

// isReady asks a node as a kubelet does.
func (s *service) isReady(i int) bool {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
	defer cancel()
	conn, err := s.net.Dial(ctx, clientHost, s.net.Address(i)+":8080")
	if err != nil {
		return false
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	fmt.Fprint(conn, "GET /readyz HTTP/1.0\r\n\r\n")
	line := make([]byte, len("HTTP/1.0 200"))
	_, err = io.ReadFull(conn, line)
	return err == nil && strings.HasSuffix(string(line), "200")
}

// ask sends requests one after the other until ctx ends, and returns how many.
func (s *service) ask(ctx context.Context, token, method, path, body string, keep bool) (asked int64) {
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) { return s.net.Dial(ctx, clientHost, addr) }
	transport := &http.Transport{DisableKeepAlives: !keep, DialContext: dial}
	defer transport.CloseIdleConnections()
	client := &http.Client{Transport: transport, Timeout: 10 * time.Second}
	pause := time.NewTicker(10 * time.Millisecond)
	defer pause.Stop()
	for ; ctx.Err() == nil; asked++ {
		req, err := http.NewRequest(method, "http://"+serviceAddr+path, strings.NewReader(fmt.Sprintf(body, asked)))
		if err != nil {
			s.t.Error(err)
			return asked
		}
		req.Header.Set("Authorization", "Bearer "+token)
		req.Header.Set("Content-Type", "application/json")
		resp, err := client.Do(req)
		if err != nil {
			s.t.Errorf("%s %s, connections kept: %v: %v", method, path, keep, err)
		} else {
			answer, _ := io.ReadAll(resp.Body)
			resp.Body.Close()
			if resp.StatusCode/100 != 2 {
				s.t.Errorf("%s %s, connections kept: %v: %d %s", method, path, keep, resp.StatusCode, answer)
			}
		}
		<-pause.C
	}
	return asked
}

// TestEndpoints: each of three nodes behind a service is stopped and started again while clients check and revoke.
// The rules of the service follow two seconds late. No request fails.
func TestEndpoints(t *testing.T) {
	s := newService(t)
	for i := range served {
		s.start(i)
	}
	for i := range served {
		patient(t, "a node is ready", func() bool { return s.isReady(i) })
		s.endpoints[i] = true
	}
	s.lead()
	token := tokenOf("checked", time.Now().Add(time.Hour)).raw
	ctx, stop := context.WithCancel(t.Context())
	var asking sync.WaitGroup
	var asked atomic.Int64
	for _, keep := range []bool{true, false} {
		asking.Go(func() { asked.Add(s.ask(ctx, token, http.MethodGet, "/v1/check", "%.0d", keep)) })
		asking.Go(func() {
			body := fmt.Sprintf(`{"scope":"jti","iss":%q,"id":"%v-%%d"}`, issuer, keep)
			asked.Add(s.ask(ctx, adminToken, http.MethodPost, "/v1/revocations", body, keep))
		})
	}
	for i := range served {
		s.nodes[i].signal(t, syscall.SIGTERM)
		<-time.After(lag)
		s.endpoints[i] = false
		s.lead()
		select {
		case <-s.nodes[i].ended:
		case <-time.After(time.Minute):
			t.Fatalf("n%d does not end", i)
		}
		s.start(i)
		patient(t, "a node is ready again", func() bool { return s.isReady(i) })
		s.endpoints[i] = true
		s.lead()
	}
	stop()
	asking.Wait()
	t.Logf("%d requests", asked.Load())
}

// TestIdleConnections: between a client and a node a load balancer forgets connections that are idle for 20 s, and
// drops what comes on them later. A client that keeps its connection for longer without a request is answered on it.
func TestIdleConnections(t *testing.T) {
	s := newService(t)
	s.net.forgetIdle(0, 20*time.Second)
	s.start(0)
	patient(t, "the node answers", func() bool {
		conn, err := s.net.Dial(t.Context(), clientHost, s.net.Address(0)+":8080")
		return err == nil && conn.Close() == nil
	})
	conn, err := s.net.Dial(t.Context(), clientHost, s.net.Address(0)+":8080")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	answers := bufio.NewReader(conn)
	for _, idle := range []time.Duration{0, 30 * time.Second} {
		<-time.After(idle)
		_ = conn.SetDeadline(time.Now().Add(15 * time.Second))
		fmt.Fprint(conn, "GET /healthz HTTP/1.1\r\nHost: node\r\n\r\n")
		resp, err := http.ReadResponse(answers, nil)
		if err != nil {
			t.Fatalf("after %v without a request: %v", idle, err)
		}
		_, err = io.Copy(io.Discard, resp.Body)
		if resp.Body.Close(); err != nil || resp.StatusCode != http.StatusOK {
			t.Errorf("after %v without a request: %d, %v", idle, resp.StatusCode, err)
		}
	}
}
