package gossip

import (
	"slices"
	"testing"
	"time"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// startSettledList starts a replica, and runs until its list's start time is final. The list has one logout, which the
// version vector omits because its origin has left long ago.
func (m *mixedCluster) startSettledList() (replica mixedNode, start rescind.Millis) {
	replica = m.start(true)
	m.awaitList(replica)
	m.comeAndGo(true, true, true)
	m.run(3 * time.Minute)
	return replica, replica.InMemory().ListStart()
}

// startCold starts a store that does not look for other nodes.
func (m *mixedCluster) startCold() mixedNode {
	store := m.start(false)
	store.MarkFirstNode()
	m.run(time.Second)
	return store
}

// cutOff makes the network lose the messages between n and the nodes that isApart selects.
func (m *mixedCluster) cutOff(n mixedNode, isApart func(mixedNode) bool) {
	m.loses = func(to mixedNode, message Message) bool {
		isSender := func(from mixedNode) bool { return from.cfg.Origin == message.From && isApart(from) }
		return message.From == n.cfg.Origin && isApart(to) || to == n && slices.ContainsFunc(m.nodes, isSender)
	}
}

func (n mixedNode) holds(records []rescind.Record) bool {
	_, ok := n.set.Lookup(records[0].Digest)
	return ok
}

func anyNode(mixedNode) bool { return true }

func isStore(n mixedNode) bool { return n.cfg.Store != nil }

// wantStart fails the test unless each of the nodes enforces the start time want.
func (m *mixedCluster) wantStart(want rescind.Millis, nodes ...mixedNode) {
	m.t.Helper()
	for _, n := range nodes {
		got := n.InMemory().ListStart()
		if isStore(n) {
			got = n.cfg.Store.StoredStart()
		}
		if got != want {
			m.t.Errorf("%s has the start time %d, want %d", n.cfg.Name, got, want)
		}
	}
}

// A store may answer a replica's heartbeat in the moment after it has become ready, before its next Tick.
func TestStoreThatHasJustMissedAListOffersItNoEarlierStartTime(t *testing.T) {
	m := &mixedCluster{t: t}
	replica, want := m.startSettledList()

	m.isolated = replica
	store := m.start(false)
	m.run(time.Second)
	store.MarkFirstNode()
	m.isolated = mixedNode{}
	replica.heartbeats.send(m.now, 0)
	m.work(replica)
	m.work(store)
	if offered := replica.peers.get(store.cfg.Origin).listStart(); offered != 0 {
		t.Errorf("the store has offered the start time %d", offered)
	}
	m.run(10 * time.Second)
	m.wantStart(want, replica, store)
}

func TestJoiningReplicaPrefersTheListThatAStoreHasMissed(t *testing.T) {
	m := &mixedCluster{t: t}
	replica, want := m.startSettledList()
	m.cutOff(replica, isStore)
	store := m.startCold()

	joining := m.start(true)
	for end := m.now + 5*time.Second; joining.InMemory().ListStart() == 0 && m.now < end; {
		m.run(50 * time.Millisecond)
	}
	m.wantStart(want, joining)
	if joining.set.Len() == 0 {
		t.Error("the joining replica lacks the list's logout")
	}
	m.run(time.Minute)
	m.wantStart(want, replica, joining, store)
}

// Nodes that copy from a cold store cannot know yet that another list is running.
func TestListThatAStoreHasMissedWinsOverCopiesOfTheStore(t *testing.T) {
	for name, copyStore := range map[string]func(m *mixedCluster, store mixedNode){
		"a replica joins the store":       func(m *mixedCluster, _ mixedNode) { m.awaitList(m.start(true)) },
		"a replica replaces the store":    func(m *mixedCluster, store mixedNode) { m.replace(store) },
		"a second store joins the store":  func(m *mixedCluster, _ mixedNode) { m.awaitList(m.start(false)) },
		"a replica replaces that replica": func(m *mixedCluster, store mixedNode) { m.replace(m.replace(store)) },
		"a store replaces that replica": func(m *mixedCluster, store mixedNode) {
			replica := m.replace(store)
			m.awaitList(m.start(false))
			m.stop(replica, true)
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := &mixedCluster{t: t}
			replica, want := m.startSettledList()
			logout, _, _ := replica.set.Scan(rescind.Digest{}, 1)
			m.cutOff(replica, anyNode)
			copyStore(m, m.startCold())
			m.run(20 * time.Second)

			m.loses = nil
			for end := m.now + 20*time.Second; m.now < end && !t.Failed(); m.run(50 * time.Millisecond) {
				m.wantStart(want, replica)
				for _, n := range m.nodes {
					if n.InMemory().ListStart() == want && !n.holds(logout) {
						t.Errorf("%s offers the list without its logout", n.cfg.Name)
					}
				}
			}
			m.wantStart(want, m.nodes...)
		})
	}
}

func TestStoreTakesAMissedListAlthoughAnotherStoreNeverMeetsIt(t *testing.T) {
	m := &mixedCluster{t: t}
	replica, want := m.startSettledList()
	m.cutOff(replica, anyNode)
	store := m.startCold()
	apart := m.start(false)
	m.awaitList(apart)
	m.run(10 * time.Second)

	m.cutOff(replica, func(n mixedNode) bool { return n == apart })
	m.run(12 * time.Second)
	m.wantStart(want, replica, store)
	if logout, _, _ := replica.set.Scan(rescind.Digest{}, 1); !store.holds(logout) {
		t.Error("the store lacks the list's logout")
	}
}

// A store that has a peer has just had an anti-entropy round, and the next periodic one is half a minute away.
func TestStoresCompareSoonWithTheListThatTheyHaveMissed(t *testing.T) {
	m := &mixedCluster{t: t}
	replica := m.start(true) // Its version vector lists no departed replica, which would cause a snapshot download.
	m.awaitList(replica)
	m.run(3 * time.Minute)
	unlisted := []rescind.Record{{
		Digest:       recordfmt.MakeDigest(rescind.ScopeSID, 7, 7),
		IssuedBefore: rescind.Ever, ExpiresAt: m.wall().Add(time.Hour),
	}}
	replica.set.Merge(unlisted[0])
	m.cutOff(replica, anyNode)
	stores := []mixedNode{m.startCold(), m.start(false)}
	m.awaitList(stores[1])
	m.run(10 * time.Second)

	// The stores alone must find the difference, so the network loses the rounds that the replica initiates.
	m.loses = func(_ mixedNode, message Message) bool {
		round, ok := message.Body.(*Compare)
		return ok && round.Hop == 0 && message.From == replica.cfg.Origin
	}
	m.run(compareWithin + settle + 2*time.Second)
	if !slices.ContainsFunc(stores, func(store mixedNode) bool { return store.holds(unlisted) }) {
		t.Error("no store has fetched the logout that the version vector omits")
	}
}

func TestLaterListDoesNotHideTheListThatAStoreHasMissed(t *testing.T) {
	m := &mixedCluster{t: t}
	early, want := m.startSettledList()

	m.loses = func(mixedNode, Message) bool { return true }
	store := m.startCold()
	m.run(2 * time.Second)
	late := m.start(true)
	m.awaitList(late)
	m.run(15 * time.Second)

	// The store hears the later list, and then meets the earlier one.
	m.loses = func(to mixedNode, _ Message) bool { return to != store }
	late.heartbeats.send(m.now, 0)
	m.work(late)
	m.cutOff(late, anyNode)
	m.run(time.Second)
	m.loses = nil
	m.run(90 * time.Second)
	m.wantStart(want, early, late, store)
}

// A list that began after the store has missed the store, so it must log nobody out.
func TestJoiningReplicaPrefersAStoreToALaterList(t *testing.T) {
	m := &mixedCluster{t: t}
	store := m.startCold()
	m.isolated = store
	late, _ := m.startSettledList()
	m.isolated = mixedNode{}
	m.cutOff(late, isStore)

	joining := m.start(true)
	m.run(3 * time.Second)
	m.stop(store, true)
	m.run(10 * time.Second)
	m.wantStart(Always, joining, late)
}

// Stores that replace each other have served throughout, so they have not missed a list that began meanwhile.
func TestRollingRestartOfStoresDoesNotMakeALaterListMissed(t *testing.T) {
	m := &mixedCluster{t: t}
	first := m.startCold()
	m.isolated = first
	late, _ := m.startSettledList()
	m.isolated = late
	second := m.start(false)
	m.awaitList(second)
	m.stop(first, true)
	replica := m.replace(second)

	m.isolated = mixedNode{}
	m.run(20 * time.Second)
	m.wantStart(Always, replica, late)
}
