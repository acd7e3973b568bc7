package database

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/api"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/base/retry"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// electionTakes is how long a slow failover has no primary.
const electionTakes = 10 * time.Second

// failoverPools holds the size of each replica's pool. At the failover, the pools are full of idle connections.
var failoverPools = [fleetSize]int{api.DefaultPoolSize, 10, 32}

// failover moves the database of the replicas to the successor. It returns when new connections reach that server.
type failover func(r *run, successor *sqltest.Server, replicas []*site.Node)

var failovers = map[string]failover{
	"read-only": (*run).failOverAtOnce,
	"silent":    (*run).failOverSilently,
	"slow":      (*run).failOverSlowly,
}

// TestDatabaseFaultsFailover leads new connections to a new primary, while the pooled ones stay at the former primary.
// That server either refuses writes or is silent. No replica gossips, so each depends on its own connections.
func TestDatabaseFaultsFailover(t *testing.T) {
	site.OnlyLong(t)
	for driver, kind := range documentedDrivers {
		for form, failOver := range failovers {
			scenario(t, driver+"/"+form, kind, func(r *run) {
				r.driver = driver
				r.recoverFrom(failOver)
			})
		}
	}
}

func (r *run) recoverFrom(failOver failover) {
	successor := r.Database.StartServer(r.Database.Server.Kind)
	for host, size := range failoverPools {
		n := r.add(host)
		n.API.PoolSize = size
		n.Start()
		r.admit(n)
	}
	reader := r.startWitness() // This replica gets no logout, whose failure would show it the failover.
	leaver := r.startWitness()
	r.logOutSome()

	failOver(r, successor, append(r.servingNow(), reader, leaver))
	began := time.Now()

	var recoveries sync.WaitGroup
	defer recoveries.Wait()
	recoveries.Go(func() {
		leaver.Stop()
		r.T.Logf("recovery: a replica and its pool close after %.1f s", time.Since(began).Seconds())
	})
	for host, at := range r.replicas {
		what := fmt.Sprintf("%v, with a pool of %d, confirms a logout", at, failoverPools[host])
		recoveries.Go(func() { r.expectRecovery(what, began, func() bool { return r.confirmsLogout(at) }) })
	}
	recoveries.Go(func() {
		what := fmt.Sprint(reader, ", which only checks, states a new read")
		r.expectRecovery(what, began, func() bool { return r.hasReadSince(reader, began) })
	})

	// Only the new primary has the next logout. Until the reader has it, the judge demands that it admits the gap.
	r.admit(r.startWitness())
	r.awaitRefusal(r.logOutSome()[0], reader)
	recoveries.Wait()
	r.StopAtViolation()

	r.stopChecked(append(r.servingNow(), reader)...)
	r.admitChecked(r.startWitness())
}

// failOverAtOnce leaves the former primary read-only.
func (r *run) failOverAtOnce(successor *sqltest.Server, replicas []*site.Node) {
	defer r.freezeWithFullPools(replicas)()
	r.copyTo(successor)
	r.Database.Publish(successor.Addr)
}

// failOverSilently leaves the former primary silent.
func (r *run) failOverSilently(successor *sqltest.Server, replicas []*site.Node) {
	defer r.freezeWithFullPools(replicas)()
	r.Database.Silence()
	r.copyTo(successor)
	r.Database.Publish(successor.Addr)
}

// failOverSlowly leaves the replicas with a silent primary for a while. The application holds most of its connections
// meanwhile, so the pools are still full of silent connections when the successor appears.
func (r *run) failOverSlowly(successor *sqltest.Server, replicas []*site.Node) {
	r.holdConnections(replicas, 2)
	r.Database.Silence()
	elected := time.After(electionTakes)
	r.copyTo(successor)
	<-elected
	releaseConnections(replicas)
	r.Database.Publish(successor.Addr)
}

// freezeWithFullPools hides from the replicas how long copying the database takes. They would otherwise get a head
// start on replacing their connections.
func (r *run) freezeWithFullPools(replicas []*site.Node) (thaw func()) {
	r.holdConnections(replicas, 0)
	releaseConnections(replicas)
	for _, at := range replicas {
		at.Freeze()
	}
	return func() {
		for _, at := range replicas {
			at.Thaw()
		}
	}
}

// holdConnections makes each application open and hold the connections of its pool, except for the spare ones.
func (r *run) holdConnections(replicas []*site.Node, spare int) {
	path := fmt.Sprint("POST /exhaust-pool?spare=", spare)
	for _, at := range replicas {
		r.eventually("the pool is full", func() bool { return at.Send(path, "").Status == http.StatusOK })
	}
}

func releaseConnections(replicas []*site.Node) {
	for _, at := range replicas {
		at.Expect("releasing the pool", at.Send("POST /release-pool", ""), http.StatusOK)
	}
}

func (r *run) copyTo(successor *sqltest.Server) {
	copied, err := r.Database.SwitchOver(successor)
	r.Must(err)
	r.Database.Database = copied
}

func (r *run) confirmsLogout(at *site.Node) bool {
	return confirms(r.users.logOut(at, r.NewToken()))
}

// expectRecovery waits until hasRecovered returns true, and logs how long the recovery took. Any goroutine may call it.
// Package sqldb tests in virtual time that a pool of dead connections costs one timeout.
func (r *run) expectRecovery(what string, began time.Time, hasRecovered func() bool) {
	for !hasRecovered() {
		if time.Since(began) > fixtures.Patience || !retry.Pause(r.T.Context(), 100*time.Millisecond) {
			r.T.Errorf("did not happen within %v of the failover: %s", fixtures.Patience, what)
			return
		}
	}
	r.T.Logf("recovery: %s after %.1f s", what, time.Since(began).Seconds())
}

// stopChecked demands that the replicas refuse a new logout's token, and that they then close their guard and pool.
func (r *run) stopChecked(replicas ...*site.Node) {
	r.awaitRefusal(r.logOutSome()[0], replicas...)

	r.drain(replicas...)
	var stops sync.WaitGroup
	for _, at := range replicas {
		stops.Go(at.Stop)
	}
	stops.Wait()
}
