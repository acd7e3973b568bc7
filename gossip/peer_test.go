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
	p := newPeer(0, 1)
	p.watermarks.resumeAt(pos(5, 7), true)
	p.current.stream.skip(9)
	p.current.departure.record(nil)
	p.admission.admit()
	p.current.echo.record(echo{head: 9, sent: time.Second}, true)
	p.proveEchoes()

	p.beginEpoch(time.Minute, 6)
	fresh := newPeer(0, 1)
	fresh.beginEpoch(time.Minute, 6)
	if !reflect.DeepEqual(p.current, fresh.current) {
		t.Errorf("state of the old epoch remains: %+v", p.current)
	}
	if w := &p.watermarks; w.entry() != pos(5, 9) || w.stored() != pos(5, 7) {
		t.Errorf("the watermarks changed to %v and %v", w.entry(), w.stored())
	}
	if !p.admission.isAdmitted() || p.bound != (stalenessBound{time.Second, true}) {
		t.Errorf("admitted is %v and the bound is %+v; both must survive", p.admission.isAdmitted(), p.bound)
	}
}
