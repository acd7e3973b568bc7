package gossip

import (
	"slices"
	"testing"
	"time"

	"rescind"
)

// TestLargeTransferIsGathered: its parts wait for each other, but not for long, and an own record never does.
func TestLargeTransferIsGathered(t *testing.T) {
	for name, c := range map[string]struct {
		records, own int
		wait         time.Duration
	}{
		"a small part": {largePart - 1, 0, gather}, "a large part": {largePart, 0, transferGather},
		"enough for a table": {transferCommit, 0, 0}, "with an own record": {largePart, 1, 0},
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

// TestNoComparisonDuringTransfer: a donor compares with a newcomer only once that has stopped asking.
func TestNoComparisonDuringTransfer(t *testing.T) {
	r := newReplayRig(time.Hour)
	r.say(1, 0, &Heartbeat{N: 1})
	p := r.peers.get(1)
	r.readiness.caughtUp, p.hasPriorEpochs, p.echoes = true, true, true
	r.Scanned(r.say(1, 0, &StateRequest{}).Scans[0], freshRecords(1, largePart), rescind.Digest{Hi: 1}, false)
	if r.antiEntropy.choosePeer(r.now) != nil {
		t.Error("it compares during the transfer")
	}
	if r.antiEntropy.choosePeer(r.now+snapshotRetry) != p {
		t.Error("it does not compare after the transfer has stalled")
	}
}

// pulling returns a rig that has asked member 1 for the first part of its state.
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

// part is the nth part of a state, from 0 on.
func part(n uint64) *StateReply {
	return &StateReply{
		Cursor: rescind.Digest{Hi: n}, Next: rescind.Digest{Hi: n + 1}, Records: freshRecords(1, snapshotPartSize),
	}
}

// A newcomer may hear its donor before memberlist has told it the way there. That used to cost a second.
func TestFirstPartIsAskedForOnceConnected(t *testing.T) {
	r := pulling()
	if r.Connected(); !asksForState(r.Ready(r.now)) {
		t.Error("it waits for the time-out")
	}
	r.say(1, 0, part(0))
	if r.Connected(); asksForState(r.Ready(r.now)) {
		t.Error("it asks again, though the donor answers")
	}
}

// One commit is written while the next is gathered. Then the transfer waits, and no longer than the disk takes.
func TestTransferKeepsPaceWithTheDisk(t *testing.T) {
	const parts = 2 * transferCommit / snapshotPartSize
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
