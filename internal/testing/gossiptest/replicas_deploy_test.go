package gossiptest

import (
	"slices"
	"testing"
	"time"

	"rescind/gossip"
)

// A fleet of 25 that sends fast heartbeats makes each replica verify 96 signatures a second.
func TestADeployDoesNotSpeedUpTheFleet(t *testing.T) {
	t.Parallel()
	f := relaxedFleet(t, 25)
	old := slices.Clone(f.replicas)
	f.drops = func(_ *replica, m gossip.Message) bool {
		b, isHeartbeat := m.Body.(*gossip.Heartbeat)
		if isHeartbeat && m.From == old[0].origin && b.Slowdown == 0 {
			t.Fatal("a replica that the deploy leaves alone has sped up")
		}
		return false
	}

	f.heartbeats = 0
	began := f.now
	f.kill(old[1])
	for _, r := range old[2:8] {
		f.start()
		f.mustReach(t, "a start", 6*time.Second, f.hasOneList)
		f.stopGracefully(r)
		f.watch(t, time.Second, func() {})
	}

	rate := float64(f.heartbeats) / 25 / (f.now - began).Seconds()
	if rate > 35 {
		t.Errorf("each replica has received %.0f heartbeats a second", rate)
	}
}

// Memberlist takes a moment to give all members a route to a new one. Until then, their logouts cannot reach it.
func TestANewReplicaWaitsForItsPeersRoutes(t *testing.T) {
	t.Parallel()
	f := relaxedFleet(t, 25)
	routeless := f.replicas[0]
	joining := f.start()
	f.drops = func(to *replica, m gossip.Message) bool { return to == joining && m.From == routeless.origin }

	f.watch(t, 3*time.Second, func() {
		if isReady(joining) {
			t.Fatal("the replica is ready, although a running peer cannot reach it")
		}
	})
	f.drops = nil
	f.mustReach(t, "the start", 2*gossip.HeartbeatEvery, f.hasOneList)
}

func TestHeartbeatsAreNotRelayedWhileRoutesAppear(t *testing.T) {
	t.Parallel()
	f := relaxedFleet(t, 25)
	routeless := slices.Clone(f.replicas[:12])
	joining := f.start()

	heartbeats := 0
	f.drops = func(to *replica, m gossip.Message) bool {
		isFromRouteless := slices.ContainsFunc(routeless, func(r *replica) bool { return r.origin == m.From })
		if _, isHeartbeat := m.Body.(*gossip.Heartbeat); isHeartbeat && to == joining && isFromRouteless {
			heartbeats++
		}
		return to == joining && isFromRouteless
	}
	f.watch(t, time.Second, func() {})

	if each := heartbeats / len(routeless); each > 6 {
		t.Errorf("the new replica was sent %d heartbeats of each peer in a second", each)
	}
}

func TestANewReplicaGetsATightBoundFromTheStart(t *testing.T) {
	t.Parallel()
	f := relaxedFleet(t, 12)
	joining := f.start()
	joining.core.SetHurry(true)
	f.mustReach(t, "the start", 3*time.Second, f.hasOneList)

	f.watch(t, 8*time.Second, func() {
		if staleness := f.staleness(joining); staleness > 600*time.Millisecond {
			t.Fatalf("the staleness is %v", staleness)
		}
	})
}

func TestDelayedReportsDoNotKeepAKilledReplicaAlive(t *testing.T) {
	t.Parallel()
	f := relaxedFleet(t, 20)
	f.delay = 150 * time.Millisecond
	f.watch(t, 2*time.Second, func() {})

	killed := f.replicas[0]
	f.kill(killed)
	countsAsAlive := func(m gossip.Member) bool { return m.Origin == killed.origin && m.Alive }
	f.mustReach(t, "noticing the kill", 3500*time.Millisecond, func() bool {
		return !slices.ContainsFunc(f.replicas[0].core.Members(f.now), countsAsAlive)
	})
}

// Above 41 replicas, only every second heartbeat reports on a given peer. The heartbeats in between still advance the
// staleness bound.
func TestStalenessCoversTheLastLogoutOfAKilledReplica(t *testing.T) {
	t.Parallel()
	f := relaxedFleet(t, 12)
	killed := f.replicas[0]
	witness := f.replicas[1]
	isAboutKilled := func(v gossip.VectorEntry) bool { return v.Origin == killed.origin }
	f.drops = func(to *replica, m gossip.Message) bool {
		if b, isHeartbeat := m.Body.(*gossip.Heartbeat); isHeartbeat && m.From == witness.origin {
			b.Vector = slices.DeleteFunc(b.Vector, isAboutKilled)
			b.After = killed.origin
			b.UpTo = killed.origin - 1
		}
		return m.From == killed.origin && to != witness
	}

	last := f.logOut(killed, f.wall(killed))
	loggedOutAt := f.now
	f.kill(killed)

	r := f.replicas[1]
	f.watch(t, 4*time.Second, func() {
		if age := f.now - loggedOutAt; !r.holds(last) && age > f.staleness(r) {
			t.Fatalf("a replica lacks a logout from %v ago, and states a staleness of %v", age, f.staleness(r))
		}
	})
	f.drops = nil
	f.mustReach(t, "dropping the killed replica", 3*time.Second, func() bool {
		return r.holds(last) && len(r.core.Members(f.now)) == 10
	})
}
