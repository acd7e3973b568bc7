package cluster

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/protocol/fleet"
	"rescind/internal/replica"
	"rescind/internal/testing/sqlmodel"
)

var (
	databaseDown     = sqlmodel.Faults{IsDown: true}
	databaseReadOnly = sqlmodel.Faults{Err: errors.New("read-only transaction (SQLSTATE 25006)")}
	wrongPassword    = sqlmodel.Faults{Err: errors.New("password authentication failed (SQLSTATE 28P01)")}
)

const (
	// pastTheLimit is just over the time for which a node may be out of touch by default.
	pastTheLimit = replica.DefaultMaxStaleness + 10*time.Millisecond

	// repairedWithin is how soon good tokens pass again after a fault has ended.
	repairedWithin = 5 * time.Second
)

// setFaults gives all members the same faults.
func (r *databaseRig) setFaults(f sqlmodel.Faults) {
	for _, link := range r.links {
		link.SetFaults(f)
	}
}

// wantThroughout fails the test unless each node gives a good token the same verdict for the time d.
func wantThroughout(t *testing.T, d time.Duration, want rescind.Verdict, nodes ...*Node) {
	t.Helper()
	for began := time.Now(); time.Since(began) <= d; time.Sleep(50 * time.Millisecond) {
		for _, n := range nodes {
			if got := n.Check(tokenOf("good")); got != want {
				t.Fatalf("after %v, %s says %v of a good token, want %v; its reasons are %v",
					time.Since(began), n.cfg.Name, got, want, n.Status().Reasons)
			}
		}
	}
}

// wantRefusing fails the test unless n is ready, refuses checks, and names the cause.
func wantRefusing(t *testing.T, n *Node, cause string) {
	t.Helper()
	wantVerdict(t, n, tokenOf("good"), rescind.Stale)
	s := n.Status()
	if !s.Ready || !Has(s.Reasons, ReasonOutOfTouch) || !strings.Contains(fmt.Sprint(s.Reasons), cause) {
		t.Errorf("%s has ready=%v and the reasons %v, want it ready and out of touch with %q",
			n.cfg.Name, s.Ready, s.Reasons, cause)
	}
}

func TestChecksGoOnWhileTheDatabaseIsDownForAll(t *testing.T) {
	faults := map[string]sqlmodel.Faults{"down": databaseDown, "silent": {IsSilent: true}, "read-only": databaseReadOnly}
	for name, fault := range faults {
		for _, replicas := range []int{1, 3} {
			runInVirtualTime(t, fmt.Sprint(name, " under ", replicas), func(t *testing.T) {
				r := newDatabaseRig(t, replicas)
				r.setFaults(fault)
				wantThroughout(t, time.Minute, rescind.Valid, r.nodes...)
				if s := r.nodes[0].Status(); s.Staleness.Bound < time.Minute || Has(s.Reasons, ReasonOutOfTouch) {
					t.Errorf("the staleness is %v with the reasons %v, want the outage's length", s.Staleness, s.Reasons)
				}

				r.setFaults(sqlmodel.Faults{})
				wantThroughout(t, 2*pastTheLimit, rescind.Valid, r.nodes...)
			})
		}
	}
}

func TestReplicasThatLoseTheDatabaseAloneRefuseChecks(t *testing.T) {
	for name, c := range map[string]struct {
		replicas  int
		losesPeer bool
	}{
		"one":             {replicas: 1},
		"two of three":    {replicas: 2},
		"one, and gossip": {replicas: 1, losesPeer: true},
	} {
		runInVirtualTime(t, name, func(t *testing.T) {
			r := newDatabaseRig(t, 3)
			for i := range c.replicas {
				r.links[i].SetFaults(databaseDown)
			}
			cutOff(r.nodes[0], c.losesPeer)
			time.Sleep(pastTheLimit)
			wantRefusing(t, r.nodes[0], "has not confirmed the outage")
			wantThroughout(t, time.Minute, rescind.Stale, r.nodes[:c.replicas]...)
			wantThroughout(t, time.Second, rescind.Valid, r.nodes[2])

			r.setFaults(sqlmodel.Faults{})
			cutOff(r.nodes[0], false)
			time.Sleep(repairedWithin)
			wantThroughout(t, time.Second, rescind.Valid, r.nodes...)
		})
	}
}

func TestASilentReplicaStopsTheRollCall(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 3)
		r.setFaults(databaseDown)
		wantThroughout(t, 2*pastTheLimit, rescind.Valid, r.nodes...)

		cutOff(r.nodes[2], true)
		time.Sleep(pastTheLimit)
		wantRefusing(t, r.nodes[0], "the replica n2")
		wantThroughout(t, 2*time.Minute, rescind.Stale, r.nodes...) // The members forget each other meanwhile.

		cutOff(r.nodes[2], false)
		time.Sleep(repairedWithin)
		wantThroughout(t, time.Second, rescind.Valid, r.nodes...)
	})
}

func TestAnAnswerBringsThePeersLogouts(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 2)
		r.links[0].SetFaults(databaseDown)
		cutOff(r.nodes[0], true)
		r.revoke(1, "missed", rescind.AckDefault)

		r.links[1].SetFaults(databaseDown)
		time.Sleep(repairedWithin)
		cutOff(r.nodes[0], false)
		wantThroughout(t, pastTheLimit, rescind.Valid, r.nodes...)
		wantVerdict(t, r.nodes[0], tokenOf("missed"), rescind.Revoked)
	})
}

func TestAReplicaThatStopsCleanlyIsExcused(t *testing.T) {
	for _, after := range []time.Duration{0, 2 * pastTheLimit} {
		runInVirtualTime(t, fmt.Sprint("after ", after), func(t *testing.T) {
			r := newDatabaseRig(t, 3)
			r.setFaults(databaseDown)
			time.Sleep(after)
			r.stop(2)
			wantThroughout(t, time.Minute, rescind.Valid, r.nodes[:2]...)
		})
	}
}

func TestAStaleReplicaExcusesNobody(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 2)
		r.links[0].SetFaults(databaseDown)
		time.Sleep(pastTheLimit)
		r.add(func(*Config) {}) // The first replica cannot learn of this successor.
		r.stop(1)
		wantThroughout(t, time.Minute, rescind.Stale, r.nodes[0])
	})
}

func TestAPeerThatReadForLongerDoesNotCount(t *testing.T) {
	for longer, want := range map[time.Duration]rescind.Verdict{
		8 * time.Second: rescind.Valid, 12 * time.Second: rescind.Stale,
	} {
		runInVirtualTime(t, longer.String(), func(t *testing.T) {
			r := newDatabaseRig(t, 2)
			r.links[0].SetFaults(databaseDown)
			time.Sleep(longer)
			r.links[1].SetFaults(databaseDown)
			time.Sleep(repairedWithin)
			wantThroughout(t, 2*pastTheLimit, want, r.nodes[0])
			wantThroughout(t, time.Second, rescind.Valid, r.nodes[1])
		})
	}
}

func TestADatabaseThatRefusesIsNotDown(t *testing.T) {
	for name, fault := range map[string]sqlmodel.Faults{
		"the login":  wrongPassword,
		"the rights": {Err: errors.New("permission denied (SQLSTATE 42501)")},
		"a table":    {Err: errors.New("no such relation (SQLSTATE 42P01)")},
	} {
		runInVirtualTime(t, name, func(t *testing.T) {
			r := newDatabaseRig(t, 2)
			r.setFaults(fault)
			time.Sleep(pastTheLimit)
			wantRefusing(t, r.nodes[0], "other replicas may be using it")

			time.Sleep(repairedWithin)
			r.setFaults(databaseDown)
			wantThroughout(t, 2*pastTheLimit, rescind.Stale, r.nodes...)

			r.setFaults(sqlmodel.Faults{})
			time.Sleep(repairedWithin)
			wantThroughout(t, time.Second, rescind.Valid, r.nodes...)
		})
	}
}

func TestABriefRefusalDoesNotStopTheRollCall(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 2)
		r.setFaults(wrongPassword)
		time.Sleep(3 * time.Second)
		r.setFaults(databaseDown)
		wantThroughout(t, 2*pastTheLimit, rescind.Valid, r.nodes...)
	})
}

// A platform may freeze the only replica, and start another one that confirms logouts.
func TestALoneReplicaThatWasFrozenMustReadAgain(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 1)
		n := r.nodes[0]
		r.setFaults(sqlmodel.Faults{IsSilent: true}) // The first read after the freeze hangs on an old connection.
		freeze := func(*gossip.Core) error { time.Sleep(35 * time.Second); return nil }
		if err := n.loop.do(t.Context(), freeze); err != nil {
			t.Fatal(err)
		}
		wantThroughout(t, pastTheLimit, rescind.Stale, n)
		wantRefusing(t, n, "it was frozen")

		r.setFaults(sqlmodel.Faults{})
		time.Sleep(pastTheLimit)
		wantThroughout(t, time.Second, rescind.Valid, n)
	})
}

func TestAJobNeitherCallsNorStopsTheRollCall(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 2)
		job := r.add(withoutGossip)
		r.settle()
		r.setFaults(databaseDown)
		wantThroughout(t, pastTheLimit, rescind.Valid, r.nodes[:2]...)
		wantRefusing(t, job, "neither gossip nor NATS")
		wantThroughout(t, time.Minute, rescind.Valid, r.nodes[:2]...)
	})
}

// Such a replica registers no address, and neither does a job.
func TestAReplicaWithOnlyNATSIsCalled(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 0)
		server := startNATS(t, freeAddr(t))
		for range 2 {
			r.add(func(c *Config) { c.Gossip, c.NATS = nil, &NATS{URL: server.ClientURL()} })
		}
		r.settle()
		r.setFaults(databaseDown)
		wantThroughout(t, 2*pastTheLimit, rescind.Valid, r.nodes...)

		r.setFaults(sqlmodel.Faults{})
		server.Shutdown()
		time.Sleep(time.Minute) // The members forget each other.
		r.links[0].SetFaults(databaseDown)
		time.Sleep(pastTheLimit)
		wantRefusing(t, r.nodes[0], "has not confirmed the outage")
	})
}

func TestEveryPolicyKeepsItsMeaningAndAnswersTheRollCall(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 1)
		rejecting := r.add(func(c *Config) { c.RejectStale = true })
		serving := r.add(func(c *Config) { c.ServeStale = true })
		r.settle()
		r.setFaults(databaseDown)
		wantThroughout(t, 2*pastTheLimit, rescind.Valid, r.nodes[0], serving)
		wantRefusing(t, rejecting, "cannot read the database")

		cutOff(serving, true)
		wantThroughout(t, 2*pastTheLimit, rescind.Valid, serving)
	})
}

func TestAParentExcusesOnlyTheTimeOfARollCall(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 2)
		if report := heartbeatToFollowers(r.nodes[0]); report.Excused != 0 {
			t.Errorf("a healthy parent reports %+v", report)
		}

		r.setFaults(databaseDown)
		time.Sleep(time.Minute)
		report := heartbeatToFollowers(r.nodes[0])
		if report.Bound < time.Minute || report.Bound-report.Excused > time.Second {
			t.Errorf("in a roll call, a parent reports %+v; want the true bound, and nearly all of it excused", report)
		}

		cutOff(r.nodes[1], true)
		time.Sleep(pastTheLimit)
		if report := heartbeatToFollowers(r.nodes[0]); report.Bound-report.Excused < pastTheLimit {
			t.Errorf("a parent that is out of touch reports %+v", report)
		}
	})
}

// The cases share one fleet, because its start takes most of the time.
func TestALargeFleetCallsTheRoll(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 0)
		for range fleet.LargeFrom + 1 {
			r.add(func(*Config) {})
		}
		time.Sleep(gossipSpreadsWithin)
		r.awaitQuiet()

		r.links[0].SetFaults(databaseDown)
		time.Sleep(pastTheLimit)
		wantRefusing(t, r.nodes[0], "has not confirmed the outage")
		if !r.nodes[1].state.isQuiet() {
			t.Error("one replica's outage makes the others exchange heartbeats")
		}
		r.setFaults(sqlmodel.Faults{})
		time.Sleep(repairedWithin)

		r.setFaults(databaseDown)
		last := len(r.nodes) - 1
		r.stop(last)
		r.nodes = r.nodes[:last]
		wantThroughout(t, pastTheLimit+repairedWithin, rescind.Valid, r.nodes...)
		r.setFaults(sqlmodel.Faults{})
		r.awaitQuiet()
	})
}

func TestAFleetThatIsTooLargeCallsNoRoll(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 0)
		r.add(func(*Config) {})
		r.register(200) // guarantees.md states this limit of the roll call.
		n := r.add(func(*Config) {})
		r.setFaults(databaseDown)
		time.Sleep(pastTheLimit)
		wantRefusing(t, n, "a fleet of over 200 replicas")
		if !n.state.isQuiet() {
			t.Error("the replica exchanges heartbeats")
		}
	})
}

// This is what spares a replica that wakes from a long freeze, and whose first read fails on an old connection.
func TestACheckThatWouldFailOutwaitsABriefFault(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 0)
		n := r.add(func(c *Config) { c.Gossip, c.MaxStaleness = nil, 500*time.Millisecond })
		r.settle()
		r.setFaults(databaseDown)
		time.AfterFunc(time.Second, func() { r.setFaults(sqlmodel.Faults{}) })
		wantThroughout(t, 2*time.Second, rescind.Valid, n)
	})
}

func TestACheckNeitherAllocatesNorWaitsInAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // The allocations of parallel tests would count too.
		r := newDatabaseRig(t, 1)
		job := r.add(withoutGossip)
		r.settle()
		r.setFaults(databaseDown)
		time.Sleep(pastTheLimit)
		token := tokenOf("good")
		for _, n := range []*Node{r.nodes[0], job} {
			allocations := testing.AllocsPerRun(1000, func() { n.Check(token) })
			if waits := n.Status().Store.CheckWaits; allocations != 0 || waits != 0 {
				t.Errorf("a check at %s allocates %v times, and %d have waited", n.cfg.Name, allocations, waits)
			}
		}
	})
}
