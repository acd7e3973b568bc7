package gossip

import (
	"testing"
	"time"
)

// TestRelayNeedsProofOfLoss plays a receiver that keeps echoing heartbeat 1 of an author that is at heartbeat 2.
func TestRelayNeedsProofOfLoss(t *testing.T) {
	peers, out := emptyPeerTable(2), &outbox{}
	relay := heartbeatRelay{self: 2, peers: peers, out: out, usesDatabase: (*peer).usesSharedLog}
	author, receiver := peers.add(0, 1, false), peers.add(0, 3, false)
	latest := &Heartbeat{N: 2}
	author.beginEpoch(0, 5)
	author.current.claims.recordHeartbeat(&Message{From: 1, Epoch: 5, Body: latest}, latest)
	receiver.current.vector.entries = map[Origin]VectorEntry{1: {Origin: 1, At: pos(5, 0), Echo: 1}}

	// copies steps a heartbeat of the receiver that echoes this node's heartbeat of the time sent.
	copies := func(now, sent time.Duration) int {
		relay.step(now, author, latest)
		receiver.current.echo.record(echo{sent: sent}, true)
		relay.step(now, receiver, &Heartbeat{})
		return len(out.drain().Send)
	}
	if n := copies(0, 0) + copies(time.Second, 0); n != 0 {
		t.Fatalf("%d copies went to a receiver that may only be slow", n)
	}
	if n := copies(time.Second, time.Second); n != 1 {
		t.Fatalf("%d copies after the receiver echoed a later heartbeat of this node, want 1", n)
	}
	if n := copies(time.Second, time.Second); n != 0 {
		t.Errorf("%d further copies while one is in flight", n)
	}
}
