package gossip

import (
	"fmt"
	"testing"
	"time"
)

// returnToDisks moves the list of the last replica to a new member, and then restarts the old member beside it. Once
// the new member has left, the old one must confirm logouts and be fresh by itself.
func (m *mixedCluster) returnToDisks(replica, old mixedNode) {
	m.t.Helper()
	successor := m.start(false)
	m.awaitList(successor)
	m.stop(replica, true)
	old = m.restart(old)
	m.awaitList(old)
	m.run(HeartbeatEvery)
	m.stop(successor, true)
	if m.run(HeartbeatEvery); !old.Status().Counted {
		m.t.Fatalf("the last member confirms no logout, and lists %+v", old.Members(m.now))
	}
	m.awaitFresh(old)
}

// replace starts a replica in memory, and stops old once that replica has the list.
func (m *mixedCluster) replace(old mixedNode) mixedNode {
	m.t.Helper()
	next := m.start(true)
	m.awaitList(next)
	m.logOut(next)
	m.run(50 * time.Millisecond)
	m.stop(old, true)
	return next
}

// takeOver returns a member with a disk that has taken over the list of a replica, which has stopped.
func (m *mixedCluster) takeOver() mixedNode {
	m.t.Helper()
	replica := m.start(true)
	m.awaitList(replica)
	member := m.start(false)
	m.awaitList(member)
	m.stop(replica, true)
	return member
}

// atEachMoment runs test for each step of the interval at which a node stores the status of its peers.
func atEachMoment(t *testing.T, test func(m *mixedCluster, wait time.Duration)) {
	for wait := time.Duration(0); wait < metadataDelay; wait += 100 * time.Millisecond {
		t.Run(fmt.Sprint(wait), func(t *testing.T) { test(&mixedCluster{t: t}, wait) })
	}
}

func TestDiskDoesNotRememberAReplicaAsAMember(t *testing.T) {
	atEachMoment(t, func(m *mixedCluster, wait time.Duration) {
		member := m.takeOver()
		m.run(2*time.Second + wait)
		replica := m.replace(member)
		m.stop(replica, false) // Nobody will report that it has left.
		member = m.restart(member)
		if members := member.Members(m.now); !member.Status().Counted {
			m.t.Errorf("the restarted member waits for %+v", members)
		}
	})
}

func TestDiskRemembersADepartureAtOnce(t *testing.T) {
	atEachMoment(t, func(m *mixedCluster, wait time.Duration) {
		first, second := m.takeOver(), m.start(false)
		m.awaitList(second)
		m.run(2*time.Second + wait)
		m.stop(first, true)
		m.run(50 * time.Millisecond)
		m.stop(second, true)
		second = m.restart(second)
		if members := second.Members(m.now); !second.Status().Counted {
			m.t.Errorf("the restarted member waits for %+v", members)
		}
	})
}

func TestLastMemberConfirmsLogoutsAfterARollbackAndAReturn(t *testing.T) {
	atEachMoment(t, func(m *mixedCluster, wait time.Duration) {
		member := m.takeOver()
		m.run(2*time.Second + wait)
		m.returnToDisks(m.replace(m.replace(member)), member)
	})
}

func TestLastMemberConfirmsLogoutsAfterMissingADeparture(t *testing.T) {
	m := &mixedCluster{t: t}
	first, second := m.takeOver(), m.start(false)
	m.awaitList(second)
	m.run(2 * time.Second)
	m.stop(first, true)
	m.returnToDisks(m.replace(m.replace(second)), first)
}

// A member that is only cut off may go on confirming logouts, so a holder that does not count it proves nothing.
func TestRestartedMemberWaitsForAMemberThatHasNotLeft(t *testing.T) {
	m := &mixedCluster{t: t}
	first, cutOff := m.takeOver(), m.start(false)
	m.awaitList(cutOff)
	m.logOut(cutOff)
	m.run(2 * time.Second)
	m.isolated = cutOff
	m.awaitList(m.start(false))
	m.stop(first, true)
	first = m.restart(first)
	m.awaitList(first)
	began := m.now
	m.run(time.Minute)
	if asOf, known := first.Staleness(m.now); known && asOf >= began {
		t.Error("the restarted member is fresh, although it cannot reach a member")
	}
}
