package cluster

import (
	"testing"
	"time"

	"rescind/internal/network/delivery"
	"rescind/internal/testing/fixtures"
)

func reaches(from, to *Node) bool {
	return from.network.memberlist.Limit(delivery.Node(to.store.Identity.Origin)) > 0
}

// addUnnoticed starts a replica of which the second member misses the news.
func (r *databaseRig) addUnnoticed() *Node {
	r.t.Helper()
	withVirtualNet(func() { virtualGossipOf(r.nodes[1]).missesNews = true })
	return r.add(func(*Config) {})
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

			unaware, added := r.nodes[1], r.addUnnoticed()
			began := time.Now()
			fixtures.Eventually(t, "they meet", func() bool {
				return liveMembers(unaware) == 2 && liveMembers(added) == 2 && reaches(unaware, added)
			})
			took := time.Since(began)
			if t.Logf("the replicas have met %v after the new one was ready", took); took > 250*time.Millisecond {
				t.Error("want at most 250 ms")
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
