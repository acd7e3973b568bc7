package gossip

import "testing"

func TestOnlyAHigherHeartbeatNumberIsNewer(t *testing.T) {
	var c ownClaims
	if c.hasHeartbeat() || c.latestHeartbeat().N != 0 {
		t.Fatal("there is a heartbeat before the first")
	}
	b := &Heartbeat{N: 2, Synced: true}
	if c.recordHeartbeat(&Message{Body: b}, b); c.latestHeartbeat() != b || !c.isSynced() {
		t.Fatalf("after a heartbeat: %+v", c)
	}
	for n, want := range map[uint64]bool{1: false, 2: false, 3: true} {
		if c.isNewer(&Heartbeat{N: n}) != want {
			t.Errorf("heartbeat %d: isNewer is %v", n, !want)
		}
	}
}

func TestOnlyASignedDepartureIsFinal(t *testing.T) {
	var d departure
	d.record(nil)
	if d.contradict(); d.hasLeft() {
		t.Error("a reported departure stands although the peer is running")
	}
	d.record(&Message{Body: &Leave{}})
	d.record(nil)
	if d.contradict(); !d.hasLeft() || d.signedLeave() == nil {
		t.Error("a signed departure was undone")
	}
}
