package measure

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// OpenLoop calls f for 0 to n-1 at a fixed rate, each in a goroutine of its own, and
// returns when all have returned. It waits for none before it starts the next
// (open loop): a system that is slow does not get less to do. f is told when
// the call was due. If ctx ends, started is how many there were.
func OpenLoop(ctx context.Context, rate, n int, f func(i int, due time.Time)) (started int, err error) {
	clock, err := newPreciseTimer()
	if err != nil {
		return 0, err
	}
	defer clock.close()
	var calls sync.WaitGroup
	defer calls.Wait()
	start := time.Now()
	for i := range n {
		due := start.Add(time.Duration(i) * time.Second / time.Duration(rate))
		clock.nap(time.Until(due))
		if ctx.Err() != nil {
			return i, ctx.Err()
		}
		calls.Go(func() { f(i, due) })
	}
	return n, nil
}

// Sleep waits for d, or until ctx ends.
func Sleep(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}

// WaitUntil polls until ok, for a minute at most.
func WaitUntil(ctx context.Context, ok func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for !ok() {
		if Sleep(ctx, time.Millisecond); ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return nil
}

// Every calls f at each tick, in one goroutine, until stop is called. Stop waits for f, and may be called again.
func Every(d time.Duration, f func()) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for tick := time.Tick(d); ; f() {
			select {
			case <-ctx.Done():
				return
			case <-tick:
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// Parallel calls f for 0 to n-1 in so many goroutines. It gives up when a call fails or ctx ends, waits for the
// calls under way, and returns the first error.
func Parallel(ctx context.Context, goroutines, n int, f func(i int) error) error {
	group, ctx := errgroup.WithContext(ctx)
	var next atomic.Int64
	for range min(goroutines, n) {
		group.Go(func() error {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				if err := cmp.Or(f(i), ctx.Err()); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return group.Wait()
}
