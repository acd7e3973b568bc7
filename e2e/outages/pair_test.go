package outages

import (
	"net/http"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/sqltest"
)

// These tests play the faults of the smallest fleets: two replicas, or NATS as the only transport.

// The machine that reboots runs NATS and the older replica.
func TestMemoryRebootWithNATSAlone(t *testing.T) {
	r := startReplicas(t, natsAlone, 2)
	r.users.excuse(untilRepair, r.nodes...)
	r.NATS[0].Kill()
	r.kill(r.nodes[0])
	r.wait(becomesMember)

	r.NATS[0].Start()
	r.nodes[0].Start()
	r.users.excuse(2*maxRecovery, r.nodes...) // A replica listens for three seconds before it counts the others.
	r.wait(faultLength())
	r.judge()
}

// Each replica chooses one of three servers at random, so most restarts end at another server than the survivor's.
func TestMemoryRestartsOnANATSCluster(t *testing.T) {
	site.OnlyLong(t)
	t.Parallel()
	f := newFleet(t, natsCluster, 2)
	r := f.startByAge()
	for round := range 4 {
		older := f.nodes[round%2]
		r.kill(older)
		r.users.allow202(maxLag) // The crashed process may be behind a split, until the others have settled that.
		older.Start()
		r.wait(betweenLosses + becomesMember)
	}
	r.judge()
}

// DNS never gives a shorter answer, which would show at once that no address has been cut off.
func TestMemorySuccessorWithinASecond(t *testing.T) {
	r := startReplicas(t, dnsSeed, 2)
	machine := r.AddMachine()
	r.users.allow202(maxLag)
	r.users.leave(r.nodes[0])

	r.AddNodeOn(machine).Start()
	r.DNS.Unlist(r.nodes[0].IP)
	r.nodes[0].Freeze()
	r.lose(r.nodes[0])
	r.wait(faultLength())
	r.judge()
}

// The machine of the first replica with a database is paused before a heartbeat of the replicas in memory has arrived.
func TestStalledStartBesideReplicasOnNATS(t *testing.T) {
	t.Parallel()
	f := newFleet(t, mode{database: sqltest.Postgres, natsServers: 1}, 2)
	for _, n := range f.nodes {
		n.API.Driver = ""
	}
	u := f.start()

	added := f.AddNode()
	const toMessages = "@ih,0,32 0x4d534720 " // The payload begins with "MSG ".
	added.Filter("ip saddr " + f.NATS[0].IP + " meta l4proto tcp " + toMessages + site.Drop)
	added.Start()
	added.Process().Await("the list is loaded", func() bool { return added.Logged("loaded") != nil })
	added.Freeze()
	f.Observe(12 * time.Second)
	added.Thaw()
	f.Observe(time.Second)
	added.Filter()

	f.AwaitServing(added)
	u.visit(added)
	f.expectLogouts(f.expectService(u))
}

func TestClockStepsAtOneOfTwo(t *testing.T) {
	site.NeedFaults(t)
	t.Parallel()
	f := &fleet{Site: site.New(t, site.Config{Program: site.API, Gossip: true, Database: sqltest.Postgres})}
	f.Program.Path = *apiOverride
	f.nodes = f.AddNodes(2)
	for _, n := range f.nodes {
		n.API.ClockLead = time.Millisecond // Only such a node can set its clock.
	}
	u := f.start()
	f.Observe(becomesMember)

	wrong := f.nodes[1]
	setClock := func(lead string) {
		wrong.Expect("the step", wrong.Send("POST /set-clock?lead="+lead, ""), http.StatusOK)
	}
	u.excuse(untilRepair, wrong)
	setClock("2m")
	f.AwaitStatus(u.good, http.StatusServiceUnavailable, wrong)
	f.Observe(faultLength())
	if wrong.Logged("clock", "off from most") == nil {
		wrong.Failf("the log does not name the clock")
	}

	setClock("0s")
	u.excuse(maxRecovery, wrong)
	f.expectLogouts(f.expectService(u))
}
