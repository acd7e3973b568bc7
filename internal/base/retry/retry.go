// Package retry paces operations that are retried until they succeed.
//
// The state machines in packages gossip and follow do not use it, because their simulators must be able to repeat
// every random choice.
package retry

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/cenkalti/backoff/v7"
)

// spread is the share by which a pause varies, so that clients that failed together do not retry together.
const spread = 0.1

// Backoff returns pauses that double from first up to most, each shortened by up to a fifth. It is
// not safe for concurrent use.
func Backoff(first, most time.Duration) backoff.BackOff {
	return &backoff.ExponentialBackOff{
		InitialInterval: first * 9 / 10, MaxInterval: most * 9 / 10, Multiplier: 2, RandomizationFactor: spread,
	}
}

// Jitter returns d, give or take a tenth.
func Jitter(d time.Duration) time.Duration {
	return d + time.Duration(float64(d)*spread*(2*rand.Float64()-1))
}

// Pause waits for d or until ctx ends, and reports whether ctx is still alive.
func Pause(ctx context.Context, d time.Duration) bool { return PauseUnless(ctx, d, nil) }

// PauseUnless is Pause, but also returns as soon as it can receive from early.
func PauseUnless(ctx context.Context, d time.Duration, early <-chan struct{}) bool {
	select {
	case <-time.After(d):
	case <-early:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
