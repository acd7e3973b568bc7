package compare

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
)

// largeBench returns a run with the given flags, which needs no server until it measures.
func largeBench(t *testing.T, flags string) *replicasBench {
	b, err := newReplicasBench(t.Context(), strings.Fields("--systems gossip "+flags), report.New("replicas"))
	if err != nil {
		t.Fatal(err)
	}
	return b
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

func TestFlagsSelectThePhasesOfALargeFleet(t *testing.T) {
	for flags, want := range map[string]string{
		"":                   "[calm lossy frozen deploy]",
		"--next 0 --lossy 0": "[frozen deploy]",
	} {
		if got := fmt.Sprint(largeBench(t, flags).phases()); got != want {
			t.Errorf("%q gives %s, want %s", flags, got, want)
		}
	}
}

func TestALargeFleetIsJudged(t *testing.T) {
	b := largeBench(t, "--fleet 54")
	if err := b.judgeLargeFleet(); err != nil {
		t.Errorf("no request has passed, but the run fails: %v", err)
	}
	b.r.Set("replicas.database.large.n54.frozen.passed", 1)
	if b.judgeLargeFleet() == nil {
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
