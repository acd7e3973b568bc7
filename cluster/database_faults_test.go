package cluster

import (
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"testing"
	"time"

	"rescind"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqlmodel"
)

// These tests play single faults in a databaseWorld, whose oracle judges every answer.

// inEachOutage runs the test for each way in which a database fails, in a world with count replicas. The quick
// sample is one of those ways, which differs from case to case.
func inEachOutage(t *testing.T, name string, count int, test func(*databaseWorld, sqlmodel.Faults)) {
	faults := map[string]sqlmodel.Faults{"down": databaseDown, "silent": databaseSilent, "read-only": databaseReadOnly}
	ways := slices.Sorted(maps.Keys(faults))
	pick := crc32.ChecksumIEEE(fmt.Append(nil, t.Name(), name, count)) % uint32(len(ways))
	for _, how := range fixtures.Sample(ways[pick:pick+1], ways) {
		runInVirtualTime(t, fmt.Sprint(name, ", ", how, " under ", count), func(t *testing.T) {
			test(newDatabaseWorld(t, count), faults[how])
		})
	}
}

// wantService lets an outage outlast the registrations, and fails the test if a good request has ever been refused.
func (w *databaseWorld) wantService(outage sqlmodel.Faults) {
	w.t.Helper()
	w.setOutage(outage)
	w.pass(registeredTo + repairedWithin)
	if seen := w.oracle.oracleTally; seen.refused > 0 || seen.owedInOutage == 0 {
		w.failf("the oracle has seen %+v, want service throughout", seen)
	}
}

// wantRefusal fails the test unless the replica refuses checks after the limit.
func (w *databaseWorld) wantRefusal(r *worldReplica) {
	w.t.Helper()
	w.pass(pastTheLimit + repairedWithin)
	wantRefusing(w.t, r.node, "has not confirmed the outage")
}

// wantServiceAfterFreeze freezes the replica for longer than the limit. All replicas must serve once it has woken.
func (w *databaseWorld) wantServiceAfterFreeze(hung *worldReplica) {
	w.t.Helper()
	w.freeze(hung)
	w.pass(13 * time.Second)
	w.repair(hung)
	w.pass(repairedWithin)
	for _, r := range w.running() {
		wantThroughout(w.t, pastTheLimit, rescind.Valid, r.node)
	}
}

// dropRegistration does what the expiry of the replica's registration does.
func (w *databaseWorld) dropRegistration(r *worldReplica) {
	w.database.Change(func(tables *sqlmodel.Tables) { delete(tables.Peers, int64(r.node.store.Identity.Origin)) })
}

func TestAReplicaWithASuccessorIsNotCalled(t *testing.T) {
	t.Parallel()
	for _, count := range []int{1, 3} {
		for _, after := range []time.Duration{0, 5 * time.Second} {
			inEachOutage(t, fmt.Sprint("after ", after), count, func(w *databaseWorld, outage sqlmodel.Faults) {
				for range 2 {
					crashed := w.running()[count-1]
					w.kill(crashed)
					w.awaitReady(w.start(crashed.address))
				}
				w.pass(after)
				w.wantService(outage)
			})
		}
	}
}

func TestANewReplicaTellsASuccessorFromItsPredecessor(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newDatabaseWorld(t, 1)
		w.kill(w.replicas[0])
		w.awaitReady(w.start(w.replicas[0].address))
		w.awaitReady(w.start(""))
		w.wantService(databaseDown)
	})
}

func TestAKilledReplicaIsCalledUntilItsRegistrationExpires(t *testing.T) {
	t.Parallel()
	runInVirtualTime(t, "before", func(t *testing.T) {
		w := newDatabaseWorld(t, 2)
		w.kill(w.replicas[1])
		w.awaitReady(w.start(""))
		w.setOutage(databaseDown)
		w.wantRefusal(w.replicas[0])
	})
	runInVirtualTime(t, "after, while it is still a member", func(t *testing.T) {
		w := newDatabaseWorld(t, 2)
		w.kill(w.replicas[1])
		w.database.Change(func(tables *sqlmodel.Tables) {
			node := int64(w.replicas[1].node.store.Identity.Origin)
			row := tables.Peers[node]
			row.Expires = time.Now().Add(registeredTo * 2 / 3).Unix() // The replica was about to renew its row.
			tables.Peers[node] = row
		})
		w.pass(registeredTo*2/3 + listedWithin + time.Second)
		w.setOutage(databaseDown)
		wantThroughout(t, 2*pastTheLimit, rescind.Valid, w.replicas[0].node)
	})
}

// The member may regain the database behind the partition, and confirm logouts there.
func TestAnUnregisteredReplicaThatHasJustBeenCutOffIsCalled(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newDatabaseWorld(t, 2)
		w.setLink(w.replicas[1], databaseDown)
		w.pass(registeredTo + listedWithin)
		w.setFirewall(w.replicas[1], firewall{zone: 1})
		w.pass(repairedWithin)
		w.setLink(w.replicas[0], databaseDown)
		w.wantRefusal(w.replicas[0])
	})
}

// The replica has lacked the database for so long that its registration has expired.
func TestAnUnregisteredReplicaWithASuccessorIsNotCalled(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newDatabaseWorld(t, 2)
		crashed := w.replicas[1]
		w.kill(crashed)
		w.dropRegistration(crashed)
		w.awaitReady(w.start(crashed.address))
		w.pass(2 * time.Second)
		w.wantService(databaseDown)
	})
}

// The stopped replica cannot delete its registration, which outlasts the others' memory of that member.
func TestAGoodbyeInOneOutageCountsInTheNext(t *testing.T) {
	t.Parallel()
	inEachOutage(t, "two outages", 2, func(w *databaseWorld, outage sqlmodel.Faults) {
		w.setOutage(databaseSilent)
		w.stop(w.replicas[0])
		w.pass(12 * time.Second)
		w.setOutage(sqlmodel.Faults{})
		w.pass(readsAfterSilence + time.Second)
		w.wantService(outage)
	})
}

// A replica that wakes late excuses nobody, so it must remember the goodbyes from before its freeze.
func TestAReplicaThatStoppedBeforeAFreezeIsNotCalled(t *testing.T) {
	t.Parallel()
	for _, outageComesFirst := range []bool{false, true} {
		inEachOutage(t, fmt.Sprint("outage first: ", outageComesFirst), 3, func(w *databaseWorld, outage sqlmodel.Faults) {
			if outageComesFirst {
				w.setOutage(outage)
			}
			w.stop(w.replicas[2])
			w.setOutage(outage)
			w.pass(worldStep)
			w.wantServiceAfterFreeze(w.replicas[1])
		})
	}
}

// The new replicas know the one that has ended only from reports. The frozen replica reads those reports late, so that
// the ended one seems to have run during the outage.
func TestAnOldReportCallsNoReplicaThatHasEnded(t *testing.T) {
	t.Parallel()
	for _, isKilled := range []bool{false, true} {
		inEachOutage(t, fmt.Sprint("killed: ", isKilled), 2, func(w *databaseWorld, outage sqlmodel.Faults) {
			w.pass(repairedWithin)
			ended := w.replicas[0]
			if isKilled {
				w.kill(ended)
				w.dropRegistration(ended)
			} else {
				w.stop(ended)
			}
			w.pass(2 * time.Second)
			w.awaitReady(w.start(ended.address))
			hung := w.awaitReady(w.start(""))
			w.stop(w.replicas[1])

			w.setOutage(outage)
			w.pass(time.Second)
			w.wantServiceAfterFreeze(hung)
		})
	}
}

// Containers on the default bridges of two hosts have the same address, and do not reach each other.
func TestAReplicaThatRunsAtTheSameAddressIsCalled(t *testing.T) {
	t.Parallel()
	for victim := range 2 {
		runInVirtualTime(t, fmt.Sprint("replica ", victim), func(t *testing.T) {
			w := newDatabaseWorld(t, 1)
			address := w.replicas[0].address
			withVirtualNet(func() { delete(virtualNet.gossip, address) })
			w.awaitReady(w.start(address))
			w.setFirewall(w.replicas[1], firewall{zone: 1})
			w.pass(time.Second)

			w.setLink(w.replicas[victim], databaseDown)
			w.wantRefusal(w.replicas[victim])
		})
	}
}

func TestAnOutageMayBeginAtAnyTimeOfAStart(t *testing.T) {
	t.Parallel()
	growth := fixtures.Sample(5, 0.5)
	next := func(d time.Duration) time.Duration { return d + time.Duration(growth*float64(d)) + time.Millisecond }
	for after := time.Millisecond; after < 2*time.Second; after = next(after) {
		runInVirtualTime(t, after.String(), func(t *testing.T) {
			w := newDatabaseWorld(t, 2)
			added := w.start("")
			w.pass(after)
			w.wantService(databaseDown)

			w.setOutage(sqlmodel.Faults{})
			w.awaitReady(added)
		})
	}
	inEachOutage(t, "once it is ready", 3, (*databaseWorld).wantService)
}

func TestANewReplicaWaitsTwoSecondsAtMostForItsPeers(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newDatabaseWorld(t, 2)
		took := func(r *worldReplica) time.Duration { return w.awaitReady(r).readyAt - r.startedAt }
		if got := took(w.start("")); got > 500*time.Millisecond {
			t.Errorf("a start beside running replicas takes %v, want at most 500 ms", got)
		}
		w.kill(w.replicas[0])
		if got := took(w.start("")); got < time.Second || got > 2*time.Second {
			t.Errorf("a start beside a killed replica takes %v, want 1 to 2 s", got)
		}
	})
}

// Gossip does not reach the new replica, so the others learn of its logouts only from the database.
func TestReplicasReadWhileTheirPoolsAreFull(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newDatabaseWorld(t, 2)
		for _, r := range w.running() {
			w.fillPool(r)
		}
		w.pass(repairedWithin)
		w.setFirewall(w.start(""), firewall{zone: 1})
		w.pass(registeredTo + repairedWithin)
		if seen := w.oracle.oracleTally; seen.refused > 0 || seen.longestPass > 0 {
			w.failf("the oracle has seen %+v, want exact answers", seen)
		}
	})
}

// The database runs, so a script or a new replica may be storing logouts that no replica reads.
func TestAFullPoolWithoutAnExtraConnectionIsNoOutage(t *testing.T) {
	t.Parallel()
	for count := 1; count <= 2; count++ {
		runInVirtualTime(t, fmt.Sprint(count, " replicas"), func(t *testing.T) {
			w := newDatabaseWorld(t, count)
			for _, r := range w.running() {
				r.link.DB.SetMaxIdleConns(worldPool)
				w.fillPool(r)
			}
			w.pass(time.Second)
			for _, r := range w.running() {
				r.release()
			}
			w.pass(pastTheLimit + time.Second) // The pools keep their connections, and the extra ones are closed.

			for _, r := range w.running() {
				w.fillPool(r)
				r.link.SetFaults(sqlmodel.Faults{LoginErr: errors.New("too many connections (SQLSTATE 53300)")})
			}
			time.Sleep(1200 * time.Millisecond) // The replicas read until they find their pools stuck.
			for _, wait := range []time.Duration{promisedLag + 500*time.Millisecond, time.Minute} {
				time.Sleep(wait)
				for _, r := range w.running() {
					wantRefusing(t, r.node, "refuses a connection beyond the pool's limit")
				}
			}

			for _, r := range w.running() {
				r.release()
			}
			time.Sleep(repairedWithin)
			wantThroughout(t, pastTheLimit, rescind.Valid, w.replicas[0].node)
		})
	}
}

func TestFullPoolsDoNotPreventTheRollCall(t *testing.T) {
	t.Parallel()
	inEachOutage(t, "full", 3, func(w *databaseWorld, outage sqlmodel.Faults) {
		for _, r := range w.running() {
			w.fillPool(r)
		}
		w.wantService(outage)
	})
}

// The others refuse checks while the replica hangs, because they cannot tell that from a partition.
func TestAReplicaThatHasHungIsExcusedWhenItStops(t *testing.T) {
	t.Parallel()
	for _, count := range []int{2, 3} {
		inEachOutage(t, "13 s", count, func(w *databaseWorld, outage sqlmodel.Faults) {
			w.setOutage(outage)
			w.pass(repairedWithin)
			hung := w.replicas[1]
			w.freeze(hung)
			w.pass(13 * time.Second)
			wantRefusing(w.t, w.replicas[0].node, "the replica n1")

			w.stop(hung)
			wantThroughout(w.t, time.Minute, rescind.Valid, w.replicas[0].node)
		})
	}
}

func TestAReplicaThatStopsWhileAnotherHangsIsExcused(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newDatabaseWorld(t, 3)
		w.setOutage(databaseDown)
		w.freeze(w.replicas[1])
		w.pass(pastTheLimit)
		w.stop(w.replicas[2])
		w.pass(pastTheLimit)

		w.repair(w.replicas[1])
		w.pass(repairedWithin)
		wantThroughout(t, time.Minute, rescind.Valid, w.replicas[0].node)
	})
}

// After an outage, a new replica registers, and then waits for seconds before it has loaded the list.
func TestAReplicaThatStillLoadsIsNotCalled(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newDatabaseWorld(t, 2)
		w.setOutage(databaseDown)
		loading := w.start("")
		w.pass(worldStep)
		w.setOutage(sqlmodel.Faults{})
		w.pass(2 * time.Second)
		if registered := len(w.database.Dump().Peers); registered != 3 || loading.node.state.latest() != nil {
			t.Fatalf("%d replicas are registered, want 3, of which one is loading", registered)
		}
		w.wantService(databaseDown)
	})
}
