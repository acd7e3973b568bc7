package store

import (
	"context"
	"time"

	"rescind"
	"rescind/internal/replica"
	"rescind/internal/storage/durable"
)

// This file has what the durable stores share to expire their records.

// Every calls f at the given interval until ctx ends.
func Every(ctx context.Context, interval time.Duration, f func()) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			f()
		}
	}
}

// LoadCutoff returns the cutoff time for loading: a starting node skips the stored records that expired before it. The
// node cannot tell yet whether its wall clock is right, so the cutoff is the earlier of the wall clock and the last
// trusted time that the node stored. If the wall clock has been set back, the node thus reloads any records that it
// expired too early and that are still in the storage.
func LoadCutoff(stored durable.Clock, now time.Time) rescind.Millis {
	return min(stored.ExpiryTime, rescind.MillisOf(now))
}

// The interval between deletions of expired records starts at firstDrop and doubles up to DropEvery.
//
// The early intervals are short because each deletion also saves the progress of a wait: after the wall clock jumps
// forward, the node waits before it trusts the new time (see gossip.ClockTrials). With doubling intervals, a crash
// loses at most about half of the time that the node has waited since it started.
const (
	firstDrop = time.Second
	DropEvery = time.Minute
)

// DropPeriodically calls the given function at growing intervals, until that function fails or ctx ends. It passes the
// time since the previous call. When ctx ends, it makes one last call.
func DropPeriodically(ctx context.Context, drop func(elapsed time.Duration) error) error {
	interval := firstDrop
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for last := replica.SteadyClock(); ; {
		select {
		case <-ctx.Done():
			_ = drop(replica.SteadyClock() - last) // Close reports a failed disk, so this error can be ignored.
			return nil
		case <-ticker.C:
		}
		now := replica.SteadyClock()
		if err := drop(now - last); err != nil {
			return err
		}
		last = now
		interval = min(2*interval, DropEvery)
		ticker.Reset(interval)
	}
}
