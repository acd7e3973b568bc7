package gossip

import (
	"fmt"
	"testing"
	"time"
)

// withFormerMembers runs test on a cluster of two, for each kind of node and each way in which others may have stopped.
func withFormerMembers(t *testing.T, test func(m *mixedCluster, inMemory, saidGoodbye bool)) {
	for _, inMemory := range []bool{true, false} {
		for _, saidGoodbye := range []bool{true, false} {
			t.Run(fmt.Sprintf("in memory %v, said goodbye %v", inMemory, saidGoodbye), func(t *testing.T) {
				t.Parallel()
				m := &mixedCluster{t: t}
				first := m.start(inMemory)
				if !inMemory {
					first.MarkFirstNode()
				}
				m.awaitList(first)
				m.logOut(first)
				m.awaitList(m.start(inMemory))
				test(m, inMemory, saidGoodbye)
			})
		}
	}
}

func TestFormerMembersCauseNoRepeatedSnapshots(t *testing.T) {
	for _, former := range []int{1, 2 * maxForgotten} {
		for _, wrote := range []bool{true, false} {
			withFormerMembers(t, func(m *mixedCluster, inMemory, saidGoodbye bool) {
				for range former {
					m.comeAndGo(inMemory, wrote, saidGoodbye)
					m.run(20 * time.Second)
				}
				m.awaitList(m.start(inMemory))
				m.awaitList(m.start(true))
				m.run(time.Minute)
				m.scans = 0
				if m.run(time.Minute); m.scans > 0 {
					m.t.Errorf("%d former members, wrote %v: %d snapshots in an idle minute", former, wrote, m.scans)
				}
			})
		}
	}
}

func TestRejoiningReplicaWaitsForLogoutsOfMembersThatItNeverMet(t *testing.T) {
	for _, unmet := range []int{1, 2 * maxForgotten} {
		withFormerMembers(t, func(m *mixedCluster, inMemory, saidGoodbye bool) {
			replica := m.start(true)
			m.awaitList(replica)
			for range maxForgotten {
				m.comeAndGo(inMemory, true, false)
				m.run(40 * time.Second)
			}
			m.isolated = replica
			for range unmet {
				m.run(40 * time.Second)
				m.comeAndGo(inMemory, true, saidGoodbye)
			}
			m.run(time.Minute)
			if !replica.Decisions().Minority {
				m.t.Fatal("the isolated replica is not in a minority")
			}

			m.isolated = mixedNode{}
			for healedAt := m.now; ; m.run(50 * time.Millisecond) {
				if asOf, known := replica.Staleness(m.now); known && asOf >= healedAt {
					break
				}
				if m.now > healedAt+10*time.Second {
					m.t.Fatal("the replica stays stale")
				}
			}
			first := m.nodes[0]
			if got, want := replica.set.Len(), first.set.Len(); got != want {
				m.t.Errorf("the replica is fresh with %d of %d records", got, want)
			}
			if m.run(10 * time.Second); !replica.dynamic().holdsVectorOf(replica.peers.get(first.cfg.Origin)) {
				m.t.Error("the replica waits for a member that it does not track, so it could not merge two lists")
			}
		})
	}
}
