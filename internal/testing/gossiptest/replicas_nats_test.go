package gossiptest

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// natsSetup describes the servers of a fleet that has NATS alone. Leaf nodes without names look like single servers.
type natsSetup struct {
	servers             int
	isCluster, hasNames bool
}

var (
	oneServer     = natsSetup{servers: 1}
	cluster       = natsSetup{servers: 3, isCluster: true}
	namedCluster  = natsSetup{servers: 3, isCluster: true, hasNames: true}
	unnamedLeaves = natsSetup{servers: 3}
)

// newNATSScript starts a replica at each of the servers with the given indexes. The first replica is the oldest.
func newNATSScript(t *testing.T, setup natsSetup, at ...int) (s script, replicas []*replica) {
	t.Parallel()
	s = script{newDay(0, len(at)), t}
	s.gossip, s.nats = false, true
	s.setServers(setup.servers, setup.isCluster, setup.hasNames)
	for _, server := range at {
		s.startOn(server)
		s.must(s.until(10*time.Second, s.hasOneList))
	}
	s.must(s.recover())
	return s, slices.Clone(s.replicas)
}

func (s script) startOn(server int) *replica {
	r := s.start()
	r.natsServer = server
	return r
}

// wantAllToWork requires that all replicas serve and confirm logouts within the given time, and go on serving.
func (s script) wantAllToWork(within time.Duration) {
	s.t.Helper()
	s.must(s.until(within, all(s.replicas, func(r *replica) bool { return s.serves(r) && s.confirms(r) })))
	s.record.natsBackAt = 0
	s.pause(15 * time.Second)
}

// wantOnlyToServe lets a split last, and requires that exactly the given replicas serve in the end. The fault record
// fails the test if an ended token passes meanwhile.
func (s script) wantOnlyToServe(want ...*replica) {
	s.t.Helper()
	s.record.void(s.fleet)
	s.must(s.wait(30 * time.Second))
	for _, r := range s.replicas {
		if s.serves(r) != slices.Contains(want, r) {
			s.must(fmt.Errorf("%s serves: %v", r.name, s.serves(r)))
		}
	}
}

// isolate cuts the server and the replicas off from all others for a minute.
func (s script) isolate(server int, replicas ...*replica) {
	s.cutOffZone(s.servers[server], time.Minute, replicas...)
}

func TestASingleServerRestartsWhileHalfOfTheReplicasEnd(t *testing.T) {
	for name, tc := range map[string]struct {
		size, restarts int
		victims        []int
	}{
		"the older of two":   {size: 2, restarts: 1, victims: []int{0}},
		"the younger of two": {size: 2, restarts: 1, victims: []int{1}},
		"two of four":        {size: 4, restarts: 1, victims: []int{0, 2}},
		"two of three":       {size: 3, restarts: 1, victims: []int{0, 1}},
		"twelve restarts":    {size: 2, restarts: 12, victims: []int{0}},
	} {
		t.Run(name, func(t *testing.T) {
			s, r := newNATSScript(t, oneServer, make([]int, tc.size)...)
			for _, i := range tc.victims {
				s.crash(r[i])
			}
			s.restartNATS(20*time.Second, s.servers...)
			s.pause(20 * time.Second)
			s.start() // It has never seen the former server.
			for range tc.restarts - 1 {
				s.pause(2500 * time.Millisecond)
				s.restartNATS(0, s.servers...)
			}
			s.wantAllToWork(returnsWithin)
		})
	}
}

func TestTheOlderOfTwoCrashesOnACluster(t *testing.T) {
	for younger := range 2 {
		for successor := range 3 {
			t.Run(fmt.Sprintf("younger at %d, successor at %d", younger, successor), func(t *testing.T) {
				s, r := newNATSScript(t, cluster, 0, younger)
				s.crash(r[0])
				s.pause(500 * time.Millisecond)
				s.startOn(successor)
				s.wantAllToWork(returnsWithin)
			})
		}
	}
}

func TestATieFollowsTheOldestReplicaToItsNextServer(t *testing.T) {
	s, r := newNATSScript(t, cluster, 0, 1)
	s.restartNATS(forGood, s.servers[0])
	s.pause(time.Second)
	s.crash(r[0])
	s.wantAllToWork(returnsWithin)
}

func TestANamedServerDecidesATieAfterItsRestart(t *testing.T) {
	for victim := range 2 {
		t.Run(fmt.Sprint(victim), func(t *testing.T) {
			s, r := newNATSScript(t, namedCluster, 0, 0)
			s.crash(r[victim])
			s.restartNATS(20*time.Second, s.servers[0])
			s.must(s.wait(20 * time.Second))
			s.wantAllToWork(12 * time.Second) // It looks for the server only between two surveys.
		})
	}
}

// The log names this cure.
func TestTwoRolloutsFreeAMinorityOnNATS(t *testing.T) {
	s, r := newNATSScript(t, cluster, 0, 1)
	ended := s.logOut(r[0], s.wall(r[0]))
	s.pause(time.Second)
	s.crash(r[0])
	s.restartNATS(0, s.servers[0])
	s.start()
	s.wantOnlyToServe()

	for _, s.reject = range []bool{false, true} {
		for _, old := range s.replicas {
			added := s.start()
			s.must(s.until(15*time.Second, func() bool { return s.serves(added) }))
			s.stop(old)
			s.must(s.wait(handOver))
		}
	}
	s.wantAllToWork(time.Second)
	if !all(s.replicas, func(r *replica) bool { return r.holds(ended) })() {
		t.Error("the rollouts have lost a logout")
	}
}

// The replicas outside the zone lose their server, and move to another one. For the replica inside, they have vanished
// from a server that works.
func TestAZoneIsCutOffWithTheServerOfAllReplicas(t *testing.T) {
	t.Run("the younger of two", func(t *testing.T) {
		s, r := newNATSScript(t, cluster, 0, 0)
		s.isolate(0, r[1])
		s.wantOnlyToServe(r[1])
	})
	t.Run("the oldest of three", func(t *testing.T) {
		s, r := newNATSScript(t, cluster, 0, 0, 0)
		s.isolate(0, r[0])
		s.pause(12 * time.Second)
		s.wantOnlyToServe(r[1], r[2])
	})
}

func TestTwoReplicasMeetAtOneServerWhileTheRoutesAreCut(t *testing.T) {
	s, r := newNATSScript(t, cluster, 0, 1)
	s.cutRoutes(s.servers[0], time.Minute)
	s.pause(15 * time.Second)
	s.wantOnlyToServe(r...)
}

func TestASplitOfLeafNodesPassesNoEndedToken(t *testing.T) {
	t.Run("each has its own", func(t *testing.T) {
		s, r := newNATSScript(t, unnamedLeaves, 0, 1)
		s.isolate(0, r[0])
		s.wantOnlyToServe(r[0])
	})
	t.Run("one restarts meanwhile", func(t *testing.T) {
		s, r := newNATSScript(t, unnamedLeaves, 0, 1)
		s.isolate(1, r[1])
		s.restartServer(s.servers[1], time.Second)
		s.wantOnlyToServe(r[0])
	})
	t.Run("one has left the other's leaf before", func(t *testing.T) {
		s, r := newNATSScript(t, unnamedLeaves, 0, 0)
		r[1].natsServer = 1 // This looks like a restart, until the peer goes on using the former leaf.
		s.pause(3 * time.Second)
		s.isolate(1, r[1])
		s.wantOnlyToServe(r[0])
	})
	t.Run("one moves to the leaf of a third", func(t *testing.T) {
		s, r := newNATSScript(t, unnamedLeaves, 0, 0, 1)
		s.servers[2].upAt = forGood
		s.isolate(0, r[0])
		s.wantOnlyToServe(r[1], r[2])
	})
}
