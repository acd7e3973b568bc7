package gossip

import (
	"fmt"
	"testing"
	"time"

	"rescind"
)

// A member with a store remembers stopped members for an hour, and a replica in memory only for 30 s.
func TestReplicaJoinsAStoreWithManyFormerMembers(t *testing.T) {
	t.Parallel()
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
				if ignored := replica.Stats().Refused.Newcomers; ignored > 0 {
					t.Errorf("the first replica has ignored %d reports of unknown nodes", ignored)
				}
			})
		}
	}
}

func TestStoreJoinsAfterMoreDeparturesThanOneMemberMayIntroduce(t *testing.T) {
	t.Parallel()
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

// A snapshot lacks the logouts that were confirmed after its source had read it.
func TestStoreWaitsForTheLatestRecordsOfAHolder(t *testing.T) {
	m := &mixedCluster{t: t}
	holder := m.start(true)
	m.awaitList(holder)
	m.logOut(holder)
	m.run(time.Minute) // The list's start time is now final.

	store := m.start(false)
	var snapshot []Message
	m.loses = func(to mixedNode, message Message) bool {
		if to != store {
			return message.From != store.cfg.Origin
		}
		if _, isPage := message.Body.(*StateReply); isPage {
			snapshot = append(snapshot, message)
		}
		return carriesRecords(message)
	}
	for end := m.now + time.Second; len(snapshot) == 0; m.run(50 * time.Millisecond) {
		if m.now > end {
			t.Fatal("the store asks for no snapshot")
		}
	}
	m.logOut(holder)
	m.run(HeartbeatEvery)
	store.Step(m.now, snapshot[0])
	if m.run(2 * maxPeerWait); store.set.Len() == 0 {
		t.Fatal("the store has not taken the snapshot")
	}
	if store.Synced() {
		t.Fatal("the store has caught up without the holder's latest logout")
	}

	earlierRelease := m.start(false) // It ignores replicas in memory, and so catches up without their list.
	earlierRelease.cfg.Store, earlierRelease.membership = nil, earlierRelease.dynamic()
	earlierRelease.MarkFirstNode()
	if m.run(2 * maxPeerWait); store.Synced() {
		t.Fatal("the store has caught up with a member that does not hold the list")
	}

	m.loses = nil
	m.awaitList(store)
}

func TestStoreWaitsForALogoutThatOnlyOneOfTwoHoldersHas(t *testing.T) {
	m := &mixedCluster{t: t}
	m.awaitList(m.start(true))
	second := m.start(true)
	m.awaitList(second)
	m.loses = func(_ mixedNode, message Message) bool {
		_, isRound := message.Body.(*Compare)
		return message.From == second.cfg.Origin && (isRound || carriesRecords(message))
	}
	m.logOut(second)

	store := m.start(false)
	if m.run(maxPeerWait - time.Second); store.Synced() {
		t.Fatal("the store has caught up without the second holder's logout")
	}
	m.loses = nil
	m.awaitList(store)
}

// A holder's transport may learn of the new node only after a third node has relayed their heartbeats.
func TestStoreSoonRepeatsAVerificationWhoseReplyIsLost(t *testing.T) {
	m := &mixedCluster{t: t}
	m.startSettledList()
	store := m.start(false)
	hasLost := false
	m.loses = func(to mixedNode, message Message) bool {
		step, isRound := message.Body.(*Compare)
		isFirstReply := isRound && step.Hop == 1 && to == store && !hasLost
		hasLost = hasLost || isFirstReply
		return isFirstReply
	}

	if m.run(2 * time.Second); !hasLost || !store.Synced() {
		t.Errorf("after 2 s, a reply is lost: %t; the store has caught up: %t; want both", hasLost, store.Synced())
	}
}

func TestStoreVerifiesItsSnapshotWithASlowHolder(t *testing.T) {
	m := &mixedCluster{t: t}
	m.startSettledList()
	store := m.start(false)
	due := map[time.Duration][]Message{}
	m.loses = func(to mixedNode, message Message) bool {
		_, isRound := message.Body.(*Compare)
		if isRound && to == store {
			at := m.now + 2*firstReplyWithin
			due[at] = append(due[at], message)
		}
		return isRound && to == store
	}

	for end := m.now + maxPeerWait; !store.Synced(); m.run(50 * time.Millisecond) {
		for _, message := range due[m.now] {
			store.Step(m.now, message)
		}
		if m.now > end {
			t.Fatal("the store gives up on every round before its reply arrives")
		}
	}
}

// Unreachable replicas that are the majority may still be confirming logouts, so the store must keep counting them.
func TestStoreForgetsUnreachableReplicasUnlessTheyAreTheMajority(t *testing.T) {
	for replicas, wantMembers := range map[int]int{1: 0, 2: 2} {
		m := &mixedCluster{t: t}
		for range replicas {
			m.awaitList(m.start(true))
		}
		store := m.start(false)
		m.awaitList(store)
		m.run(2 * time.Second)

		m.isolated = store
		m.run(forgetReplicaAfter - time.Second)
		if got := len(store.Members(m.now)); got != replicas {
			t.Errorf("before the time is up, the store lists %d of %d replicas", got, replicas)
		}
		m.run(5 * time.Second)
		if got := len(store.Members(m.now)); got != wantMembers {
			t.Errorf("the store lists %d of %d unreachable replicas, want %d", got, replicas, wantMembers)
		}
	}
}

func carriesRecords(m Message) bool {
	switch m.Body.(type) {
	case *Batch, *RangeReply, *StateReply, *Supply:
		return true
	}
	return false
}

// Two members that return after a rollback can reach each other, for example through NATS, while their seed fails.
func TestUsedStoresDoNotCatchUpWithEachOtherWhileASeedFails(t *testing.T) {
	m := &mixedCluster{t: t}
	first, second := m.takeOver(), m.start(false)
	m.awaitList(second)
	m.stop(first, true)
	replica := m.replace(second)
	m.logOut(replica)

	m.isolated, m.seedFails = replica, true
	first, second = m.restart(first), m.restart(second)
	if m.run(time.Minute); first.Synced() || second.Synced() {
		t.Fatal("a member has caught up without the replica's list")
	}
	m.isolated = mixedNode{}
	m.awaitList(first)
	if got, want := first.set.Len(), replica.set.Len(); got != want {
		t.Errorf("the member holds %d of %d records", got, want)
	}
}

func TestUsedStoreWaitsIfTheReplicasVanishBeforeItHasTheirList(t *testing.T) {
	m := &mixedCluster{t: t}
	member := m.takeOver()
	replica := m.replace(member)
	m.logOut(replica)
	m.loses = func(_ mixedNode, message Message) bool { return carriesRecords(message) }
	member = m.restart(member)
	m.run(time.Second)
	m.stop(replica, false)
	if m.run(time.Minute); member.InMemory().StoreWait(m.now) != WaitsForLostList {
		t.Errorf("the member's reason to wait is %d", member.InMemory().StoreWait(m.now))
	}
}

// A replica counts a member for some time after that member has died. A store that returns meanwhile must forget the
// member when the replica does.
func TestReturningStoreForgetsAMemberWhenTheReplicasDo(t *testing.T) {
	m := &mixedCluster{t: t}
	m.awaitList(m.start(true))
	returning, dying := m.start(false), m.start(false)
	m.awaitList(returning)
	m.awaitList(dying)
	m.logOut(dying)
	m.run(5 * time.Second)
	m.stop(returning, true)
	m.run(time.Second)
	m.stop(dying, false)

	// No replica relays the last heartbeat of the dead member.
	m.loses = func(_ mixedNode, msg Message) bool { return msg.From == dying.cfg.Origin }
	returning = m.restart(returning)
	m.awaitList(returning)
	m.run(2 * time.Minute)
	m.awaitFresh(returning)
}

func TestEmptyDiskTakesNoStartTimeThatAUsedDiskRefuses(t *testing.T) {
	m := &mixedCluster{t: t}
	used := m.startCold()
	m.stop(used, true)
	replica, _ := m.startSettledList()
	logout, _, _ := replica.set.Scan(rescind.Digest{}, 1)

	used.disk.Previous = Position{Epoch: used.disk.Epoch}
	used.disk.Store.StartRecords = func(rescind.Millis) []rescind.Record { return nil }
	used = m.restart(used)
	empty := m.start(false)
	m.run(time.Minute)
	if used.Synced() || empty.Synced() {
		t.Fatalf("beside the refused list, the used disk has caught up: %v; the empty one: %v",
			used.Synced(), empty.Synced())
	}

	m.stop(replica, true)
	m.awaitList(used)
	m.awaitList(empty)
	m.wantStart(0, used, empty)
	if !used.holds(logout) || !empty.holds(logout) {
		t.Error("a member lacks the replica's logout")
	}
}
