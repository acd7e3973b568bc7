//go:build unix

package replicas

import (
	"context"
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

	"rescind/gossip/transport/embedded"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/proc"
)

var loadFor = flag.Duration("rollouts.load", 0, "run TestAddJetStreamUnderLoad, with load for this long")

// balancer spreads requests over replicas, and never retries one. It maps the routes that bench load expects to those
// of the README's program.
type balancer struct {
	transport http.RoundTripper
	checks    atomic.Int64

	mu       sync.Mutex // mu guards the fields below.
	turn     int
	replicas []*replica
	inFlight *sync.WaitGroup // The requests since the last call of route.
}

// route sends new requests to the given replicas, and waits until the earlier requests have ended.
func (b *balancer) route(replicas []*replica) {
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
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: to.addr})
	proxy.Transport = b.transport
	proxy.ServeHTTP(w, r)
}

// TestAddJetStreamUnderLoad rolls the README's program from memory to JetStream while bench load verifies every
// response. It then kills all replicas.
func TestAddJetStreamUnderLoad(t *testing.T) {
	if *loadFor == 0 {
		t.Skip("set -rollouts.load")
	}
	bench, result := filepath.Join(t.TempDir(), "bench"), filepath.Join(t.TempDir(), "load.json")
	if err := proc.Build(t.Context(), "rescind/bench", bench); err != nil {
		t.Fatal(err)
	}
	jetStream, err := embedded.Start(embedded.Config{
		Listen: "127.0.0.1:0", StoreDir: t.TempDir(), Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(jetStream.Shutdown)
	d := deploy(t, gossipAlone)
	d.dns.listOnlyReady()
	d.scaleUp(1)
	forgotten := d.ready[0].logIn("alan")
	d.ready[0].logOut(forgotten)
	d.kill(1)
	d.scaleUp(1)
	d.scaleUp(2)
	logOutAndChangePassword(d, "ada")

	b := &balancer{transport: &http.Transport{MaxIdleConnsPerHost: 100}}
	b.route(d.ready)
	front := httptest.NewServer(b)
	defer front.Close()
	cmd := exec.Command(bench, "load", "--api", front.URL, "--rate", "200", "--duration", loadFor.String(),
		"--json", result)
	load, err := proc.Start("bench load", cmd)
	if err != nil {
		t.Fatal(err)
	}
	defer load.Kill()
	serve := func(replicas []*replica) {
		b.route(replicas)
		enough := b.checks.Load() + 400
		hasServed := func(context.Context) bool { return b.checks.Load() >= enough }
		if err := load.Await(t.Context(), fixtures.Patience, hasServed); err != nil {
			t.Fatalf("the load must last for the whole rollout: %v", err)
		}
	}
	serve(d.ready)
	d.env = append(d.env, "RESCIND_STORE_KIND=jetstream", "RESCIND_NATS_URL="+jetStream.ClientURL())
	for _, atOnce := range []int{2, 1} {
		d.timed("new replicas take the list over", func() { d.scaleUp(atOnce) })
		serve(d.ready)
		logOutAndChangePassword(d, strings.Repeat("grace", atOnce))
		b.route(d.ready[atOnce:])
		for range atOnce {
			d.terminate()
		}
		serve(d.ready)
	}
	<-load.Done()
	t.Log(load.Output())
	if !cmd.ProcessState.Success() {
		t.Fatalf("bench load ended with %v", cmd.ProcessState)
	}
	wantNoDowntime(t, result)

	d.expect("a token that an earlier list had logged out", forgotten, revoked)
	d.kill(len(d.ready))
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
