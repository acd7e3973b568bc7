package compare

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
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

func TestWhichCountsOfALargeFleetAreViolations(t *testing.T) {
	violations := map[string]int{"calm.calls": 0, "deploy.passed": 0, "frozen.passed": 1, "deploy.errors": 1}
	for figure, want := range violations {
		b := largeBench(t, "--fleet 54")
		b.r.Set("replicas.database.large.n54."+figure, 1)
		b.judgeLargeFleet()
		b.r.RecordOutcome(errors.Join(b.violations...))

		if len(b.r.Violations) != want || b.r.Unfinished {
			t.Errorf("%s gives the violations %q, want %d in a finished run", figure, b.violations, want)
		}
		if !slices.Contains(b.r.Totals, "replicas.database.large.n54.deploy.passed") {
			t.Errorf("the deploy's passed requests are not among the totals %q", b.r.Totals)
		}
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

// answeringByPath returns a replica that gives each path a fixed status.
func answeringByPath(statuses map[string]int) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { w.WriteHeader(statuses[r.URL.Path]) })
}

func TestAVisitCountsAnErrorAndGoesOn(t *testing.T) {
	replica := answeringByPath(map[string]int{"/logout": http.StatusOK, "/hello": http.StatusServiceUnavailable})
	users := newRollout(serveReplicas(t, signerOfApp(t), replica, replica))
	if err := users.visit(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := users.visitFrozen(t.Context(), 0, nil); err != nil { // The visit ends before the pause.
		t.Fatal(err)
	}

	r := report.New("replicas")
	if err := users.record(r, ""); err != nil || r.Figures["errors"] != 2 || r.Figures["requests"] != 1 {
		t.Errorf("the error is %v, and the figures are %v, want 2 errors and 1 request", err, r.Figures)
	}
}

func TestAFailedLogoutCountsAsASlowOne(t *testing.T) {
	replica := answeringByPath(map[string]int{"/logout": http.StatusServiceUnavailable, "/hello": http.StatusOK})
	client := serveReplicas(t, signerOfApp(t), replica, replica)

	users := newRollout(client)
	if err := users.visit(t.Context()); err != nil || len(users.delays) != 1 || users.delays[0] < delayTimeout {
		t.Errorf("in a large fleet, the error is %v, and the delays are %v", err, users.delays)
	}

	r := report.New("replicas")
	if err := client.measure(t.Context(), r, "", 2); err != nil {
		t.Fatal(err)
	}
	if r.Figures["failed"] != 2 || r.Figures["acknowledged_ms"] != measure.Millis(delayTimeout) {
		t.Errorf("among few replicas, the figures are %v", r.Figures)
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
