package gossip

import (
	"testing"
	"time"
)

func TestAckGateNeedsAWitness(t *testing.T) {
	peers := emptyPeerTable(2)
	gate := ackGate{peers: peers}
	expect := func(when string, now time.Duration, open bool) {
		t.Helper()
		if gate.isOpen(now) != open {
			t.Errorf("%s: isOpen is %v", when, !open)
		}
	}
	witness, other := peers.add(0, 1, false), peers.add(0, 2, false)
	expect("with peers that may be invented", 0, true)
	witness.admission.admit()
	other.admission.admit()
	expect("before an echo", 0, false)
	gate.observeWitness(witness)
	expect("after an echo", 0, true)
	witness.current.departure.record(nil)
	gate.peerLeft(0, witness)
	expect("after the only witness left", 0, false)
	expect("once the other peer is not listed", 2*time.Hour, true)
	gate.observeWitness(other)
	expect("with a new witness", 0, true)
}
