package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
)

// lifecycle tracks whether a node is starting, ready, closing, closed or failed.
//
// The states closed and failed are final. The node never becomes ready again after either. If a node both fails and is
// closed, Status and Node.Alive report whichever happened first. Only the event loop calls markReady.
// All other methods are safe for concurrent use.
type lifecycle struct {
	log *slog.Logger

	ready      atomic.Bool
	firstReady chan struct{} // This channel is closed when the node first becomes ready.
	readyAt    time.Duration // The node first became ready at this time. It is set before firstReady is closed.
	closing    atomic.Bool   // Shutdown has begun, so the node refuses new work.
	stopped    chan struct{} // This channel is closed once the event loop has stopped taking work.

	// The context alive is cancelled when the node is closed or fails, and its cause says which. From then on, Check
	// never returns Valid.
	alive context.Context
	end   context.CancelCauseFunc

	failOnce sync.Once
	failed   chan struct{}
	failure  error // The error that made the node fail. It is set before the channel failed is closed.
}

func newLifecycle(log *slog.Logger) *lifecycle {
	l := &lifecycle{log: log, firstReady: make(chan struct{}), stopped: make(chan struct{}), failed: make(chan struct{})}
	l.alive, l.end = context.WithCancelCause(context.Background())
	return l
}

func (l *lifecycle) isReady() bool   { return l.ready.Load() }
func (l *lifecycle) isClosing() bool { return l.closing.Load() }
func (l *lifecycle) beginClosing()   { l.closing.Store(true) }
func (l *lifecycle) markStopped()    { close(l.stopped) }

// hasBeenReady reports whether the node has been ready at any time since it started.
func (l *lifecycle) hasBeenReady() bool { return isClosed(l.firstReady) }

// markReady makes the node ready unless it is closed or has failed, and reports whether that was a change.
func (l *lifecycle) markReady() bool {
	if l.ready.Load() || l.alive.Err() != nil {
		return false
	}
	l.ready.Store(true)
	if l.alive.Err() != nil { // The node was closed or failed concurrently, so it must stay unready.
		l.ready.Store(false)
		return false
	}
	if !l.hasBeenReady() {
		l.readyAt = steady()
		close(l.firstReady)
	}
	return true
}

// fail puts the node into the failed state. Only the first call has an effect.
func (l *lifecycle) fail(err error) {
	l.failOnce.Do(func() {
		l.log.Error("the node has failed and accepts no more revocations", "error", err)
		l.failure = err
		close(l.failed)
		l.terminate(err)
	})
}

// terminate cancels the context l.alive and makes the node permanently unready.
func (l *lifecycle) terminate(cause error) {
	l.end(cause)
	// Clear l.ready only after cancelling the context. Otherwise a concurrent markReady could set it again.
	l.ready.Store(false)
}

// err returns the error that made the node fail, or nil.
func (l *lifecycle) err() error {
	if isClosed(l.failed) {
		return l.failure
	}
	return nil
}

// unavailable returns the error for requests to a failed node. It wraps rescind.ErrUnavailable, which tells callers
// to try another node.
func (l *lifecycle) unavailable() error {
	return fmt.Errorf("%w: %w", rescind.ErrUnavailable, l.err())
}

// endReasons returns the reason that Status shows for a closed or failed node, or nil while the node runs.
func (l *lifecycle) endReasons() []Reason {
	cause := context.Cause(l.alive)
	switch {
	case cause == nil:
		return nil
	case errors.Is(cause, rescind.ErrClosed):
		return []Reason{{Kind: ReasonClosed, Text: cause.Error()}}
	}
	return []Reason{{Kind: ReasonFailed, Text: cause.Error()}}
}
