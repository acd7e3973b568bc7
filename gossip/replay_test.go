package gossip

import (
	"testing"
	"time"

	"rescind"
	"rescind/internal/recordfmt"
)

// TestReplayOfAnEarlierEpoch: who has captured a batch of an earlier epoch fills no
// queue with it.
func TestReplayOfAnEarlierEpoch(t *testing.T) {
	c := New(Config{Origin: 1, Epoch: 1, ForgetAfter: time.Hour}, 0, 0)
	recs := make([]rescind.Record, 4096)
	for i := range recs {
		recs[i] = rescind.Record{
			Digest: recordfmt.MakeDigest(rescind.ScopeJTI, uint64(i+1), 7), IssuedBefore: rescind.Ever, ExpiresAt: 1 << 41,
		}
	}
	c.Step(0, Message{From: 2, Epoch: 5, Body: &Heartbeat{N: 1}})
	old := Message{From: 2, Epoch: 5, Body: &Batch{First: 1, Head: 4096, Records: recs}}
	c.Step(1, old)
	c.Ready(time.Second)
	c.Ready(2 * time.Second)
	c.Advance()
	c.Step(2, Message{From: 2, Epoch: 6, Body: &Heartbeat{N: 1, Previous: pos(5, 4096)}})
	c.Ready(3 * time.Second)
	c.Advance()
	for range 40 {
		c.Step(3, old)
	}
	if n := len(c.commits.records); n > 0 || c.Full() {
		t.Errorf("after 40 replays %d records wait for the disk", n)
	}
}

// TestHeartbeatThatContradictsItself: a heartbeat that tells of its own sender in a later
// epoch is of no use, and harms nobody. It ended the process once.
func TestHeartbeatThatContradictsItself(t *testing.T) {
	c := New(Config{Origin: 1, Epoch: 1, ForgetAfter: time.Hour}, 0, 0)
	c.Step(1, Message{From: 2, Epoch: 5, Body: &Heartbeat{N: 1, Views: []VectorEntry{
		{Origin: 2, At: pos(9, 3), Based: true}, {Origin: 3, At: pos(1, 1), Based: true},
	}}})
	if p := c.peers.get(2); p.epoch != 5 || len(p.views) != 1 {
		t.Errorf("the sender is in epoch %d, and tells of %d members", p.epoch, len(p.views))
	}
}
