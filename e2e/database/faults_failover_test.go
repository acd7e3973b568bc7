//go:build unix

package database

import (
	"fmt"
	"net/http"
	"sync"
	"syscall"
	"testing"
	"time"

	"rescind/internal/retry"
	"rescind/internal/testing/sqltest"
)

const (
	// maxRecovery is how long after a failover a replica may take to use the new primary.
	maxRecovery = 20 * time.Second

	// giveUpAfter is far beyond maxRecovery, so that a failure shows whether the replica is slow or stuck.
	giveUpAfter = time.Minute

	// electionTakes is how long a slow failover has no primary.
	electionTakes = 10 * time.Second
)

// failoverPools holds the size of each replica's pool. At the failover, the pools are full of idle connections.
var failoverPools = [fleetSize]int{defaultPoolSize, 10, 32}

// failover moves the database of the replicas to the successor. It returns when new connections reach that server.
type failover func(r *run, successor *sqltest.Server, replicas []*replica)

var failovers = map[string]failover{
	"read-only": (*run).failOverAtOnce,
	"silent":    (*run).failOverSilently,
	"slow":      (*run).failOverSlowly,
}

// TestDatabaseFaultsFailover leads new connections to a new primary, while the pooled ones stay at the former primary.
// That server either refuses writes or is silent. No replica gossips, so each depends on its own connections.
func TestDatabaseFaultsFailover(t *testing.T) {
	needLongFaults(t)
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
	successor := r.startServer(r.database.Server.Kind)
	for host, size := range failoverPools {
		r.admit(r.startWith(host, replicaOptions{poolSize: size}))
	}
	reader := r.startWitness() // This replica gets no logout, whose failure would show it the failover.
	leaver := r.startWitness()
	r.logOutSome()

	failOver(r, successor, append(r.servingNow(), reader, leaver))
	began := time.Now()

	var recoveries sync.WaitGroup
	defer recoveries.Wait()
	recoveries.Go(func() {
		leaver.stop()
		r.t.Logf("recovery: a replica and its pool close after %.1f s", time.Since(began).Seconds())
	})
	for host, at := range r.replicas {
		what := fmt.Sprintf("%v, with a pool of %d, confirms a logout", at, failoverPools[host])
		recoveries.Go(func() { r.expectRecovery(what, began, func() bool { return r.confirmsLogout(at) }) })
	}
	recoveries.Go(func() {
		what := fmt.Sprint(reader, ", which only checks, states a new read")
		r.expectRecovery(what, began, func() bool { return r.hasReadSince(reader, began) })
	})

	// Only the new primary has the next logout. Until the reader has it, the oracle demands that it admits the gap.
	r.admit(r.startWitness())
	r.awaitRefusal(r.logOutSome()[0], reader)
	recoveries.Wait()
	r.stopAtViolation()

	r.stopChecked(append(r.servingNow(), reader)...)
	r.admitChecked(r.startWitness())
}

// failOverAtOnce leaves the former primary read-only.
func (r *run) failOverAtOnce(successor *sqltest.Server, replicas []*replica) {
	defer r.freezeWithFullPools(replicas)()
	r.copyTo(successor)
	r.publish(successor.Addr)
}

// failOverSilently leaves the former primary silent.
func (r *run) failOverSilently(successor *sqltest.Server, replicas []*replica) {
	defer r.freezeWithFullPools(replicas)()
	r.silence(r.database.Server)
	r.copyTo(successor)
	r.publish(successor.Addr)
}

// failOverSlowly leaves the replicas with a silent primary for a while. The application holds most of its connections
// meanwhile, so the pools are still full of silent connections when the successor appears.
func (r *run) failOverSlowly(successor *sqltest.Server, replicas []*replica) {
	r.holdConnections(replicas, 2)
	r.silence(r.database.Server)
	elected := time.After(electionTakes)
	r.copyTo(successor)
	<-elected
	releaseConnections(replicas)
	r.publish(successor.Addr)
}

// freezeWithFullPools hides from the replicas how long copying the database takes. They would otherwise get a head
// start on replacing their connections.
func (r *run) freezeWithFullPools(replicas []*replica) (thaw func()) {
	r.holdConnections(replicas, 0)
	releaseConnections(replicas)
	for _, at := range replicas {
		at.signal(syscall.SIGSTOP)
	}
	return func() {
		for _, at := range replicas {
			at.signal(syscall.SIGCONT)
		}
	}
}

// holdConnections makes each application open and hold the connections of its pool, except for the spare ones.
func (r *run) holdConnections(replicas []*replica, spare int) {
	path := fmt.Sprint("/exhaust-pool?spare=", spare)
	for _, at := range replicas {
		r.eventually("the pool is full", func() bool { return at.send(path, "").Status == http.StatusOK })
	}
}

func releaseConnections(replicas []*replica) {
	for _, at := range replicas {
		at.send("/release-pool", "")
	}
}

func (r *run) copyTo(successor *sqltest.Server) {
	copied, err := r.database.SwitchOver(successor)
	must(r.t, err)
	r.database = copied
}

func (r *run) confirmsLogout(at *replica) bool {
	confirmed, _ := r.oracle.logOut(at, r.oracle.newLogin())
	return confirmed != nil
}

// expectRecovery demands that hasRecovered returns true within maxRecovery. Any goroutine may call it.
func (r *run) expectRecovery(what string, began time.Time, hasRecovered func() bool) {
	for !hasRecovered() {
		if time.Since(began) > giveUpAfter || !retry.Pause(r.t.Context(), 100*time.Millisecond) {
			r.t.Errorf("did not happen within %v of the failover: %s", giveUpAfter, what)
			return
		}
	}

	took := time.Since(began)
	r.t.Logf("recovery: %s after %.1f s", what, took.Seconds())
	if took > maxRecovery {
		r.t.Errorf("did not happen within %v of the failover: %s", maxRecovery, what)
	}
}

// stopChecked demands that the replicas refuse a new logout's token, and that they then close their guard and pool.
func (r *run) stopChecked(replicas ...*replica) {
	r.awaitRefusal(r.logOutSome()[0], replicas...)

	r.withdraw(replicas...)
	var stops sync.WaitGroup
	for _, at := range replicas {
		stops.Go(at.stop)
	}
	stops.Wait()
}
