package database

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/fixtures"
)

const (
	// idleFor is the freeze before the first request. It exceeds the default of checks.max-staleness.
	idleFor = 11 * time.Second

	// Requests then arrive for busyFor, which exceeds the 30 s that a registration lasts.
	busyFor           = 35 * time.Second
	requestsPerSecond = 3

	// databaseDelay is the distance to another availability zone. Without it, nearly every read would fit into the
	// shortest request.
	databaseDelay = time.Millisecond
)

// TestDatabaseFaultsFrozenBetweenRequests runs replicas without gossip as AWS Lambda does: a process runs only during
// a request. The database is healthy, and users log out at a replica that is never frozen.
func TestDatabaseFaultsFrozenBetweenRequests(t *testing.T) {
	site.OnlyLong(t)
	for driver, kind := range documentedDrivers {
		for _, length := range []time.Duration{time.Millisecond, 10 * time.Millisecond, 100 * time.Millisecond} {
			scenario(t, fmt.Sprint(driver, "/", length), kind, func(r *run) {
				r.driver = driver
				r.freezeBetweenRequests(length)
			})
		}
	}
}

func (r *run) freezeBetweenRequests(requestLength time.Duration) {
	r.Database.Delay(databaseDelay)
	r.admit(r.start(0, false))
	r.logOutSome()

	var requests sync.WaitGroup
	defer requests.Wait()
	for _, onStale := range []string{"auto", "serve", "reject"} {
		frozen := r.add(spareHost, "RESCIND_CHECKS_ON_STALE="+onStale)
		frozen.Start()
		awaitReady(frozen)
		frozen.RunOnDemand(requestLength)
		requests.Go(func() { r.useOnDemand(frozen, requestLength) })
	}
}

// useOnDemand sends a good token and the token of the latest logout in turn. At the end, it logs out.
func (r *run) useOnDemand(frozen *site.Node, requestLength time.Duration) {
	time.Sleep(idleFor)
	freeze := time.Second/requestsPerSecond - requestLength
	var rounds, rightRounds int
	for end := time.Now().Add(busyFor); time.Now().Before(end); rounds++ {
		time.Sleep(freeze)
		isAccepted := r.users.check(frozen, r.users.oldLogin).Status == http.StatusOK

		time.Sleep(freeze)
		isRefused := r.users.isRefused(frozen, r.users.latest(1)[0])

		if isAccepted && isRefused {
			rightRounds++
		}
	}

	// A check may wait in vain, but a replica whose checks mostly do that is of no use.
	if rightRounds <= rounds/2 {
		r.T.Errorf("%v gave both right answers in only %d of %d rounds", frozen, rightRounds, rounds)
	}
	r.expectLogout(frozen)
	frozen.Stop()
}

func (r *run) expectLogout(at *site.Node) {
	if !fixtures.Poll(func() bool { return r.confirmsLogout(at) }) {
		r.T.Errorf("%v confirms no logout", at)
	}
}
