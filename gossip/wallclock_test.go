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
		w.measureSkew(machineTime, c.peers.get(o), machineTime-roundTrip, &Heartbeat{Clock: w.at(machineTime).Add(ahead)})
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

// This node's clock and that of one of its two peers jump by a day. The peer that jumped must not confirm the jump,
// even before the other peer's next heartbeat has arrived.
func TestClocksThatJumpAlike(t *testing.T) {
	const day = 24 * time.Hour
	start := rescind.Millis(1_790_000_000_000)
	c := New(Config{Origin: 9, Epoch: 20}, 0, start)
	heartbeats := uint64(0)
	hear := func(now time.Duration, from Origin, ahead time.Duration) {
		heartbeats++
		c.Step(now, Message{From: from, Epoch: 5, Body: &Heartbeat{
			N: heartbeats, Clock: start.Add(now + ahead), Synced: true,
			Vector: []VectorEntry{{Origin: 9, At: pos(20, 0), Based: true, Echo: c.heartbeats.sent()}},
		}})
		c.Ready(now)
	}
	tick := func(now, ahead time.Duration) { c.Tick(now, start.Add(now+ahead)); c.Ready(now) }

	now := 10 * time.Millisecond
	tick(now, 0)
	hear(now+time.Millisecond, 1, 0)
	hear(now+time.Millisecond, 2, 0)
	if _, off := c.ClockOff(now + time.Millisecond); off {
		t.Fatal("clocks that agree count as off")
	}
	before, _ := c.ExpiryTime(now + time.Millisecond)

	now += HeartbeatEvery
	tick(now, day)
	hear(now+time.Millisecond, 1, day)
	at, trusted := c.ExpiryTime(now + time.Millisecond)
	if trusted && at > before.Add(time.Second) {
		t.Errorf("records expire by %v later: the member that jumped as well has confirmed the clock",
			time.Duration(at-before)*time.Millisecond)
	}

	now += HeartbeatEvery
	tick(now, 0)
	hear(now+time.Millisecond, 2, 0)
	if _, off := c.ClockOff(now + time.Millisecond); off {
		t.Error("a clock that was set right goes on counting as off")
	}
}
