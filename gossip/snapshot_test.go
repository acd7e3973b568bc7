package gossip

import (
	"maps"
	"slices"
	"testing"
	"time"

	"rescind"
)

func TestSnapshotReturnsTheLowestVectorOfItsParts(t *testing.T) {
	c := withPeers(1, 2)
	s, source := c.snapshot, c.peers.get(1)
	entry := func(o Origin, seq uint64) VectorEntry {
		return VectorEntry{Origin: o, At: Position{Epoch: 5, Seq: seq}, Based: true}
	}
	middle := rescind.Digest{Hi: 1}
	first := &StateReply{Next: middle, Vector: []VectorEntry{entry(1, 3), entry(2, 9), entry(3, 1)}}
	last := &StateReply{Cursor: middle, Done: true, Vector: []VectorEntry{entry(1, 7), entry(2, 8), entry(4, 1)}}

	s.start(machineTime, 1)
	if s.stepReply(machineTime, source, last, false) != nil {
		t.Fatal("the download skipped its first part")
	}
	s.stepReply(machineTime, source, first, false)
	if s.stepReply(machineTime, c.peers.get(2), last, false) != nil {
		t.Fatal("the download accepted a part from a peer that was not asked")
	}
	finished := s.stepReply(machineTime, source, last, false)
	if finished == nil || s.isActive() {
		t.Fatal("the last part did not end the download")
	}
	if want := (map[Origin]VectorEntry{1: entry(1, 3), 2: entry(2, 8)}); !maps.Equal(finished.vector, want) {
		t.Errorf("vector = %v, want %v", finished.vector, want)
	}
}

func TestSnapshotContinuesWithAnotherSource(t *testing.T) {
	c := withPeers()
	for _, o := range []Origin{1, 2} { // Each peer has an earlier epoch that this node lacks.
		c.Step(machineTime, Message{From: o, Epoch: 5, Body: &Heartbeat{N: 1, Previous: Position{Epoch: 4, Seq: 1}}})
	}
	s, middle := c.snapshot, rescind.Digest{Hi: 1}
	s.tick(machineTime, Position{})
	s.stepReply(machineTime, c.peers.get(1), &StateReply{Next: middle}, false)
	c.out.drain()

	s.tick(machineTime+snapshotRetry, Position{})
	requests, to := drainBodies[*StateRequest](c.out)
	if len(to) != 1 || to[0] != 2 || requests[0].Cursor != middle {
		t.Fatalf("after the time-out: asked %v for %v, want peer 2 at the same cursor", to, requests)
	}
	if s.tick(machineTime+2*snapshotRetry, Position{}); s.isActive() {
		t.Error("the download continues although no source is reachable")
	}
}

// The pages of a large snapshot are committed together after a bounded wait. A record of this node never waits.
func TestLargeTransferIsGathered(t *testing.T) {
	for name, c := range map[string]struct {
		records, own int
		wait         time.Duration
	}{
		"a small part": {largePage - 1, 0, gather}, "a large part": {largePage, 0, transferGather},
		"enough for a table": {transferCommit, 0, 0}, "with an own record": {largePage, 1, 0},
	} {
		r := newReplayRig(time.Hour)
		r.Advance()
		r.snapshot.download = &download{}
		r.commits.add(freshRecords(1, c.records))
		r.Propose(freshRecords(0, c.own))
		if c.wait > 0 && (r.Ready(r.now).Commit != nil || r.Ready(r.now+c.wait-1).Commit != nil) {
			t.Errorf("%s is committed before %v", name, c.wait)
		}
		if r.Ready(r.now+c.wait).Commit == nil {
			t.Errorf("%s is not committed after %v", name, c.wait)
		}
	}
}

// A source starts anti-entropy with a joining node only after that node has stopped requesting snapshot pages.
func TestNoComparisonDuringTransfer(t *testing.T) {
	r := newReplayRig(time.Hour)
	r.say(1, 0, &Heartbeat{N: 1})
	p := r.peers.get(1)
	r.readiness.markCaughtUp()
	p.watermarks.buildOn(Position{})
	p.current.echo.record(echo{}, false)
	r.Scanned(r.say(1, 0, &StateRequest{}).Scans[0], freshRecords(1, largePage), rescind.Digest{Hi: 1}, false)
	if r.antiEntropy.choosePeer(r.now) != nil {
		t.Error("it compares during the transfer")
	}
	if r.antiEntropy.choosePeer(r.now+snapshotRetry) != p {
		t.Error("it does not compare after the transfer has stalled")
	}
}

// pulling returns a rig that has asked peer 1 for the first page of a snapshot.
func pulling() *replayRig {
	r := newReplayRig(time.Hour)
	r.say(1, 0, &Heartbeat{N: 1})
	r.Advance()
	r.snapshot.start(r.now, 1)
	r.Ready(r.now)
	r.Advance()
	return r
}

func asksForState(r Ready) bool {
	return slices.ContainsFunc(r.Send, func(o Outgoing) bool { _, is := o.Message.Body.(*StateRequest); return is })
}

// part returns page n of a snapshot, counting from 0.
func part(n uint64) *StateReply {
	return &StateReply{
		Cursor: rescind.Digest{Hi: n}, Next: rescind.Digest{Hi: n + 1}, Records: freshRecords(1, snapshotPageSize),
	}
}

// A joining node may receive a source's heartbeat before its transport has a route to the source. The node must not
// wait for the time-out of the lost request.
func TestFirstPartIsAskedForOnceConnected(t *testing.T) {
	r := pulling()
	if r.Connected(); !asksForState(r.Ready(r.now)) {
		t.Error("it waits for the time-out")
	}
	r.say(1, 0, part(0))
	if r.Connected(); asksForState(r.Ready(r.now)) {
		t.Error("it asks again, though the source answers")
	}
}

// One commit is written while the next is collected. The download then pauses until the disk is free.
func TestTransferKeepsPaceWithTheDisk(t *testing.T) {
	const parts = 2 * transferCommit / snapshotPageSize
	r := pulling()
	for n := range uint64(parts) {
		if asks := asksForState(r.say(1, 0, part(n))); asks != (n < parts-1) {
			t.Fatalf("after part %d: asks is %v", n, asks)
		}
	}
	r.Advance()
	if next := r.Ready(r.now); next.Commit == nil || !asksForState(next) {
		t.Error("it does not go on once the disk is free")
	}
}
