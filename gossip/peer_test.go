package gossip

import (
	"reflect"
	"testing"
	"time"
)

// emptyPeerTable returns a table that lists a peer for an hour.
func emptyPeerTable(maxPeers int) *peerTable {
	return newPeerTable(&Config{ForgetAfter: time.Hour, MaxPeers: maxPeers}, newCommitQueue(false))
}

func TestNewEpochKeepsOnlyWhatOutlivesIt(t *testing.T) {
	p := &peer{origin: 1}
	p.resumeAt(pos(5, 7))
	p.received, p.hasPriorEpochs = 9, true
	p.left, p.admitted = true, true
	p.recordEcho(echo{head: 9, sent: time.Second}, true)
	p.proveEchoes()

	p.beginEpoch(time.Minute, 6)
	fresh := &peer{}
	fresh.beginEpoch(time.Minute, 6)
	if !reflect.DeepEqual(p.peerEpoch, fresh.peerEpoch) {
		t.Errorf("state of the old epoch remains: %+v", p.peerEpoch)
	}
	if p.entry() != pos(5, 9) || p.committed != pos(5, 7) {
		t.Errorf("the watermarks changed to %v and %v", p.entry(), p.committed)
	}
	if !p.admitted || p.bound != (stalenessBound{time.Second, true}) {
		t.Errorf("admitted is %v and the bound is %+v; both must survive", p.admitted, p.bound)
	}
}

func TestEpochNeedsItsPredecessor(t *testing.T) {
	p := &peer{origin: 1}
	p.resumeAt(pos(5, 7))
	p.beginEpoch(0, 6)
	if p.buildsOn(pos(5, 7)); !p.hasPriorEpochs {
		t.Fatal("the previous epoch is held to its end, but does not count")
	}
	if p.buildsOn(pos(5, 8)); p.hasPriorEpochs || p.needsSnapshotEpoch != 6 {
		t.Error("the origin recovered a record that is missing here, but no snapshot is needed")
	}
}

func TestEchoProvesOnlyWhatIsHeld(t *testing.T) {
	p := &peer{origin: 1}
	p.hasPriorEpochs = true
	const echoes = 3 * maxPending
	for n := range uint64(echoes) {
		p.recordEcho(echo{head: n + 1, sent: time.Duration(n+1) * time.Second}, true)
	}
	if p.proveEchoes(); p.bound.proven {
		t.Fatal("there is a bound although no record is held")
	}
	// A full queue keeps its oldest and its newest echo.
	for _, received := range []uint64{1, echoes} {
		p.received = received
		if p.proveEchoes(); p.bound.asOf != time.Duration(received)*time.Second {
			t.Errorf("with %d records, the bound is %v", received, p.bound.asOf)
		}
	}
}
