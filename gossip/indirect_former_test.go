package gossip

import (
	"fmt"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
)

// withFormerMembers runs test on a cluster of two, for each kind of node and each way in which others may have stopped.
// The quick sample has one way for each kind.
func withFormerMembers(t *testing.T, test func(m *mixedCluster, inMemory, saidGoodbye bool)) {
	for _, inMemory := range []bool{true, false} {
		for _, saidGoodbye := range fixtures.Sample([]bool{!inMemory}, []bool{true, false}) {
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
	t.Parallel()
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

// The crashed members leave one free place in the table, which the older members must not take one after the other.
func TestOneSnapshotCoversAllMembersThatLeftLongAgo(t *testing.T) {
	t.Parallel()
	m := &mixedCluster{t: t}
	m.awaitList(m.start(true))
	m.awaitList(m.start(true))
	for i := range 2*maxForgotten - 1 {
		m.comeAndGo(true, true, i < maxForgotten)
		m.run(10 * time.Second)
	}
	m.run(time.Minute)
	m.awaitList(m.start(true))
	m.scans = 0
	if m.run(5 * time.Minute); m.scans > 0 {
		t.Errorf("%d further snapshots", m.scans)
	}
}

func TestRejoiningReplicaWaitsForLogoutsOfMembersThatItNeverMet(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		unmet    int
		isFrozen bool
	}{"cut off": {1, false}, "cut off during a rollout": {2 * maxForgotten, false}, "frozen": {1, true}} {
		t.Run(name, func(t *testing.T) {
			withFormerMembers(t, func(m *mixedCluster, inMemory, saidGoodbye bool) {
				first, replica := m.nodes[0], m.start(true)
				m.awaitList(replica)
				for range maxForgotten {
					m.comeAndGo(inMemory, true, false)
					m.run(10 * time.Second)
				}
				m.isolated, m.isFrozen = replica, c.isFrozen
				m.run(time.Minute)
				for range c.unmet {
					m.comeAndGo(inMemory, true, saidGoodbye)
					m.run(10 * time.Second)
				}
				m.run(time.Minute)

				m.isolated = mixedNode{}
				m.awaitFresh(replica)
				if got, want := replica.set.Len(), first.set.Len(); got != want {
					m.t.Errorf("the replica is fresh with %d of %d records", got, want)
				}
				if m.run(10 * time.Second); !replica.dynamic().holdsVectorOf(replica.peers.get(first.cfg.Origin)) {
					m.t.Error("the replica waits for a member that it does not track, so it could not merge two lists")
				}
			})
		})
	}
}

func TestFullTableTakesOnlyAMemberThatStoppedLater(t *testing.T) {
	now := time.Second
	c := New(Config{Origin: 9, Epoch: 20, ForgetAfter: time.Hour}, now, 0)
	var views []VectorEntry
	for o := range Origin(maxForgotten) {
		views = append(views, VectorEntry{Origin: 100 + o, At: pos(5, 1), Age: 3 * time.Hour})
	}
	const later, together, earlier = 200, 201, 202
	views = append(views,
		VectorEntry{Origin: earlier, At: pos(5, 1), Age: 4 * time.Hour},
		VectorEntry{Origin: together, At: pos(5, 1), Age: 3*time.Hour - HeartbeatEvery},
		VectorEntry{Origin: later, At: pos(5, 1), Age: 2 * time.Hour})
	c.Step(now, Message{From: 3, Epoch: 5, Body: &Heartbeat{N: 1, Vector: views}})
	for _, o := range []Origin{later, together, earlier} {
		if isTracked := c.peers.get(o) != nil; isTracked != (o == later) {
			t.Errorf("member %d is tracked: %v", o, isTracked)
		}
	}
}
