package replicas

import (
	"encoding/json"
	"flag"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/network/embedded"
)

var loadFor = flag.Duration("rollouts.load", 0, "run TestAddJetStreamUnderLoad, with load for this long")

// balancer spreads requests over replicas, and never retries one. It maps the routes that bench load expects to those
// of examples/hello.
type balancer struct {
	transport http.RoundTripper
	checks    atomic.Int64

	mu       sync.Mutex // mu guards the fields below.
	turn     int
	replicas []*site.Node
	inFlight *sync.WaitGroup // The requests since the last call of route.
}

// route sends new requests to the given replicas, and waits until the earlier requests have ended.
func (b *balancer) route(replicas []*site.Node) {
	b.mu.Lock()
	earlier := b.inFlight
	b.replicas, b.inFlight = slices.Clone(replicas), new(sync.WaitGroup)
	b.mu.Unlock()
	if earlier != nil {
		earlier.Wait()
	}
}

func (b *balancer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/ready":
		return
	case "/me":
		r.URL.Path = "/hello"
		b.checks.Add(1)
	}
	b.mu.Lock()
	b.turn++
	to := b.replicas[b.turn%len(b.replicas)]
	b.inFlight.Add(1)
	defer b.inFlight.Done()
	b.mu.Unlock()
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: to.Addr()})
	proxy.Transport = b.transport
	proxy.ServeHTTP(w, r)
}

// TestAddJetStreamUnderLoad rolls examples/hello from memory to JetStream while bench load verifies every
// response. It then kills all replicas.
func TestAddJetStreamUnderLoad(t *testing.T) {
	if *loadFor == 0 {
		t.Skip("set -rollouts.load")
	}
	bench := launch.Build(t, "bench", "rescind/bench")
	jetStream, err := embedded.Start(embedded.Config{
		Listen: "127.0.0.1:0", StoreDir: t.TempDir(), Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(jetStream.Shutdown)
	d := deploy(t, gossipAlone)
	d.DNS.SetFaults(site.DNSFaults{OnlyServing: true})
	first := d.scaleUp(1)[0]
	forgotten := first.LogInAndOut()
	first.Kill()
	d.scaleUp(1)
	d.scaleUp(2)
	d.logOutAndChangePassword("ada", d.Running())

	b := &balancer{transport: &http.Transport{MaxIdleConnsPerHost: 100}}
	b.route(d.Running())
	front := httptest.NewServer(b)
	defer front.Close()
	result := filepath.Join(t.TempDir(), "load.json")
	load := launch.Start(t, "bench load",
		exec.Command(bench, "load", "--api", front.URL, "--rate", "200", "--duration", loadFor.String(), "--json", result))
	defer load.Kill()
	serve := func() {
		b.route(d.Running())
		enough := b.checks.Load() + 400
		load.Await("the load has made 400 more checks", func() bool { return b.checks.Load() >= enough })
	}

	serve()
	d.Env = append(d.Env, "RESCIND_STORE_KIND=jetstream", "RESCIND_NATS_URL="+jetStream.ClientURL())
	for _, atOnce := range []int{2, 1} {
		d.timed("new replicas take the list over", func() { d.scaleUp(atOnce) })
		serve()
		nodes := d.Running()
		d.logOutAndChangePassword(strings.Repeat("grace", atOnce), nodes)
		b.route(nodes[atOnce:])
		for _, old := range nodes[:atOnce] {
			old.Terminate()
		}
		serve()
	}
	<-load.Done()
	t.Log(load.Log())
	load.ExpectSuccess()
	wantNoDowntime(t, result)

	d.awaitRefusal(forgotten, revoked, d.Running()...) // An earlier list had logged this token out.
	d.Kill(d.Running()...)
	d.scaleUp(3) // This demands all earlier answers again, those for good tokens included.
}

func wantNoDowntime(t *testing.T, path string) {
	var result struct{ Figures map[string]float64 }
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &result)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"load.unavailable", "load.connection_errors", "load.unconfirmed"} {
		if n, ok := result.Figures[name]; !ok || n != 0 {
			t.Errorf("%s is %v (reported: %v), want 0", name, n, ok)
		}
	}
}
