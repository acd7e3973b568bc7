package disk

import (
	"testing"
	"time"

	"rescind/cluster/internal/store"

	"rescind"
	"rescind/internal/storage/durable"
	_ "rescind/internal/testing/cleanenv"
)

// The disk drops a record some hours of running time after memory does. It keeps a record that memory dropped by a
// wrong clock, if the clock has been corrected meanwhile.
func TestDiskDropsLater(t *testing.T) {
	t.Parallel()
	start := rescind.Millis(1_790_000_000_000)
	run := func(c *diskClock, at rescind.Millis, d time.Duration) (end, dropped rescind.Millis) {
		for end = at.Add(d); at < end; at = at.Add(store.DropEvery) {
			dropped = max(dropped, c.advance(at, store.DropEvery))
		}
		return end, dropped
	}
	var c diskClock
	at, dropped := run(&c, start, diskLag+time.Hour)
	if dropped != 0 {
		t.Errorf("dropped up to %v within the first hours", dropped.Time())
	}
	at, dropped = run(&c, at, diskLag)
	if lag := time.Duration(at-dropped) * time.Millisecond; dropped == 0 || lag < diskLag || lag > 2*diskLag {
		t.Errorf("the disk is %v behind memory", lag)
	}
	for range 5 { // each start continues where the last process run ended
		c = diskClock{durable.Clock{ExpiryTime: c.ExpiryTime, Waiting: c.Waiting, Waited: c.Waited}}
		at, _ = run(&c, at, time.Hour)
	}
	before := at
	if _, dropped = run(&c, at.Add(24*time.Hour), 7*time.Hour); dropped > before { // a day ahead, and believed
		t.Errorf("a day ahead for seven hours, and dropped up to %v ahead", time.Duration(dropped-before)*time.Millisecond)
	}
	if _, dropped = run(&c, before.Add(7*time.Hour), 2*diskLag); dropped > before.Add(7*time.Hour+2*diskLag) {
		t.Error("after the clock was set right the disk drops by what it had shown before")
	}
	if c.advance(at, 72*time.Hour); c.Waited > diskLag {
		t.Error("a machine that was suspended for days counts them as running")
	}
}
