package compare

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
)

// largeBench returns a run with the given flags, which needs no server until it measures.
func largeBench(t *testing.T, flags string) (*replicasBench, error) {
	return newReplicasBench(t.Context(), strings.Fields("--systems gossip "+flags), report.New("replicas"))
}

// serveReplicas serves each handler as a replica, and returns their client.
func serveReplicas(t *testing.T, signer *fixture.Signer, replicas ...http.Handler) *appClient {
	c := &appClient{signer: signer}
	for _, replica := range replicas {
		server := httptest.NewServer(replica)
		t.Cleanup(server.Close)
		c.addrs = append(c.addrs, server.Listener.Addr().String())
	}
	return c
}

func TestFlagsSelectThePhasesOfLargeFleets(t *testing.T) {
	for flags, want := range map[string]string{
		"":                                  "[idle calm lossy frozen deploy] [] []",
		"--baseline x":                      "[idle calm lossy frozen deploy] [idle calm lossy deploy] [calm frozen]",
		"--baseline x --phases deploy,idle": "[idle deploy] [idle deploy] []",
		"--next 0 --lossy 0":                "[idle frozen deploy] [] []",
		"--transport nats":                  "[idle calm frozen deploy] [] []",
	} {
		b, err := largeBench(t, flags)
		if err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprint(b.phasesOf(currentFleet), b.phasesOf(baselineFleet), b.phasesOf(mixedFleet))
		if got != want {
			t.Errorf("%q gives %s, want %s", flags, got, want)
		}
	}

	for _, flag := range []string{"--phases", "--transport"} {
		if _, err := largeBench(t, flag+" other"); err == nil || !strings.Contains(err.Error(), flag) {
			t.Errorf("a wrong %s gives the error %v", flag, err)
		}
	}
}

func TestBaselineIsAProgramOrACommit(t *testing.T) {
	f := fixture.ForTest(t)
	program := filepath.Join(f.Dir, "old")
	if err := os.WriteFile(program, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := baselineProgram(t.Context(), f, program); got != program || err != nil {
		t.Errorf("a file gives %q and %v", got, err)
	}
	if _, err := baselineProgram(t.Context(), f, "neither"); err == nil || !strings.Contains(err.Error(), "neither") {
		t.Errorf("an unknown name gives the error %v", err)
	}
}

func TestLargeFleetsAreDividedAndJudged(t *testing.T) {
	b, err := largeBench(t, "--fleet 54")
	if err != nil {
		t.Fatal(err)
	}
	const prefix = "replicas.database.large.n54.gossip."
	b.r.Set(prefix+"current.calm.p50_ms", 10)
	b.r.Set(prefix+"baseline.calm.p50_ms", 400)
	b.r.Set(prefix+"current.frozen.p50_ms", 400)
	b.showLargeFleets()

	if ratio := b.r.Figures[prefix+"ratio.calm.p50_ms"]; ratio != 0.025 || len(b.r.Figures) != 4 {
		t.Errorf("want only the ratio 0.025, got %v", b.r.Figures)
	}
	if text := b.r.Text(); !strings.Contains(text, "0.025") || strings.Contains(text, "An idle replica") {
		t.Errorf("want the ratio and no empty table, got:\n%s", text)
	}

	if err := b.judgeLargeFleets(); err != nil {
		t.Errorf("no request has passed, but the run fails: %v", err)
	}
	b.r.Set(prefix+"mixed.frozen.passed", 1)
	if b.judgeLargeFleets() == nil {
		t.Error("a request has passed, but the run succeeds")
	}
}

func TestAFleetSettlesOnlyWhenEveryReplicaReachesAll(t *testing.T) {
	answering := func(receipt string) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, receipt) })
	}
	joined := answering(`{"acknowledged": [{}, {}]}`)
	joining := answering(`{"acknowledged": [{}]}`)
	const expired = -time.Second

	if err := serveReplicas(t, signerOfApp(t), joined, joined, joined).awaitFleet(t.Context(), expired); err != nil {
		t.Error(err)
	}
	err := serveReplicas(t, signerOfApp(t), joined, joined, joining).awaitFleet(t.Context(), expired)
	if err == nil || !strings.Contains(err.Error(), "replica 2 got 200, with 1 of 2") {
		t.Errorf("the error is %v", err)
	}
}

// freezableReplica serves the application, and holds its requests back while it is paused.
type freezableReplica struct {
	app     app
	running sync.Mutex // A paused replica holds this.
	note    func(event string)
}

func (p *freezableReplica) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.running.Lock()
	defer p.running.Unlock()
	p.note(r.URL.Path)
	if r.URL.Path == "/logout" {
		p.app.logout(w, r)
	} else {
		p.app.hello(w, r)
	}
}

func (p *freezableReplica) Pause() error {
	p.running.Lock()
	p.note("pause")
	return nil
}

func (p *freezableReplica) Continue() error {
	p.note("continue")
	p.running.Unlock()
	return nil
}

func TestAFrozenReplicaIsAskedAfterTheLogout(t *testing.T) {
	shared := newLocalDenylist()
	for wantPassed, list := range []denylist{shared, noDenylist{}} {
		events := make(chan string, 10)
		note := func(event string) { events <- event }
		signer := signerOfApp(t)
		frozen := &freezableReplica{app: denylistApp(signer, list), note: note}
		writer := &freezableReplica{app: denylistApp(signer, shared), note: note}
		users := newRollout(serveReplicas(t, signer, frozen, writer))
		users.client.users.Store(int64(wantPassed))

		if err := users.visitFrozen(t.Context(), 0, frozen); err != nil {
			t.Fatal(err)
		}
		close(events)
		var order []string
		for event := range events {
			order = append(order, event)
		}
		if want := []string{"/hello", "pause", "/logout", "continue", "/hello"}; !slices.Equal(order, want) {
			t.Errorf("the order is %v, want %v", order, want)
		}
		if users.requests.Load() != 1 || users.passed.Load() != int64(wantPassed) {
			t.Errorf("%d of %d requests pass, want %d of 1", users.passed.Load(), users.requests.Load(), wantPassed)
		}
	}
}

func TestLogoutsThatAllFailGiveNoFigure(t *testing.T) {
	users := newRollout(serveReplicas(t, signerOfApp(t), http.NotFoundHandler()))
	if err := users.visit(t.Context()); err != nil {
		t.Fatal(err)
	}
	r := report.New("replicas")
	if err := users.record(r, ""); err == nil || len(r.Figures) > 0 {
		t.Errorf("the error is %v, and the figures are %v", err, r.Figures)
	}
}

func TestALogoutsCostLeavesOutTheIdleUsage(t *testing.T) {
	idle := fleetUsage{seconds: 2, datagrams: 20, statements: 100, rows: 200, bytes: 2000, replicaSeconds: 1}
	busy := fleetUsage{seconds: 6, datagrams: 160, statements: 320, rows: 650, bytes: 36000, replicaSeconds: 4}
	r := report.New("replicas")
	busy.minus(idle, busy.seconds/idle.seconds).record(r, "", 10)

	if got, want := fmt.Sprint(r.Figures), "map[cpu_ms:100 datagrams:10 kb:3 rows:5 statements:2]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestUDPCounter(t *testing.T) {
	const table = "Tcp: InSegs OutSegs\nTcp: 1 2\nUdp: InDatagrams NoPorts OutDatagrams\nUdp: 3 4 5\n" +
		"UdpLite: InDatagrams NoPorts OutDatagrams\nUdpLite: 6 7 8\n"
	if got, err := udpCounter(table, "OutDatagrams"); got != 5 || err != nil {
		t.Errorf("got %v and %v, want 5", got, err)
	}
	if _, err := udpCounter(table, "OutSegs"); err == nil {
		t.Error("a missing counter gives no error")
	}
}
