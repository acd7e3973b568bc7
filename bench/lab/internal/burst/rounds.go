package burst

// Every refresh here is the first of its session, so it rotates the token.

import (
	"cmp"
	"context"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"rescind/bench/internal/measure"
	"rescind/guard/sessions"
)

const (
	// During a burst, a user logs out at this interval, and at most this many do.
	logoutEvery = 50 * time.Millisecond
	maxLogouts  = 60

	// A client repeats a refresh after a 503, at this interval and this often.
	retryAfter = time.Second
	maxRetries = 60
)

// timeBurst spreads a refresh of each client evenly over the given time, and records when the last has succeeded.
func (b *benchmark) timeBurst(ctx context.Context, c *contender, name string, within time.Duration) error {
	all := make([]sessions.Tokens, b.clients+maxLogouts)
	err := measure.Parallel(ctx, 2, len(all), func(i int) (err error) {
		all[i], err = c.loaded.login(ctx)
		return err
	})
	if err != nil {
		return err
	}

	finishLogouts := c.startLogouts(ctx, all[b.clients:])
	began := time.Now()
	dueAt := func(i int) time.Time { return began.Add(within * time.Duration(i) / time.Duration(b.clients)) }
	failures := make([]error, b.clients)
	_, err = measure.OnSchedule(ctx, b.clients, dueAt, func(i int, _ time.Time) {
		failures[i] = c.refreshPatiently(ctx, all[i])
	})
	b.r.Sample(c.figure(name+"_ms"), millisSince(began))
	return cmp.Or(err, cmp.Or(failures...), finishLogouts())
}

func (c *contender) refreshPatiently(ctx context.Context, tokens sessions.Tokens) error {
	for range maxRetries {
		if err := c.loaded.refresh(ctx, tokens); err != errBusy {
			return err
		}
		c.busyRefreshes.Add(1)
		measure.Sleep(ctx, retryAfter)
	}
	return errBusy
}

// startLogouts logs one user out after the other, at the two replicas in turn. finish waits for those that have begun.
func (c *contender) startLogouts(ctx context.Context, users []sessions.Tokens) (finish func() error) {
	var logouts errgroup.Group
	var starting sync.WaitGroup
	burst, endBurst := context.WithCancel(ctx)
	replicas := []replica{c.quiet, c.loaded}

	starting.Go(func() {
		for i, tokens := range users {
			logouts.Go(func() error { return c.logOutAndCheck(ctx, tokens, replicas[i%2], replicas[(i+1)%2]) })
			measure.Sleep(burst, logoutEvery)
			if burst.Err() != nil {
				return
			}
		}
	})
	return func() error {
		endBurst()
		starting.Wait()
		return logouts.Wait()
	}
}

// logOutAndCheck logs a user out at one replica, and at once presents the access token to the other.
func (c *contender) logOutAndCheck(ctx context.Context, tokens sessions.Tokens, at, other replica) error {
	c.logouts.Add(1)
	err := at.logout(ctx, tokens)
	if err == errBusy {
		c.busyLogouts.Add(1)
		return nil
	}
	if err != nil {
		return err
	}

	err = other.check(ctx, tokens)
	if err == errRefused || err == errBusy {
		return nil
	}
	if err == nil {
		c.leaked.Add(1)
	}
	return err
}

func millisSince(began time.Time) float64 { return time.Since(began).Seconds() * 1000 }
