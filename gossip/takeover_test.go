package gossip

import (
	"fmt"
	"testing"
	"time"
)

// A member with a store remembers stopped members for an hour, and a replica in memory only for 30 s.
func TestReplicaJoinsAStoreWithManyFormerMembers(t *testing.T) {
	for _, saidGoodbye := range []bool{true, false} {
		for _, wrote := range []bool{true, false} {
			t.Run(fmt.Sprintf("said goodbye %v, wrote %v", saidGoodbye, wrote), func(t *testing.T) {
				m := &mixedCluster{t: t}
				first := m.start(false)
				first.MarkFirstNode()
				m.logOut(first)
				for range 3 * maxForgotten {
					m.comeAndGo(false, wrote, saidGoodbye)
				}
				m.run(time.Minute)

				replica := m.start(true)
				m.awaitList(replica)
				m.run(time.Minute)
				m.stop(first, true)
				next := m.start(true)
				m.awaitList(next)
				if got, want := next.set.Len(), first.set.Len(); got != want {
					t.Errorf("the second replica holds %d of %d records", got, want)
				}
				if ignored := replica.Refused().Newcomers; ignored > 0 {
					t.Errorf("the first replica has ignored %d reports of unknown nodes", ignored)
				}
			})
		}
	}
}

func TestStoreJoinsAfterMoreDeparturesThanOneMemberMayIntroduce(t *testing.T) {
	m := &mixedCluster{t: t}
	replica := m.start(true)
	m.awaitList(replica)
	first := m.start(false)
	m.awaitList(first)
	m.stop(replica, true)

	for range maxIntroduced + 10 {
		next := m.start(false)
		m.awaitList(next)
		if got, want := next.set.Len(), first.set.Len(); got != want {
			t.Fatalf("node %d holds %d of %d records", m.started, got, want)
		}
		m.logOut(next)
		m.run(HeartbeatEvery)
		m.stop(next, true)
	}
}
