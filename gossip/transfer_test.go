package gossip

import (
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
		r.pull = &pull{}
		r.take(freshRecords(1, c.records))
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
	p := r.peers[1]
	r.synced, p.based, p.echoes = true, true, true
	r.Scanned(r.say(1, 0, &StateRequest{}).Scans[0], freshRecords(1, largePart), rescind.Digest{Hi: 1}, false)
	if r.comparand(r.now) != nil {
		t.Error("it compares during the transfer")
	}
	if r.comparand(r.now+stateRetry) != p {
		t.Error("it does not compare after the transfer has stalled")
	}
}
