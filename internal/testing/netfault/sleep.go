package netfault

import (
	"context"
	"time"
)

// Sleep waits for at least d, with microsecond precision on Linux. It returns false as soon as ctx has ended.
//
// In an idle process, Go's timers wake up to a millisecond late, which is as long as the delays that the benchmarks
// simulate and measure. A kernel timer wakes the goroutine as a network packet would, without spinning. It runs on real
// time, so Sleep does not work with testing/synctest.
func Sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	due := time.Now().Add(d)
	if sleepInKernel(ctx, d) {
		return true
	}

	select {
	case <-time.After(time.Until(due)):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
