package cluster

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"rescind"
	"rescind/follow"
	"rescind/internal/protocol/fleet"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/storage/sqllog"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqlmodel"
)

var simReplicas = flag.Int("fleet.replicas", fleet.LargeFrom+3, "the number of replicas in TestLargeFleetAcknowledges")

// awaitQuiet returns when all running members count the fleet as large, and exchange no heartbeats.
func (r *databaseRig) awaitQuiet() {
	r.t.Helper()
	for _, n := range r.nodes {
		fixtures.Eventually(r.t, "the replica is quiet", n.state.isQuiet)
	}
}

// enlarge registers further replicas, which do not run, and returns when the members are quiet.
func (r *databaseRig) enlarge() {
	r.t.Helper()
	r.register(fleet.LargeFrom)
	r.awaitQuiet()
}

// register adds the registrations of replicas that do not run.
func (r *databaseRig) register(replicas int64) {
	r.database.Change(func(t *sqlmodel.Tables) {
		for node := range replicas {
			t.Peers[node+1] = sqlmodel.Peer{Expires: math.MaxInt64}
		}
	})
}

// surge enlarges the fleet, and then deletes the further registrations. The members count the fleet as large for the
// next 12 s, but their logouts wait only for each other.
func (r *databaseRig) surge() {
	r.t.Helper()
	r.enlarge()
	r.database.Change(func(t *sqlmodel.Tables) {
		maps.DeleteFunc(t.Peers, func(_ int64, row sqlmodel.Peer) bool { return row.Data == nil })
	})
}

// setLoss makes loses decide which of the gossip messages to n are lost. nil loses none.
func setLoss(n *Node, loses func() bool) {
	withVirtualNet(func() { n.network.memberlist.(*virtualGossip).loses = loses })
}

// loseNext loses the next count gossip messages to n.
func loseNext(n *Node, count int) {
	setLoss(n, func() bool {
		count--
		return count >= 0
	})
}

// fleetCost is the work of a whole fleet.
type fleetCost struct{ messages, rows int }

func (c fleetCost) minus(other fleetCost) fleetCost {
	return fleetCost{messages: c.messages - other.messages, rows: c.rows - other.rows}
}

func (r *databaseRig) costSoFar() fleetCost {
	cost := fleetCost{rows: r.database.RowsRead()}
	for _, n := range r.nodes {
		for _, transport := range n.network.transports {
			cost.messages += int(transport.Status().Sent)
		}
	}
	return cost
}

// costOfWrites is how many calls costOf makes.
const costOfWrites = 10

// costOf returns the fleet's work while it calls write at intervals, each of which has two reads of the log.
func (r *databaseRig) costOf(write func(i int)) fleetCost {
	before := r.costSoFar()
	for i := range costOfWrites {
		next := time.After(sqllog.FreshFor)
		write(i)
		<-next
	}
	return r.costSoFar().minus(before)
}

// logOutWithin fails the test unless a logout at the member i returns within the limit, and is then in effect.
func (r *databaseRig) logOutWithin(i int, id string, limit time.Duration) {
	r.t.Helper()
	began := time.Now()
	r.revoke(i, id, rescind.AckDefault)
	if took := time.Since(began); took > limit {
		r.t.Errorf("the logout %q took %v, want at most %v", id, took, limit)
	}
	r.wantRefusedAtOnce(tokenOf(id))
}

// The cases share one fleet, because its start takes most of the time.
func TestLargeFleetAcknowledges(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := &databaseRig{rig: &rig{t: t}}
		for range *simReplicas {
			r.add(func(*Config) {})
		}
		time.Sleep(gossipSpreadsWithin)
		r.awaitQuiet()

		testCostOfALogout(t, r)
		testConcurrentLogouts(r)
		testSilentReplica(t, r)
	})
}

// A write with rescind.AckLocal asks for no acknowledgement, so it costs what the record itself does.
func testCostOfALogout(t *testing.T, r *databaseRig) {
	writer := func(i int) int { return i % len(r.nodes) }
	idle := r.costOf(func(int) {})
	record := r.costOf(func(i int) { r.revoke(writer(i), fmt.Sprint("local ", i), rescind.AckLocal) }).minus(idle)
	logout := r.costOf(func(i int) { r.logOutWithin(writer(i), fmt.Sprint("calm ", i), askAfter) }).minus(idle)

	random := rand.New(rand.NewPCG(1, 2))
	for _, n := range r.nodes {
		setLoss(n, func() bool { return random.IntN(100) == 0 })
	}
	lossy := r.costOf(func(i int) { r.logOutWithin(writer(i), fmt.Sprint("lossy ", i), sqllog.FreshFor) }).minus(idle)
	for _, n := range r.nodes {
		setLoss(n, nil)
	}

	if idle.messages > 0 {
		t.Errorf("the idle fleet has sent %d messages", idle.messages)
	}
	t.Logf("among %d, a record takes %d messages and %d rows", len(r.nodes), record.messages/costOfWrites,
		record.rows/costOfWrites)
	for name, cost := range map[string]fleetCost{"a logout": logout, "a logout with 1 % of loss": lossy} {
		messages := float64(cost.messages) / float64(record.messages)
		rows := float64(cost.rows) / float64(record.rows)
		t.Logf("%s takes %.2f times the messages and %.2f times the rows", name, messages, rows)
		if cost == logout && max(messages, rows) > 2.1 {
			t.Errorf("%s takes %+v, and its record %+v", name, cost, record)
		}
	}
}

// oneRepeat is ample virtual time for a logout that asks a replica once more.
const oneRepeat = askAfter + roundTrips

// inLargeFleet runs a test of up to 12 s among three members that count the fleet as large.
func inLargeFleet(t *testing.T, test func(*databaseRig)) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 3)
		r.surge()
		test(r)
		r.awaitQuiet()
	})
}

func TestLargeFleetRepeatsLostMessages(t *testing.T) { inLargeFleet(t, testLostMessages) }

func testLostMessages(r *databaseRig) {
	for round := range 5 { // The rounds begin at different times between two reads of the database.
		time.Sleep(time.Second + 37*time.Millisecond)
		loseNext(r.nodes[1], 1)
		r.logOutWithin(0, fmt.Sprint("lost batch ", round), oneRepeat)

		loseNext(r.nodes[0], 1)
		r.logOutWithin(0, fmt.Sprint("lost reply ", round), oneRepeat)
	}
}

// A logout with several records waits only for its last one.
func TestLargeFleetAcknowledgesOnlyWithoutAGap(t *testing.T) {
	inLargeFleet(t, testLogoutAfterOtherWrites)
}

func testLogoutAfterOtherWrites(r *databaseRig) {
	for round := range 5 {
		time.Sleep(time.Second + 37*time.Millisecond)
		r.revoke(0, fmt.Sprint("first ", round), rescind.AckLocal)
		r.logOutWithin(0, fmt.Sprint("second ", round), askAfter)

		loseNext(r.nodes[1], 1)
		lost := fmt.Sprint("lost ", round)
		r.revoke(0, lost, rescind.AckLocal)
		r.logOutWithin(0, fmt.Sprint("after a gap ", round), oneRepeat)
		r.wantRefusedAtOnce(tokenOf(lost))

		loseNext(r.nodes[1], 1)
		lost = fmt.Sprint("lost before a repeat ", round)
		r.revoke(0, lost, rescind.AckLocal)
		r.logOutWithin(0, fmt.Sprint("second ", round), oneRepeat)
		r.wantRefusedAtOnce(tokenOf(lost))
	}
}

// Only a logout asks all replicas in its batch. A refresh asks as many as its level needs.
func TestLargeFleetAcknowledgesARefreshOnRequest(t *testing.T) {
	inLargeFleet(t, func(r *databaseRig) {
		for ack, want := range map[rescind.Ack]int{rescind.AckDefault: 0, 1: 1, rescind.AckAll: 2} {
			refresh := logoutOf(fmt.Sprint("refresh ", ack))
			refresh.Purpose = nodeapi.ForRefresh
			began := time.Now()
			receipt, err := r.nodes[0].Revoke(r.t.Context(), refresh, ack)
			if took := time.Since(began); err != nil || len(receipt.Acknowledged) < want || took > oneRepeat {
				r.t.Errorf("ack=%v took %v, and returned %+v, %v", ack, took, receipt, err)
			}
		}

		time.Sleep(time.Second)
		before := r.costSoFar()
		refresh := logoutOf("plain refresh")
		refresh.Purpose = nodeapi.ForRefresh
		_, err := r.nodes[0].Revoke(r.t.Context(), refresh, rescind.AckDefault)
		time.Sleep(time.Second)
		if sent := r.costSoFar().minus(before).messages; err != nil || sent != len(r.nodes)-1 {
			r.t.Errorf("a refresh took %d messages, and returned %v", sent, err)
		}
	})
}

// The replica has no lease, so only the level makes the logout wait for it.
func TestAckAllInALargeFleetCountsAReplicaThatHasLostTheDatabase(t *testing.T) {
	inLargeFleet(t, func(r *databaseRig) {
		r.links[2].SetFaults(sqlmodel.Faults{IsDown: true})
		defer r.links[2].SetFaults(sqlmodel.Faults{})
		origin := r.nodes[2].store.Identity.Origin
		r.database.Change(func(t *sqlmodel.Tables) { delete(t.Peers, int64(origin)) })
		if receipt := r.revoke(0, "reached", rescind.AckAll); len(receipt.Acknowledged) != 2 {
			r.t.Errorf("ack=all is confirmed by %v", receipt.Acknowledged)
		}

		cutOff(r.nodes[2], true)
		_, err := r.nodes[0].Revoke(r.t.Context(), logoutOf("cut off"), rescind.AckAll)
		if !errors.Is(err, rescind.ErrUnconfirmed) {
			r.t.Errorf("without the replica, ack=all returns %v", err)
		}
	})
}

func TestReceiptNamesTheReplicaThatSlowsALogout(t *testing.T) {
	for name, silence := range map[string]func(*databaseRig) *Node{
		"without a transport": func(r *databaseRig) *Node { return r.add(withoutGossip) },
		"cut off in a large fleet": func(r *databaseRig) *Node {
			r.surge()
			cutOff(r.nodes[2], true)
			return r.nodes[2]
		},
	} {
		runInVirtualTime(t, name, func(t *testing.T) {
			r := newDatabaseRig(t, 3)
			want := []string{silence(r).Status().Origin}
			if receipt := r.revoke(0, "slow", rescind.AckDefault); !slices.Equal(receipt.Missing, want) {
				t.Errorf("the receipt lists %v as missing, want %v", receipt.Missing, want)
			}
		})
	}
}

func TestLargeFleetMeasuresThePropagationOfLogouts(t *testing.T) {
	inLargeFleet(t, func(r *databaseRig) {
		receipt := r.revoke(0, "measured", rescind.AckDefault)
		if samples := r.nodes[0].Status().Window.Count(); samples != 2 || len(receipt.Acknowledged) != 2 {
			r.t.Errorf("the writer has %d samples, and the receipt %+v", samples, receipt)
		}
	})
}

func testConcurrentLogouts(r *databaseRig) {
	var logouts sync.WaitGroup
	for i := range 40 {
		logouts.Go(func() { r.logOutWithin(i%4, fmt.Sprint("concurrent ", i), oneRepeat+roundTrips) })
	}
	logouts.Wait()
}

func testSilentReplica(t *testing.T, r *databaseRig) {
	time.Sleep(time.Second) // The replicas answer the earlier requests after their next read.
	cutOff(r.nodes[1], true)
	before := r.costSoFar()
	wantWait(t, "a logout beside an unreachable replica", sqllog.FreshFor, func() {
		r.revoke(0, "cut off", rescind.AckDefault)
	})
	r.wantRefusedAtOnce(tokenOf("cut off"))
	if extra := r.costSoFar().minus(before).messages - 2*(len(r.nodes)-1); extra > 6 {
		t.Errorf("the unreachable replica has caused %d further messages", extra)
	}

	r.stop(1)
	r.logOutWithin(0, "after a stop", askAfter)
}

// Each writer first greets the others, so its first logout needs a repeat.
func TestLargeFleetAcknowledgesOverNATS(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		server := startNATS(t, freeAddr(t))
		withNATSAlone := func(c *Config) {
			c.Gossip = nil
			c.NATS = &NATS{URL: server.ClientURL()}
		}
		r := newDatabaseRig(t, 0)
		r.add(withNATSAlone)
		r.enlarge()
		r.add(withNATSAlone)
		r.add(withNATSAlone)
		time.Sleep(time.Second)
		r.surge()

		r.logOutWithin(2, "first", oneRepeat)
		r.logOutWithin(2, "second", askAfter)
	})
}

func TestParentInALargeFleetAcknowledgesForItsFollower(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r, holder := newParentRig(t, follow.Version)
		r.surge()

		before := holder.received()
		r.logOutWithin(0, "answered", roundTrips)
		if holder.received() == before {
			t.Error("the logout has returned before the follower had it")
		}

		holder.freeze(true)
		r.revoke(0, "frozen", rescind.AckDefault)
		if holder.hasLease() {
			t.Error("the logout has returned while the frozen follower's lease goes on")
		}
	})
}

// A replica that starts after a surge counts the fleet as small, so the others send heartbeats again.
func TestLogoutsAreQuickWhileTheReplicasDisagreeOnTheSize(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 3)
		r.surge()
		r.add(func(*Config) {})
		for i := range 10 {
			r.logOutWithin(i%len(r.nodes), fmt.Sprint("during the start ", i), sqllog.FreshFor+roundTrips)
		}

		time.Sleep(2 * time.Second)
		for i := range r.nodes {
			r.logOutWithin(i, fmt.Sprint("after the start ", i), askAfter)
		}
		if !databaseOf(r.nodes[0]).IsLarge() {
			t.Error("the test has outlasted the surge")
		}
	})
}

func TestLargeFleetWithoutTransportsReadsNoRegistrationsForALogout(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 0)
		r.add(withoutGossip)
		r.enlarge()

		before := r.database.RowsRead()
		wantWait(t, "the logout", sqllog.FreshFor, func() { r.revoke(0, "alone", rescind.AckDefault) })
		if rows := r.database.RowsRead() - before; rows >= fleet.LargeFrom {
			t.Errorf("the logout has read %d rows", rows)
		}
	})
}
