package cluster

import (
	"context"
	"fmt"
	"time"

	"rescind"
	"rescind/internal/storage/diskstore"
)

// diskLag is for how much longer than memory the disk keeps what has lapsed, in
// hours of running, and twice that at most. Meanwhile a restart brings back what a
// clock has dropped that was wrong for so long that it was believed, and has been
// set right since.
const diskLag = 6 * time.Hour

// firstDrop is the time from a node's start to its first call of dropLapsed, which also stores the clock. The
// interval then doubles up to dropEvery, so a crash loses at most about half of the run's time from the clock
// trials.
const firstDrop = time.Second

// diskClock decides by which time the disk drops what memory has forgotten.
type diskClock struct{ diskstore.Clock }

// turn notes that by now memory forgets what lapsed at lapsing, so long after the
// turn before, and returns the time by which the disk drops; 0: it drops nothing.
func (c *diskClock) turn(lapsing rescind.Millis, elapsed time.Duration) (drop rescind.Millis) {
	c.Confirmed = lapsing
	c.Waiting = min(c.Waiting, lapsing) // a clock that was set back takes back what it said
	c.Waited += min(elapsed, 2*dropEvery)
	if c.Waited < diskLag {
		return 0
	}
	drop, c.Waiting, c.Waited = c.Waiting, lapsing, 0
	return drop
}

// loadWithClock fills the set, and returns the stored clock. The node does not know yet whether this machine's
// clock is right. Records that expired in an earlier process run stay on disk for a while, and are loaded only if
// the clock has been set back since.
func (n *Node) loadWithClock(ctx context.Context) ([]diskstore.Watermark, diskstore.Clock, error) {
	clock, err := n.store.Clock()
	if err != nil {
		return nil, clock, err
	}
	watermarks, err := n.load(ctx, min(clock.Confirmed, rescind.MillisOf(n.cfg.Now())))
	if err == nil && n.shared != nil {
		clock, err = n.store.Clock()
	}
	return watermarks, clock, err
}

// dropLapsed drops the records that expired long enough ago from the store, unless the clock is in doubt. A node
// with a disk stores its clock first.
func (n *Node) dropLapsed(ctx context.Context, c *diskClock, elapsed time.Duration) error {
	v := n.view.Load()
	if n.shared != nil {
		if !v.trusted {
			return nil
		}
		if err := n.store.Drop(ctx, v.lapsing); err != nil && ctx.Err() == nil {
			n.log.Warn("could not delete expired revocations; retrying in a minute", "error", err)
		}
		return nil
	}
	var drop rescind.Millis
	if c.Trials = string(v.trials.Encode()); v.trusted {
		drop = c.turn(v.lapsing, elapsed)
	}
	if err := n.store.KeepClock(c.Clock); err != nil {
		return fmt.Errorf("store the expiry clock: %w", err)
	}
	if drop == 0 {
		return nil
	}
	if err := n.store.Drop(ctx, drop); err != nil && ctx.Err() == nil {
		return fmt.Errorf("delete expired revocations from disk: %w", err)
	}
	return nil
}

// shareClock stores the clock in the shared log, if the node has one. It does no I/O. Any node may start from the
// stored clock, so shareClock stores nothing while the clock is in doubt.
func (n *Node) shareClock() {
	if n.shared == nil {
		return
	}
	var c diskstore.Clock
	if v := n.view.Load(); v.trusted {
		c = diskstore.Clock{Confirmed: v.lapsing, Trials: string(v.trials.Encode())}
	}
	_ = n.shared.KeepClock(c) // it never fails
}
