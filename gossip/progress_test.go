package gossip

import (
	"testing"
	"time"

	"rescind"
)

// heldOf returns c's progress in the streams of origin o.
func heldOf(t *testing.T, c *Core, o Origin) StreamProgress {
	t.Helper()
	for _, h := range c.Held() {
		if h.Origin == o {
			return h
		}
	}
	t.Fatalf("nothing is known of %v", o)
	return StreamProgress{}
}

func TestHeldFollowsAStream(t *testing.T) {
	c := New(Config{Origin: 2, Epoch: 20, Previous: pos(10, 7), ForgetAfter: time.Hour}, 0, 0)
	for p, want := range map[Position]bool{
		pos(20, 0): true, pos(20, 1): false, pos(21, 0): false, pos(10, 7): true,
		pos(10, 8): false, pos(9, 1000): true, pos(11, 0): false,
	} {
		if got := heldOf(t, c, 2).Covers(p); got != want {
			t.Errorf("own stream, %v: %v", p, got)
		}
	}
	if c.Propose(make([]rescind.Record, 3)); !heldOf(t, c, 2).Covers(pos(20, 3)) {
		t.Error("own records are not held")
	}

	batch := func(first, head uint64, n int) {
		c.Step(0, Message{From: 1, Epoch: 5, Body: &Batch{First: first, Head: head, Records: make([]rescind.Record, n)}})
	}
	c.Step(0, Message{From: 1, Epoch: 5, Body: &Heartbeat{N: 1, Head: 3}}) // from a new data directory
	batch(1, 3, 2)
	batch(4, 4, 1)
	for seq, want := range []bool{true, true, true, false, false} {
		if got := heldOf(t, c, 1).Covers(pos(5, uint64(seq))); got != want {
			t.Errorf("number %d, with a gap at 3: %v", seq, got)
		}
	}
	batch(3, 4, 1)
	if h := heldOf(t, c, 1); !h.Covers(pos(5, 4)) || h.Covers(pos(5, 5)) || h.Covers(pos(6, 0)) {
		t.Errorf("after the repair: %+v", h)
	}

	// The peer restarts. The records of its old epoch stay covered. The new epoch
	// counts once the peer says that the old one ended there.
	begun := Message{From: 1, Epoch: 8, Body: &Batch{First: 1, Head: 1, Records: make([]rescind.Record, 1)}}
	c.Step(0, begun)
	if h := heldOf(t, c, 1); !h.Covers(pos(5, 4)) || h.Covers(pos(5, 5)) || h.Covers(pos(8, 1)) {
		t.Errorf("before its heartbeat: %+v", h)
	}
	c.Step(0, Message{From: 1, Epoch: 8, Body: &Heartbeat{N: 1, Head: 1, Previous: pos(5, 4)}})
	c.Step(0, begun)
	if h := heldOf(t, c, 1); !h.Covers(pos(8, 1)) || !h.Covers(pos(5, 4)) || h.Covers(pos(5, 5)) {
		t.Errorf("after its heartbeat: %+v", h)
	}
}

// A stored watermark covers its epoch up to that position, and all earlier epochs.
func TestHeldFromDisk(t *testing.T) {
	c := New(Config{
		Origin: 2, Epoch: 20, Watermarks: map[Origin]Position{1: pos(5, 4), 3: pos(6, 1)}, ForgetAfter: time.Hour,
	}, 0, 0)
	if h := heldOf(t, c, 1); !h.Covers(pos(5, 4)) || !h.Covers(pos(4, 99)) || h.Covers(pos(5, 5)) {
		t.Errorf("%+v", h)
	}
	held := c.Held()
	if len(held) != 3 || held[0].Origin != 1 || held[1].Origin != 2 || held[2].Origin != 3 {
		t.Errorf("not by origin: %+v", held)
	}
}

func pos(epoch, seq uint64) Position { return Position{Epoch: epoch, Seq: seq} }
