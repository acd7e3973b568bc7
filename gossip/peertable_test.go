package gossip

import (
	"testing"
	"time"
)

// TestCrowdedOutIsCounted checks that state which exceeds the capacity is counted, so that operators can see the loss.
func TestCrowdedOutIsCounted(t *testing.T) {
	now := time.Second
	tellsOf := func(streams Origin) Message {
		var views []VectorEntry
		for o := range streams {
			views = append(views, VectorEntry{Origin: 100 + o, At: pos(5, 1)})
		}
		return Message{From: 3, Epoch: 5, Body: &Heartbeat{N: 1, Vector: views}}
	}
	newCore := func(peers int) *Core {
		return New(Config{Origin: 9, Epoch: 20, ForgetAfter: time.Hour, MaxPeers: peers}, now, 0)
	}

	c := newCore(0)
	c.Step(now, tellsOf(maxIntroduced+10))
	if n := c.Stats().Refused.Newcomers; n != 10 {
		t.Errorf("%d streams that one member has told of are refused, want 10", n)
	}
	c = newCore(4)
	if c.Step(now, tellsOf(10)); c.Stats().Crowded.Hidden == 0 {
		t.Error("streams for which there is no capacity are not counted")
	}
	c = newCore(0)
	for o := range Origin(maxDeparted + 7) {
		c.peers.addTombstone(1000+o, tombstone{at: pos(5, 1), seenAt: now, left: true, admitted: true})
	}
	if c.peers.tidy(now); c.Stats().Crowded.Untold != 7 {
		t.Errorf("joining nodes are not told of %d members that left, want 7", c.Stats().Crowded.Untold)
	}
	c = newCore(0)
	c.Step(now, tellsOf(1))
	for o := range Origin(maxTombstones) {
		c.peers.tombstones[1000+o] = tombstone{}
	}
	gone := c.peers.get(100)
	gone.stored.loaded = true
	if c.peers.retire(now, gone); c.Stats().Crowded.Aside != 1 || len(c.commits.forgotten) != 1 {
		t.Errorf("%d entries that are dropped are counted, and %d are taken from the disk; want 1",
			c.Stats().Crowded.Aside, len(c.commits.forgotten))
	}
}

func TestRetiredPeerResumesFromItsWatermark(t *testing.T) {
	peers := emptyPeerTable(1)
	p := peers.restore(0, 1, pos(5, 7), StoredPeer{Name: "n1", Epoch: 5})
	if peers.add(0, 2, false) != nil {
		t.Fatal("the table took a peer beyond MaxPeers")
	}
	peers.retire(time.Minute, p)
	held := VectorEntry{Origin: 1, At: pos(5, 7), Based: true}
	if peers.get(1) != nil || !peers.holds(held) || peers.commits.isForgetting(1) {
		t.Fatal("the peer must be gone, and its watermark kept")
	}
	if p = peers.add(time.Hour, 1, false); p.watermarks.entry() != pos(5, 7) || p.name != "n1" || !p.isEstablished() {
		t.Errorf("the peer returned as %q at %v, admitted: %v", p.name, p.watermarks.entry(), p.isEstablished())
	}

	peers.retire(time.Hour, p)
	if peers.tidy(2 * rememberFor); peers.hasTombstones() || !peers.commits.isForgetting(1) {
		t.Error("an obsolete tombstone must be deleted, on disk too")
	}
}
