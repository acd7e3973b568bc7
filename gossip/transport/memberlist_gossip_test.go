package transport

import (
	"fmt"
	"testing"

	"rescind/internal/network/delivery"
)

func TestGossipReachesAllAfterTheOriginDies(t *testing.T) {
	t.Parallel()
	nodes := []peerNode{startGossip(t, 1, nil)}
	for id := range delivery.Node(10) {
		nodes = append(nodes, startGossip(t, id+2, nil, nodes[0].Addr()))
	}
	awaitMembers(t, 10, nodes...)
	origin, logout := nodes[0], []byte("a logout")
	origin.Gossip(logout, 2)
	origin.epidemic.queue.Reset() // The origin reaches only that one peer.
	nodes[1].in.await(t, logout)
	if err := origin.halt(); err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes[2:] {
		n.in.await(t, logout)
	}
	for _, n := range nodes[1:] {
		if again := n.in.drain(); len(again) > 0 {
			t.Errorf("a member delivered the logout %d more times", len(again))
		}
	}
}

func TestTheGossipQueueIsBounded(t *testing.T) {
	e := newEpidemic(newRoster())
	for i := range 2 * maxGossipSeen {
		e.add(fmt.Append(nil, i))
	}
	if queued, seen := e.queue.NumQueued(), e.seen.Len(); queued != maxGossiped || seen != maxGossipSeen {
		t.Errorf("%d messages are queued, and %d are remembered", queued, seen)
	}
}
