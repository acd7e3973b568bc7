package measure

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"rescind/internal/testing/netfault"
)

// OpenLoop calls f for 0 to n-1 at a fixed rate, each call in its own goroutine, and returns when all calls have
// returned. A call starts on schedule even if earlier calls are still running, so a slow system does not get less load.
// f receives the time at which its call was due. If ctx ends early, OpenLoop returns its error.
func OpenLoop(ctx context.Context, rate, n int, f func(i int, due time.Time)) error {
	start := time.Now()
	return OnSchedule(ctx, n, func(i int) time.Time {
		return start.Add(time.Duration(i) * time.Second / time.Duration(rate))
	}, f)
}

// OnSchedule is like OpenLoop for any schedule. The times that dueAt returns must not decrease.
func OnSchedule(ctx context.Context, n int, dueAt func(i int) time.Time, f func(i int, due time.Time)) error {
	var calls sync.WaitGroup
	defer calls.Wait()
	for i := range n {
		due := dueAt(i)
		if !netfault.Sleep(ctx, time.Until(due)) {
			return ctx.Err()
		}
		calls.Go(func() { f(i, due) })
	}
	return nil
}

// Sleep waits for d, or until ctx ends.
func Sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// WaitUntil polls until ok returns true. It fails after a minute, or when ctx ends.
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

// Every calls f every d in one goroutine, until stop is called. stop waits for a running call and may be called twice.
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

// Parallel calls f for 0 to n-1 in the given number of goroutines. If a call fails or ctx ends, Parallel waits for the
// running calls and returns the first error.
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
