package proxies_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/fixtures"
)

// atMost is how long a recipe may take to give up, whatever nodes do.
const atMost = 3 * time.Second

var timed = flag.Bool("timed", false, "fail if a proxy answers too slowly; needs an idle machine")

// TestHungNodes: a node that accepts and never answers costs a request at most a delay,
// and two of them a 503.
func TestHungNodes(t *testing.T) {
	t.Parallel()
	for _, p := range proxies {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			s := newSetup(t)
			s.meet(t)
			raw := mint(t, "a")
			one := p.start(t, s.backend.URL, [2]string{hung(t), s.addrs()[1]})
			for range 6 {
				if resp := soon(t, "GET", one, raw); resp.StatusCode != 200 {
					t.Errorf("with one of two nodes hung: %d", resp.StatusCode)
				}
			}
			if resp := soon(t, "DELETE", one+"/v1/session", mint(t, "leaving")); resp.StatusCode != 200 {
				t.Errorf("logout with one of two nodes hung: %d", resp.StatusCode)
			}
			both := p.start(t, s.backend.URL, [2]string{hung(t), hung(t)})
			for range 3 {
				isUnavailable(t, p, soon(t, "GET", both, raw))
			}
			if resp := soon(t, "DELETE", both+"/v1/session", raw); resp.StatusCode < 500 ||
				resp.Header.Get("Retry-After") == "" {
				t.Errorf("logout without a node: %d, Retry-After %q", resp.StatusCode, resp.Header.Get("Retry-After"))
			}
		})
	}
}

// hung returns the address of a server that accepts and never answers.
func hung(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.Addr().String() // the kernel accepts
}

// soon is like ask. With -timed it fails if the answer takes too long.
func soon(t *testing.T, method, url, raw string) *http.Response {
	t.Helper()
	start := time.Now()
	resp := ask(t, method, url, raw, "")
	if took := time.Since(start); *timed && took > atMost {
		t.Errorf("%s %s took %v", method, url, took)
	}
	return resp
}

// isUnavailable: the answer is the problem of a node that can't know, to be tried again.
func isUnavailable(t *testing.T, p proxy, resp *http.Response) {
	t.Helper()
	problem := struct{ Status int }{503}
	var err error
	if !p.silent {
		err = json.NewDecoder(resp.Body).Decode(&problem)
	}
	if resp.StatusCode != 503 || problem.Status != 503 || resp.Header.Get("Retry-After") == "" {
		t.Errorf("no node can tell, and the proxy answers %d, %+v (%v), Retry-After %q",
			resp.StatusCode, problem, err, resp.Header.Get("Retry-After"))
	}
}

// TestNodeThatCannotKnow: its 503 is not passed on while another node knows.
func TestNodeThatCannotKnow(t *testing.T) {
	t.Parallel()
	for _, p := range proxies {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			s := newSetup(t)
			s.meet(t)
			url := p.start(t, s.backend.URL, s.addrs())
			s.other.Close() // its HTTP interface goes on answering
			raw := mint(t, "a")
			var all sync.WaitGroup
			for range 4 {
				all.Go(func() {
					for range 50 {
						if got := get(t, url, raw); got != 200 {
							t.Errorf("answered by %d", got)
						}
					}
				})
			}
			all.Wait()
		})
	}
}

// TestRestart: one of two nodes is restarted under load, and no request is refused.
func TestRestart(t *testing.T) {
	t.Parallel()
	for _, p := range proxies {
		t.Run(p.name, func(t *testing.T) {
			dir := t.TempDir()
			write(t, filepath.Join(dir, "secret"), string(secret))
			issuers := filepath.Join(dir, "issuers.yaml")
			write(t, issuers,
				fmt.Sprintf("- {issuer: %q, hs256-secret-file: %s, audience: [api]}\n", issuer, filepath.Join(dir, "secret")))
			s := site.New(t, site.Config{
				Program: site.Server,
				Gossip:  true,
				Env: []string{
					"RESCIND_TOKENS_ISSUERS=" + issuers, "RESCIND_SHUTDOWN_DELAY=0s", site.ServeStale,
					"RESCIND_STORE_EMPTY_UNTIL=" + fixtures.EmptyUntilText(),
				},
			})
			nodes := s.Run(s.AddNodes(2)...)
			url := p.start(t, newBackend(t).URL, [2]string{nodes[0].Addr(), nodes[1].Addr()})

			restart := func(signal string, end func(*site.Node)) {
				asked, slowest := underLoad(t, url, 5*time.Millisecond, func(answered func()) {
					for _, n := range nodes { // An upgrade restarts one after the other.
						end(n)
						s.Run(n)
						answered()
					}
				})
				t.Logf("%d requests while both nodes were restarted by %s, the slowest took %v", asked, signal, slowest)
			}
			restart("SIGTERM", (*site.Node).Stop)
			restart("SIGKILL", (*site.Node).Kill)
		})
	}
}

// TestReplacedNodes: a node is away for longer than health checks take to notice, and the
// other one goes as soon as it is back, as in an upgrade. Until a proxy has noticed both, it
// knows of no node that answers.
func TestReplacedNodes(t *testing.T) {
	t.Parallel()
	for _, p := range proxies {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			s := newSetup(t)
			s.meet(t)
			url := p.start(t, s.backend.URL, s.addrs())
			for range 2 {
				asked, slowest := s.replaced(t, url, 2500*time.Millisecond)
				t.Logf("%d requests, the slowest took %v", asked, slowest)
				if *timed && slowest >= time.Second {
					t.Errorf("a request took %v", slowest)
				}
			}
		})
	}
}

// replaced takes away one node after the other for a while, under load.
func (s *setup) replaced(t *testing.T, url string, away time.Duration) (asked int64, slowest time.Duration) {
	t.Helper()
	return underLoad(t, url, min(away/20, 20*time.Millisecond), func(answered func()) {
		for i, node := range s.asked {
			node.CloseClientConnections()
			node.Close()
			<-time.After(away)
			s.asked[i] = httptest.NewUnstartedServer(node.Config.Handler)
			s.asked[i].Config.Protocols = node.Config.Protocols
			s.asked[i].Listener = listen(t, node.Listener.Addr().String())
			s.asked[i].Start()
			t.Cleanup(s.asked[i].Close)
			answered()
		}
	})
}

func listen(t testing.TB, addr string) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// underLoad sends requests until do is done, none of which may fail, and says how many, and
// how long the slowest took. answered waits for those under way: one that finds a node not yet back,
// and then the other just gone, has asked all that there are. Each of four clients sends a request per interval.
func underLoad(t *testing.T, url string, interval time.Duration, do func(answered func())) (int64, time.Duration) {
	t.Helper()
	raw, done := mint(t, "a"), make(chan struct{})
	var asked, slowest atomic.Int64
	var workers sync.WaitGroup
	var idle []chan struct{}
	for range 4 {
		between := make(chan struct{})
		idle = append(idle, between)
		workers.Go(func() {
			defer close(between)
			pace := time.NewTicker(interval)
			defer pace.Stop()
			for {
				select {
				case <-done:
					return
				case between <- struct{}{}:
				case <-pace.C:
				}
				began := time.Now()
				if got := get(t, url, raw); got != 200 {
					t.Errorf("request %d is answered by %d", asked.Load(), got)
				}
				took := int64(time.Since(began))
				for last := slowest.Load(); took > last && !slowest.CompareAndSwap(last, took); last = slowest.Load() {
				}
				asked.Add(1)
			}
		})
	}
	stop := sync.OnceFunc(func() {
		close(done)
		workers.Wait()
	})
	defer stop() // do may stop the test.
	do(func() {
		for _, between := range idle {
			<-between
		}
	})
	stop()
	return asked.Load(), time.Duration(slowest.Load())
}

func TestMain(m *testing.M) {
	// Every httptest server that closes would close the default transport's connections, which other tests are using.
	http.DefaultClient.Transport = &http.Transport{MaxIdleConnsPerHost: 8}
	launch.Main(m, 6) // These tests mostly wait for the timeouts and health checks of the proxies.
}
