package gossip

import (
	"testing"
	"time"

	"rescind"
)

func TestWallClockIsOffOnlyIfAMajorityProvesIt(t *testing.T) {
	c := withPeers(1, 2, 3)
	w := c.wall
	measure := func(o Origin, ahead, roundTrip time.Duration) {
		w.measureSkew(machineTime, c.peers.get(o), machineTime-roundTrip, w.at(machineTime).Add(ahead))
	}
	const far = 10 * rescind.MaxClockSkew
	measure(1, 0, 0)
	measure(2, -far, 0)
	measure(3, -far, far) // The delay explains this old timestamp.
	if w.isOff(machineTime) {
		t.Error("a delayed heartbeat counts as proof of skew")
	}
	measure(3, -far, 0)
	if behind, off := w.disagreement(machineTime); !off || (behind+far).Abs() > time.Millisecond {
		t.Errorf("behind = %v, off = %v, want %v and true", behind, off, -far)
	}
	if w.isOff(machineTime + aliveWithin) {
		t.Error("unreachable peers still contradict the clock")
	}
}
