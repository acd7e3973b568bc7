package cluster

import (
	"testing"
	"time"

	"rescind"
)

// With the ack level local, only the hand-over in Close makes sure that a peer gets a logout whose message was lost.
func TestClosingReplicaHandsOver(t *testing.T) {
	t.Parallel()
	eachMode(t, func(t *testing.T, gossip, nats bool) {
		r := newReplicas(t, 2, gossip, nats)
		peer := r.nodes[1]
		cutOff(peer, true)
		r.revoke(0, "last", rescind.AckLocal)
		time.Sleep(2 * epidemicDelay)
		wantVerdict(t, peer, tokenOf("last"), rescind.Valid)

		cutOff(peer, false)
		r.stop(0)
		wantVerdict(t, peer, tokenOf("last"), rescind.Revoked)
		wantVerdict(t, peer, tokenOf("good"), rescind.Valid)
	})
}
