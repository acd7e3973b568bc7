package memory

import (
	"testing"

	"rescind/gossip"
)

func TestAPeerThatHasNeverMetTheReplicaLacksItsLogouts(t *testing.T) {
	const self, peer = 1, 2
	b := &gossip.Heartbeat{ListStart: gossip.Always, Vector: []gossip.VectorEntry{{Origin: peer}}}
	for written, want := range []succession{fullSuccessor, partialSuccessor} {
		held := []gossip.StreamProgress{{Origin: self, At: gossip.Position{Epoch: 1, Seq: uint64(written)}}}
		if got := successionOf(b, held, self); got != want {
			t.Errorf("after %d logouts, the succession is %d, want %d", written, got, want)
		}
	}
}
