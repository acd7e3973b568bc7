package cluster

import (
	"testing"
	"time"

	"rescind"
	"rescind/gossip"
)

func TestABatchIsEnforcedEvenIfTheInboxIsFull(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newRig(t, 2, true, false)
		sender, receiver := r.nodes[0], r.nodes[1]
		record := must(sender.replica.Record(logoutOf("a"), rescind.AckDefault, time.Now()))
		batch := &gossip.Batch{First: 1, Head: 1, Records: []rescind.Record{record}}
		message := gossip.Message{From: 1, Epoch: 1, Clock: sender.state.nowMillis(), Body: batch}

		receiver.network.inbox.bytes.Add(maxArrivedBytes)
		defer receiver.network.inbox.bytes.Add(-maxArrivedBytes)
		receiver.network.receive("gossip", sender.network.sealer.Seal(message.Append(nil)))

		if receiver.counters.Dropped.Load() == 0 {
			t.Error("a full inbox has dropped no message")
		}
		wantVerdict(t, receiver, tokenOf("a"), rescind.Revoked)
	})
}
