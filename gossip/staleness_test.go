package gossip

import (
	"testing"
	"time"
)

func TestEchoProvesOnlyWhatIsHeld(t *testing.T) {
	p := newPeer(0, 1)
	p.watermarks.buildOn(Position{})
	const echoes = 3 * maxPending
	for n := range uint64(echoes) {
		p.current.echo.record(echo{head: n + 1, sent: time.Duration(n+1) * time.Second}, true)
	}
	if p.proveEchoes(); p.bound.proven {
		t.Fatal("there is a bound although no record is held")
	}
	// A full queue keeps its oldest and its newest echo.
	for _, received := range []uint64{1, echoes} {
		p.current.stream.skip(received)
		if p.proveEchoes(); p.bound.asOf != time.Duration(received)*time.Second {
			t.Errorf("with %d records, the bound is %v", received, p.bound.asOf)
		}
	}
}

func TestInitialHeadStopsAtTheFirstEcho(t *testing.T) {
	var s echoState
	s.observeHead(3)
	s.observeHead(5)
	s.record(echo{head: 5, sent: time.Second}, true)
	if s.observeHead(9); s.initialHead() != 5 {
		t.Errorf("the initial head is %d, want 5", s.initialHead())
	}
}
