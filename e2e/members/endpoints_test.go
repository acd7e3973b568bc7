package members

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
)

// The service in front of the nodes is a virtual address. The kernel routes each new connection from it to one of the
// endpoints, as with kube-proxy. An open connection stays with its node.
const (
	serviceAddr = "10.77.0.200:8080"
	served      = 3

	// lag is how long the service's rules take to reflect a node's readiness.
	lag = 2 * time.Second
)

// service is three nodes and their endpoints.
type service struct {
	*site.Site
	nodes     []*site.Node
	client    *site.Machine
	endpoints [served]bool
}

// newService starts no node.
func newService(t *testing.T) *service {
	site.OnlyLong(t)
	s := &service{Site: site.New(t, site.Config{
		Program:    site.Server,
		Namespaces: true,
		Gossip:     true,
		Env:        []string{"RESCIND_LOG_LEVEL=warn"},
	})}
	s.nodes = s.AddNodes(served)
	s.NameMembers(s.nodes...)
	s.client = s.AddMachine()
	return s
}

// lead replaces all rules at once.
func (s *service) lead() {
	s.T.Helper()
	var to []string
	for i, is := range s.endpoints {
		if is {
			to = append(to, s.nodes[i].Addr())
		}
	}
	rules := "*nat\n:OUTPUT ACCEPT\n"
	host, port, _ := net.SplitHostPort(serviceAddr)
	for i, addr := range to {
		rules += fmt.Sprintf("-A OUTPUT -p tcp -d %s --dport %s -m statistic --mode random --probability %.6f "+
			"-j DNAT --to-destination %s\n", host, port, 1/float64(len(to)-i), addr)
	}
	cmd := s.client.Command("iptables-restore", "-w")
	cmd.Stdin = strings.NewReader(rules + "COMMIT\n")
	launch.Run(s.T, cmd)
}

// ask sends requests one after the other until ctx ends, and returns how many.
func (s *service) ask(ctx context.Context, token, method, path, body string, keep bool) (asked int64) {
	transport := &http.Transport{DisableKeepAlives: !keep, DialContext: s.client.Dial}
	defer transport.CloseIdleConnections()
	client := &http.Client{Transport: transport, Timeout: 10 * time.Second}
	pause := time.NewTicker(10 * time.Millisecond)
	defer pause.Stop()
	for ; ctx.Err() == nil; asked++ {
		req, err := http.NewRequest(method, "http://"+serviceAddr+path, strings.NewReader(fmt.Sprintf(body, asked)))
		if err != nil {
			s.T.Error(err)
			return asked
		}
		req.Header.Set("Authorization", "Bearer "+token)
		req.Header.Set("Content-Type", "application/json")
		resp, err := client.Do(req)
		if err != nil {
			s.T.Errorf("%s %s, connections kept: %v: %v", method, path, keep, err)
		} else {
			answer, _ := io.ReadAll(resp.Body)
			resp.Body.Close()
			if resp.StatusCode/100 != 2 {
				s.T.Errorf("%s %s, connections kept: %v: %d %s", method, path, keep, resp.StatusCode, answer)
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
	s.Run(s.nodes...)
	s.endpoints = [served]bool{true, true, true}
	s.lead()
	token := s.NewToken().Raw
	ctx, stop := context.WithCancel(t.Context())
	var asking sync.WaitGroup
	defer asking.Wait()
	defer stop()
	var asked atomic.Int64
	for _, keep := range []bool{true, false} {
		asking.Go(func() { asked.Add(s.ask(ctx, token, http.MethodGet, "/v1/check", "%.0d", keep)) })
		asking.Go(func() {
			body := fmt.Sprintf(`{"scope":"jti","iss":%q,"id":"%v-%%d"}`, site.Issuer, keep)
			asked.Add(s.ask(ctx, site.AdminToken, http.MethodPost, "/v1/revocations", body, keep))
		})
	}
	for i, n := range s.nodes {
		n.Process().End(syscall.SIGTERM)
		<-time.After(lag)
		s.endpoints[i] = false
		s.lead()
		n.Process().ExpectSuccess()
		s.Run(n)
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
	n := s.nodes[0]
	forgetIdle(n.Machine, 20*time.Second)
	n.Start()
	s.Await("the node listens", func() bool { return s.client.Listens(n.Addr()) })
	conn, err := s.client.Dial(t.Context(), "tcp", n.Addr())
	s.Must(err)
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
