package cluster

import (
	"testing"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/protocol/identity"
	"rescind/internal/testing/fixtures"
)

// recorded is what somebody on the network has recorded of a member that is gone.
func recorded(n *Node, from gossip.Origin, ago time.Duration, b gossip.Body) []byte {
	key := identity.Of([identity.SeedSize]byte{byte(from)})
	m := gossip.Message{
		From:  gossip.Origin(key.Origin()),
		Epoch: 5,
		Clock: rescind.MillisOf(time.Now().Add(-ago)),
		Body:  b,
	}
	m.Sign(key)
	return n.network.sealer.Seal(m.Append(nil))
}

// A recorded heartbeat of a former member changes nothing at a node that has started since, over either transport. A
// repeated message is dropped, and the copy that a second transport delivers is counted separately. A heartbeat with a
// current timestamp is accepted, so the test would fail if no message got through.
func TestReplayedMessages(t *testing.T) { inVirtualTime(t, testReplayedMessages) }

func testReplayedMessages(t *testing.T) {
	r := newRigWith(t, 2, true, false, func(c *Config) { c.RejectStale, c.MaxStaleness = true, 2*time.Second })
	n := r.nodes[0]
	before := n.Status().Counters
	for i, via := range []string{"gossip", "nats"} {
		sealed := recorded(n, gossip.Origin(77+i), 3*time.Hour, &gossip.Heartbeat{N: 1, Name: "dead", Head: 5, Synced: true})
		for range 3 {
			n.network.receive(via, sealed)
		}
	}
	n.network.receive("gossip", recorded(n, 77, 3*time.Hour, &gossip.StateRequest{}))
	fixtures.Eventually(t, "the request to be counted", func() bool {
		return n.Status().Counters.Undated > before.Undated
	})
	throughout(t, 500*time.Millisecond, func() {
		if st := n.Status(); len(st.Members) != 1 || !st.Staleness.Known || n.Check(tokenOf("x")) != rescind.Valid {
			t.Fatalf("a recorded heartbeat makes %d members, a bound of %+v, and %v",
				len(st.Members), st.Staleness, n.Check(tokenOf("x")))
		}
	})
	if c := n.Status().Counters; c.Replayed != before.Replayed+4 {
		t.Errorf("%d messages are counted as replayed, want 4", c.Replayed-before.Replayed)
	}

	duplicates := n.Status().Counters.Duplicates
	sealed := recorded(n, 79, 0, &gossip.Heartbeat{N: 1, Name: "new"})
	n.network.receive("gossip", sealed)
	n.network.receive("nats", sealed)
	fixtures.Eventually(t, "a member that is reached now", func() bool { return len(n.Status().Members) == 2 })
	if c := n.Status().Counters; c.Duplicates != duplicates+1 || c.Replayed != before.Replayed+4 {
		t.Errorf("what two transports bring is counted as %d duplicates and %d replays",
			c.Duplicates-duplicates, c.Replayed-before.Replayed-4)
	}
}
