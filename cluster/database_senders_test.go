package cluster

import (
	"testing"
	"time"

	"rescind/gossip"
	"rescind/internal/network/delivery"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqlmodel"
)

func reaches(from, to *Node) bool {
	return from.network.memberlist.Limit(delivery.Node(to.backend.Identity().Origin)) > 0
}

func contactsOf(n *Node) (count int) {
	withVirtualNet(func() { count = virtualGossipOf(n).contacts })
	return count
}

// addUnnoticed starts a replica that joins through the first member, and of which the second member misses the news.
// It returns when the new replica reaches the second member, and so has no reason to dial it.
func (r *databaseRig) addUnnoticed() *Node {
	r.t.Helper()
	first, unaware := r.nodes[0], r.nodes[1]
	withVirtualNet(func() { virtualGossipOf(unaware).missesNews = true })

	// The second member cannot renew its row, so the new replica may not dial it.
	r.links[1].SetFaults(sqlmodel.Faults{IsDown: true})
	added := r.add(func(*Config) {})
	if err := added.network.memberlist.Contact(r.t.Context(), first.GossipAddr()); err != nil {
		r.t.Fatal(err)
	}
	r.links[1].SetFaults(sqlmodel.Faults{})

	if !reaches(added, unaware) || reaches(unaware, added) {
		r.t.Fatal("the news of the replica is not lost")
	}
	return added
}

func TestReplicaMeetsANewOneWhoseNewsItHasMissed(t *testing.T) {
	t.Parallel()
	for name, before := range map[string]func(*databaseRig){
		"in a calm fleet": func(*databaseRig) {},
		"while it dials an unreachable replica ever more slowly": func(r *databaseRig) {
			lost := r.add(func(*Config) {})
			r.settle()
			cutOff(lost, true)
			withVirtualNet(func() {
				for _, n := range r.nodes[:2] {
					virtualGossipOf(n).note(virtualGossipOf(lost), delivery.PeerDead)
				}
			})
			time.Sleep(time.Minute)
		},
	} {
		runInVirtualTime(t, name, func(t *testing.T) {
			r := newDatabaseRig(t, 2)
			before(r)

			began := time.Now()
			unaware, added := r.nodes[1], r.addUnnoticed()
			fixtures.Eventually(t, "they meet", func() bool {
				return liveMembers(unaware) == 2 && liveMembers(added) == 2 && reaches(unaware, added)
			})
			took := time.Since(began)
			if t.Logf("the replicas have met after %v", took); took > 1500*time.Millisecond {
				t.Error("want at most 1.5 s")
			}
		})
	}
}

func TestLogoutsAreQuickSoonAfterAMissedStart(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 2)
		deadline := time.After(1500 * time.Millisecond)
		r.addUnnoticed()
		<-deadline
		r.logOutWithin(1, "at the unaware replica", roundTrips)
		r.logOutWithin(2, "at the new replica", roundTrips)
	})
}

// Otherwise a large part of the fleet would dial every new replica.
func TestReplicaDialsNobodyIfTheNewsIsOnlyLate(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 2)
		unaware := r.nodes[1]
		before := contactsOf(unaware)
		added := r.addUnnoticed()
		time.Sleep(newsWithin - roundTrips)
		withVirtualNet(func() { virtualGossipOf(unaware).note(virtualGossipOf(added), delivery.PeerAlive) })

		time.Sleep(spreadWithin)
		if dialled := contactsOf(unaware) - before; dialled > 0 {
			t.Errorf("the replica has dialled %d times, want 0", dialled)
		}
	})
}

// On NATS, the replicas of a copy of the database hear those of the original, and find their registrations.
func TestOnlyARegisteredSenderOnGossipMayBeDialled(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 2)
		replica := &fleetReplica{Log: r.nodes[0].backend.(*databaseBackend).Log}
		registered := gossip.Origin(r.nodes[1].backend.Identity().Origin)

		replica.noteSender(natsPath, registered)
		replica.noteSender(gossipPath, registered+1)
		if noted := replica.senders.takeOlder(0); len(noted) > 0 {
			t.Errorf("the replica would dial %v", noted)
		}
		replica.noteSender(gossipPath, registered)
		if noted := replica.senders.takeOlder(0); !noted[registered] {
			t.Errorf("the replica would dial %v, want %v", noted, registered)
		}
	})
}
