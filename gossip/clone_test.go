package gossip

import (
	"testing"
	"time"

	"rescind"
)

func TestCloneDetectorDistinguishesCloneFromOldCopy(t *testing.T) {
	d := cloneDetector{self: 9, epoch: 20}
	step := func(n uint64, fresh bool) uint64 {
		m := Message{From: 9, Epoch: 20, Body: &Heartbeat{N: n}}
		return d.stepOwn(machineTime, m, fresh, ownProgress{heartbeats: 3})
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

// Only a signed message that this process cannot have sent reveals a clone, even in the same epoch. Late or duplicated
// messages, unsigned messages and the claims of peers do not.
func TestCopyOfADataDirIsNoticed(t *testing.T) {
	for name, c := range map[string]struct {
		m    Message
		want bool
	}{
		"a late heartbeat of ours":  {Message{From: 2, Epoch: 20, Body: &Heartbeat{N: 1, Head: 3}}, false},
		"a late batch of ours":      {Message{From: 2, Epoch: 20, Body: &Batch{First: 1, Head: 3}}, false},
		"of an earlier epoch":       {Message{From: 2, Epoch: 19, Body: &Heartbeat{N: 99, Head: 99}}, false},
		"of a later epoch":          {Message{From: 2, Epoch: 21, Body: &Heartbeat{N: 1}}, true},
		"more heartbeats than ours": {Message{From: 2, Epoch: 20, Body: &Heartbeat{N: 2}}, true},
		"a batch from further on":   {Message{From: 2, Epoch: 20, Body: &Batch{First: 4, Head: 4}}, false},
		"a batch of a later epoch":  {Message{From: 2, Epoch: 21, Body: &Batch{First: 1, Head: 1}}, false},
		"an epoch without a next":   {Message{From: 2, Epoch: 1<<64 - 2, Body: &Heartbeat{N: 1}}, false},
		"a later epoch has left":    {Message{From: 2, Epoch: 21, Body: &Leave{}}, true},
		"others know a later epoch": {Message{From: 1, Epoch: 5, Body: &Heartbeat{N: 1, Vector: []VectorEntry{
			{Origin: 2, At: pos(1<<62, 3), Past: pos(1<<61, 1), Based: true, Left: true}}}}, false},
		"others have what we had": {Message{
			From: 1, Epoch: 5, Body: &Heartbeat{N: 1, Vector: []VectorEntry{{Origin: 2, At: pos(20, 3)}}},
		}, false},
		"others have more": {Message{
			From: 1, Epoch: 5, Body: &Heartbeat{N: 1, Vector: []VectorEntry{{Origin: 2, At: pos(20, 4)}}},
		}, false},
	} {
		core := New(Config{Origin: 2, Epoch: 20}, 1, 0)
		core.Propose(make([]rescind.Record, 3))
		core.Tick(1, 0) // the first heartbeat
		core.Step(2, c.m)
		if core.Clones().Superseded() != c.want {
			t.Errorf("%s: %v", name, core.Clones().Superseded())
		}
	}
}

// A data directory is restored from an old copy on a machine whose clock is behind, so its epoch is lower than one
// that the cluster has seen. A peer returns the node's own signed message from that epoch, whether the node had left
// or become unreachable. The node does not mistake this for a running clone.
func TestDataDirBehindItsOwnEpoch(t *testing.T) {
	for name, leaves := range map[string]bool{"fell silent": false, "left": true} {
		t.Run(name, func(t *testing.T) {
			a, b := twoWithKeys(t)
			now := 2 * time.Second
			if leaves {
				a.Leave()
				exchange(t, now, a, b)
			}
			old := a.cfg
			old.Epoch, old.Previous = 3, pos(2, 0)
			a = New(old, now, 1_790_000_000_000)
			for ; !a.Clones().Superseded(); now += 50 * time.Millisecond {
				if now > 20*time.Second {
					t.Fatal("it never learns in which epoch it has been")
				}
				for _, c := range []*Core{a, b} {
					c.Tick(now, 1_790_000_000_000)
				}
				exchange(t, now, a, b)
				exchange(t, now, b, a)
			}
			if copied, known := a.Clones().Copied(now + aliveWithin); copied || !known || a.Clones().Reached() != 5 {
				t.Errorf("copied %v (%v), epoch %d", copied, known, a.Clones().Reached())
			}
		})
	}
}
