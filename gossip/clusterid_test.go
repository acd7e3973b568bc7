package gossip

import (
	"testing"
	"time"
)

func TestLowestLiveOriginCreatesTheIdentity(t *testing.T) {
	const now = time.Second + chooseIDAfter
	peers := emptyPeerTable(1)
	peers.add(now, 5, false)
	for self, want := range map[Origin]Origin{4: 4, 6: 0} {
		var id clusterIdentity
		id.tick(time.Second, self, peers.all())
		if id.tick(now, self, peers.all()); id.current() != want {
			t.Errorf("node %d has the identity %d, want %d", self, id.current(), want)
		}
	}
}

func TestMergedClustersKeepTheLowerIdentity(t *testing.T) {
	id := clusterIdentity{id: 7, stored: 7}
	id.tick(time.Second, 9, nil)
	id.observe(time.Second, "n1", 3)
	if m, _, ok := id.lastMeeting(); !ok || m != (Meeting{Ours: 7, Theirs: 3, Name: "n1"}) {
		t.Fatalf("the meeting is %+v, %v", m, ok)
	}
	if id.tick(keepIDFor, 9, nil); id.current() != 7 {
		t.Error("the identity changed before the other side could hear it")
	}
	if id.tick(time.Second+keepIDFor, 9, nil); id.unsaved() != 3 {
		t.Errorf("the identity to store is %d, want 3", id.unsaved())
	}
	id.observe(time.Minute, "n2", 7)
	if _, at, _ := id.lastMeeting(); at != time.Second {
		t.Error("the former identity was reported as another cluster")
	}
}

func TestLateHeartbeatsCreateNoSecondClusterID(t *testing.T) {
	var id clusterIdentity
	lower := newPeer(0, 3)
	lower.liveness = lastSeenAt(chooseIDAfter)
	id.tick(time.Second, 7, []*peer{lower})
	if id.tick(chooseIDAfter+3*time.Second, 7, []*peer{lower}); id.current() != 0 {
		t.Error("the node creates an ID after three seconds without a heartbeat")
	}
	if id.tick(2*chooseIDAfter, 7, []*peer{lower}); id.current() != 7 {
		t.Error("the node waits for a dead peer")
	}
}
