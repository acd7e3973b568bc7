//go:build unix

package integration

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"rescind/internal/retry"
)

const (
	// maxRecovery is how long after a failover a replica may take to use the new primary.
	maxRecovery = 20 * time.Second

	// giveUpAfter is far beyond maxRecovery, so that a failure shows whether the replica is slow or stuck.
	giveUpAfter = time.Minute
)

// failoverPools holds the size of each replica's pool. At the failover, the pools are full of idle connections.
var failoverPools = [fleetSize]int{defaultPoolSize, 10, 32}

// TestDatabaseFaultsFailover leads new connections to a new primary, while the pooled ones stay at the former primary.
// That server either refuses writes or is silent. No replica gossips, so each depends on its own connections.
func TestDatabaseFaultsFailover(t *testing.T) {
	needLongFaults(t)
	for driver, kind := range documentedDrivers {
		for form, isSilent := range map[string]bool{"read-only": false, "silent": true} {
			scenario(t, driver+"/"+form, kind, func(r *run) {
				r.driver = driver
				r.recoverFromFailover(isSilent)
			})
		}
	}
}

func (r *run) recoverFromFailover(isSilent bool) {
	for host, size := range failoverPools {
		r.admit(r.startWith(host, replicaOptions{poolSize: size}))
	}
	reader := r.startWitness() // This replica gets no logout, whose failure would show it the failover.
	leaver := r.startWitness()
	r.logOutSome()

	r.failOver(isSilent)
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

	// Only the new primary has the next logouts. Until the reader has them, the oracle demands that it admits the gap.
	r.admit(r.startWitness())
	missed := r.logOutSome()[0]
	r.expectRecovery(fmt.Sprint(reader, ", which only checks, reads a logout"), began, func() bool {
		return r.oracle.checkEnded(reader, missed)
	})
	recoveries.Wait()
	r.stopAtViolation()

	r.stopChecked(append(r.servingNow(), reader)...)
	r.admitChecked(r.startWitness())
}

// failOver moves the database to a new server. The application holds most of its connections meanwhile, so that the
// guard cannot replace them before the new primary is there.
func (r *run) failOver(isSilent bool) {
	former := r.database.Server
	successor := r.startServer(former.Kind)
	for _, at := range r.replicas {
		if got := at.send("/exhaust-pool?spare=2", ""); got.Status != http.StatusOK {
			r.t.Fatalf("%v cannot fill its pool: %s", at, got.Body)
		}
	}

	if isSilent {
		r.silence(former)
	}
	copied, err := r.database.SwitchOver(successor)
	must(r.t, err)
	r.database = copied

	for _, at := range r.replicas {
		at.send("/release-pool", "")
	}
	r.publish(successor.Addr)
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
	latest := r.logOutSome()[0]
	for _, at := range replicas {
		r.eventually(fmt.Sprint(at, " gets the logout of ", latest.user), func() bool {
			return r.oracle.checkEnded(at, latest)
		})
	}

	r.withdraw(replicas...)
	var stops sync.WaitGroup
	for _, at := range replicas {
		stops.Go(at.stop)
	}
	stops.Wait()
}
