package database

import (
	"fmt"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/api"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

const (
	// guestSlack is how much later than its twin an application may recover. It covers one timeout of a query, and a
	// busy machine.
	guestSlack = 6 * time.Second

	// An ended token passes for at most staleAfter.
	staleAfter = 10 * time.Second

	// A failover leaves the applications without a primary for guestElection.
	guestElection = 5 * time.Second
)

// freezeOfServer returns how long the server freezes, and a max_connect_errors that five replicas would exceed in that
// time if they gave up their logins. The long form has MySQL's default.
func freezeOfServer() (length time.Duration, maxConnectErrors int) {
	if site.IsLong() {
		return 100 * time.Second, 100
	}
	return 15 * time.Second, 8
}

// layout describes an application's pool.
type layout struct {
	driver     string
	size, held int  // A migration tool holds some of the pool's connections.
	isLate     bool // The tool takes them after the guard has opened.
}

func (l layout) String() string {
	when := "before Open"
	if l.isLate {
		when = "after Open"
	}
	return fmt.Sprintf("%s, with %d of %d held %s", l.driver, l.held, l.size, when)
}

// layoutsOf leaves out lib/pq, whose queries never leave a frozen server, with or without a guard.
func layoutsOf(kind sqltest.Kind) (layouts []layout) {
	drivers := []string{api.Pgx, api.Pgxpool}
	roomy := 1
	if kind == sqltest.MariaDB {
		drivers = []string{api.MySQL}
		roomy = 5 // Only a pool with a free place lets a replica log in.
	}

	for _, driver := range drivers {
		layouts = append(layouts,
			layout{driver: driver, size: 2, held: 1},
			layout{driver: driver, size: 2, held: 1, isLate: true},
			layout{driver: driver, size: 4, held: 3, isLate: true})
		for range roomy {
			layouts = append(layouts, layout{driver: driver, size: 4, held: 1})
		}
	}
	return layouts
}

// TestDatabaseFaultsGuest runs each application twice, with a guard and without one. After every fault, the one with
// the guard must be answered again as soon as its twin. No guard gossips, so only the database brings it logouts.
func TestDatabaseFaultsGuest(t *testing.T) {
	t.Parallel()
	for _, kind := range []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			s := site.New(t, site.Config{Program: site.API, Namespaces: true, Database: kind})
			successor := s.Database.StartServer(kind)
			if kind == sqltest.MariaDB {
				_, maxConnectErrors := freezeOfServer()
				countConnectErrors(s.Database, maxConnectErrors)
			}

			h := startHosts(s, layoutsOf(kind))
			h.judge("a migration tool", h.startLateTools)
			h.judge("full pools", h.fillPools)
			h.judge("a freeze", h.freeze)
			h.judge("a restart", h.restart)
			h.judge("a failover", func() { h.failOver(successor) })
		})
	}
}

func (h *hosts) startLateTools() {
	for _, a := range h.applications() {
		if a.isLate {
			a.startTool()
		}
	}
}

// fillPools lets each application hold all its connections and wait for more, as when its queries wait for a lock.
// Every guard must still learn of logouts.
func (h *hosts) fillPools() {
	for _, a := range h.applications() {
		defer a.fillPool()()
	}
	h.Observe(2 * time.Second)
	if late := h.users.awaitNewLogout(time.Now(), staleAfter); len(late) > 0 {
		h.T.Errorf("while their pools are full, these guards miss a logout: %q", late)
	}
}

// freeze leaves the queries waiting, because applications that gave up their logins would get their own host blocked.
func (h *hosts) freeze() {
	length, maxConnectErrors := freezeOfServer()
	before := abortedLogins(h.Database)
	server := h.Database.Server.Process()
	h.Must(server.Pause())
	h.T.Cleanup(func() { _ = server.Continue() }) // An error means that the server has ended.
	h.Observe(length)
	h.Must(server.Continue())

	// The server works through the logins in its queue before it gets to this one.
	if err := h.latecomer.PingContext(fixtures.PatientContext(h.T)); err != nil {
		h.T.Errorf("after a freeze, the machine of the guards cannot log in: %v", err)
	}
	if h.Database.Server.Kind != sqltest.MariaDB {
		return
	}
	aborted := abortedLogins(h.Database) - before
	h.T.Logf("recovery: the server has counted %d logins that were given up during the freeze", aborted)
	if aborted > maxConnectErrors {
		h.T.Errorf("%d logins were given up, want at most %d", aborted, maxConnectErrors)
	}
}

func (h *hosts) restart() {
	h.Database.Crash()
	h.Database.Restart()
}

// failOver leaves the former primary frozen. Its kernel goes on accepting connections until the address moves.
func (h *hosts) failOver(successor *sqltest.Server) {
	defer h.users.pauseLogouts()() // The copy must hold every logout.
	dump, err := h.Database.Dump()
	h.Must(err)
	copied, err := successor.NewDatabase()
	h.Must(err)
	_, err = copied.Admin(dump)
	h.Must(err)

	h.limitQueries(2 * time.Second)
	former := h.Database.Server.Process()
	h.Must(former.Pause())
	h.T.Cleanup(func() { h.Must(former.Continue()) })
	h.Observe(guestElection)
	h.Database.Publish(successor.Addr)
}

// judge injects a fault, which has ended when inject returns. It then compares each application with its twin.
func (h *hosts) judge(fault string, inject func()) {
	h.T.Helper()
	inject()
	ended := time.Now()

	h.Await("the applications without a guard are answered after "+fault, func() bool {
		return answeredSince(ended, h.unguarded)
	})
	for deadline := time.Now().Add(guestSlack); time.Now().Before(deadline) && !answeredSince(ended, h.guarded); {
		h.Observe(queryEvery)
	}

	var slowest, slowestTwin time.Duration
	unanswered := 0
	for i, a := range h.guarded {
		took, isAnswered := a.recoveryAfter(ended)
		tookTwin, _ := h.unguarded[i].recoveryAfter(ended)
		slowest = max(slowest, took)
		slowestTwin = max(slowestTwin, tookTwin)
		switch {
		case !isAnswered:
			unanswered++
			h.T.Errorf("after %s, %v is not answered (%v); its twin took %v", fault, a, a.latestError(), tookTwin)
		case took > tookTwin+guestSlack:
			h.T.Errorf("after %s, %v is answered in %v, and its twin in %v", fault, a, took, tookTwin)
		}
	}

	if late := h.users.awaitNewLogout(ended, 3*staleAfter); len(late) > 0 {
		h.T.Errorf("after %s, these guards do not serve: %q", fault, late)
	}
	seen := h.users.takeTally()
	if seen.longestPass > staleAfter+guestSlack {
		h.T.Errorf("during %s, an ended token has passed for %v", fault, seen.longestPass)
	}
	h.T.Logf("recovery: after %s, queries take %.1f s with a guard, and %.1f s without; %d of %d applications are not "+
		"answered; %d queries have failed with a guard, and %d without; guards serve after %.1f s; %v",
		fault, slowest.Seconds(), slowestTwin.Seconds(), unanswered, len(h.guarded),
		takeFailures(h.guarded), takeFailures(h.unguarded), max(0, seen.lastRefusal.Sub(ended)).Seconds(), seen)
}
