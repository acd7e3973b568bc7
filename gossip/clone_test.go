package gossip

import "testing"

func TestCloneDetectorDistinguishesCloneFromOldCopy(t *testing.T) {
	d := cloneDetector{self: 9, epoch: 20}
	step := func(n uint64, fresh bool) uint64 {
		return d.stepOwn(machineTime, Message{From: 9, Epoch: 20, Body: &Heartbeat{N: n}}, fresh, ownProgress{heartbeats: 3})
	}
	// A first message, its duplicate and an old recording do not prove that the other process is running.
	if step(5, true)+step(5, true)+step(6, false) != 0 || !d.superseded {
		t.Fatalf("detector = %+v, want superseded without an announcement", d)
	}
	if _, final := d.verdict(machineTime + aliveWithin - 1); final {
		t.Error("the verdict is final too early")
	}
	if running, final := d.verdict(machineTime + aliveWithin); running || !final {
		t.Errorf("after silence: running = %v, final = %v", running, final)
	}
	if first, second := step(7, true), step(8, true); first != 21 || second != 0 {
		t.Errorf("announced epochs %d and %d, want 21 once", first, second)
	}
	if running, final := d.verdict(machineTime); !running || !final {
		t.Errorf("after progress: running = %v, final = %v", running, final)
	}
}
