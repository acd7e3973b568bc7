package gossip

import "testing"

// restartedPeer returns a peer that has begun epoch 6. This node has stored the peer's epoch 5 up to record 7.
func restartedPeer() *peer {
	p := newPeer(0, 1)
	p.watermarks.resumeAt(pos(5, 7), true)
	p.beginEpoch(0, 6)
	return p
}

func TestEpochNeedsItsPredecessor(t *testing.T) {
	p := restartedPeer()
	w, s := &p.watermarks, &p.current.stream
	if s.skip(2); w.entry() != pos(5, 7) {
		t.Fatalf("the entry is %v before the end of the previous epoch is known", w.entry())
	}
	if w.buildOn(pos(5, 7)); w.entry() != pos(6, 2) || s.needsSnapshot() {
		t.Fatal("the previous epoch is held to its end, but does not count")
	}
	if w.buildOn(pos(5, 8)); !s.needsSnapshot() {
		t.Fatal("the origin recovered a record that is missing here, but no snapshot is needed")
	}
	if w.adopt(VectorEntry{At: pos(6, 3), Based: true}); w.entry() != pos(6, 3) || s.needsSnapshot() {
		t.Errorf("the entry is %v after a snapshot", w.entry())
	}
}

func TestOnlyAStoredWatermarkIsAcknowledgedAndOnlyOnce(t *testing.T) {
	p := restartedPeer()
	w := &p.watermarks
	p.current.stream.skip(2)
	commit := func() (Position, bool) {
		at, _ := w.unstored()
		w.beginCommit()
		return w.finishCommit(at)
	}
	if at, mustAck := commit(); mustAck {
		t.Fatalf("%v is acknowledged without the previous epoch", at)
	}
	if w.buildOn(pos(5, 7)); !w.isAckOverdue() {
		t.Error("the origin waits for an acknowledgement, but none is overdue")
	}
	if at, mustAck := commit(); !mustAck || at != pos(6, 2) {
		t.Errorf("the commit returned %v, %v", at, mustAck)
	}
	if at, mustAck := commit(); mustAck {
		t.Errorf("%v is acknowledged twice", at)
	}
}

func TestRetractKeepsWatermarksOfTheTrueEpoch(t *testing.T) {
	w := &restartedPeer().watermarks
	if discarded := w.retract(5); discarded || w.entry() != pos(5, 7) {
		t.Errorf("back in the stored epoch, the entry is %v; discarded: %v", w.entry(), discarded)
	}
	if discarded := w.retract(4); !discarded || w.holdsAny() {
		t.Errorf("below the stored epoch, the entry is %v; discarded: %v", w.highestEntry(), discarded)
	}
}

func TestOnlyTheOriginShortensItsStream(t *testing.T) {
	s := newPeerStream(5)
	s.stateHead(3)
	if s.reportHead(2*maxLead) || s.behind() != 3+maxLead {
		t.Errorf("after an implausible report, %d records are missing", s.behind())
	}
	if s.stateHead(4); s.behind() != 4 {
		t.Errorf("after the origin's statement, %d records are missing, want 4", s.behind())
	}
}
