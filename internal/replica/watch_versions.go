package replica

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/internal/protocol/progress"
)

const (
	// MaxWaiting limits the callers that wait at the same time. A caller whose version the node already holds does not
	// count. A client that fills the limit with invented versions therefore blocks no ordinary check, and a node that
	// is not behind answers all other callers.
	MaxWaiting = 1000

	// maxWaitingEach limits the waiting calls of one caller; see rescind.ForCaller.
	maxWaitingEach = 32
)

// waiters counts the callers that wait for versions.
type waiters struct {
	mu  sync.Mutex
	all int
	by  map[string]int // those that are known by name

	// woken is closed by the next call of wake. It is nil if no caller has asked for it since the last call.
	woken chan struct{}
}

// enter reports whether one more caller may wait. That caller must call leave when it stops waiting.
func (w *waiters) enter(caller string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.all >= MaxWaiting || caller != "" && w.by[caller] >= maxWaitingEach {
		return false
	}
	w.all++
	if caller != "" {
		if w.by == nil {
			w.by = make(map[string]int)
		}
		w.by[caller]++
	}
	return true
}

func (w *waiters) len() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.all
}

func (w *waiters) leave(caller string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all--
	if caller == "" {
		return
	}
	if w.by[caller]--; w.by[caller] <= 0 {
		delete(w.by, caller)
	}
}

// next returns a channel that the next call of wake closes.
func (w *waiters) next() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.woken == nil {
		w.woken = make(chan struct{})
	}
	return w.woken
}

func (w *waiters) wake() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.woken != nil {
		close(w.woken)
		w.woken = nil
	}
}

// Versions lets callers wait for versions. It is not ready until the first Publish.
//
// If the node knows a version's origin, the caller waits until the node holds that origin's records up to the version.
//
// The node cannot know every origin, because each start of a replica without a disk makes a new one. For a version of
// an unknown origin, the caller waits until the node is up to date as of the time when the caller presented the
// version. The revocation was acknowledged before that time, so the staleness bound then covers it. An origin that is
// merely new becomes known during that wait, and its position then decides.
type Versions struct {
	// These fields come from the Config of the Replica.
	alive       context.Context
	staleness   func() (time.Duration, bool)
	hurry       func()
	keepsFormer bool
	knowsAll    bool

	reach     atomic.Pointer[reach]
	waiting   waiters
	sightings sightings

	Waits, Timeouts, Refused atomic.Uint64 // calls that waited, that timed out, and that exceeded MaxWaiting
}

// Publish reports how far the node holds each origin's stream, and wakes the waiting callers if a position has changed.
// held must be sorted by origin. Only one goroutine may call Publish.
func (v *Versions) Publish(held []progress.Stream) {
	last := v.reach.Load()
	if last.equals(held) {
		return
	}
	next := &reach{held: held}
	if last != nil && v.keepsFormer {
		next.former = last.formerAfter(held)
	}
	v.reach.Store(next)
	v.waiting.wake()
}

// BoundMoved wakes the waiting callers. The node calls it when its staleness bound may have advanced.
func (v *Versions) BoundMoved() { v.waiting.wake() }

// Waiting returns how many callers wait, of at most MaxWaiting.
func (v *Versions) Waiting() int { return v.waiting.len() }

// WaitFor returns nil once the node holds everything up to version, which may list several versions separated by
// commas. It waits for at most the duration most, and until ctx or the node ends. It can return *rescind.InvalidError,
// rescind.ErrBehind, ErrBusy beyond MaxWaiting calls or 32 of one caller, ErrNotReady before the first Publish, or the
// cause with which the node has ended.
func (v *Versions) WaitFor(ctx context.Context, version string, most time.Duration) error {
	versions, err := parseVersions(version)
	if err != nil {
		return err
	}
	r := v.reach.Load()
	if r == nil {
		return rescind.ErrNotReady
	}
	found := r.coverageOf(versions)
	if found == isHeld {
		return nil
	}

	caller := rescind.CallerOf(ctx)
	presentedAt := SteadyClock()
	if found == isUnknown {
		presentedAt = v.sightings.first(caller, version, presentedAt)
		if v.holds(versions, presentedAt) {
			return nil
		}
		if v.hurry != nil {
			v.hurry()
		}
	}

	if !v.waiting.enter(caller) {
		v.Refused.Add(1)
		return rescind.ErrBusy
	}
	defer v.waiting.leave(caller)
	v.Waits.Add(1)
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	return v.await(ctx, versions, presentedAt)
}

func (v *Versions) await(ctx context.Context, versions []Version, presentedAt time.Duration) error {
	for {
		woken := v.waiting.next() // Take the channel before the test, so that no later change goes unnoticed.
		if v.holds(versions, presentedAt) {
			return nil
		}
		select {
		case <-woken:
		case <-v.alive.Done():
			cause := context.Cause(v.alive)
			if errors.Is(cause, rescind.ErrClosed) {
				return cause
			}
			return fmt.Errorf("%w: %w", rescind.ErrUnavailable, cause)
		case <-ctx.Done():
			v.Timeouts.Add(1)
			return rescind.ErrBehind
		}
	}
}

// holds reports whether the node holds the revocations of versions that existed at the time presentedAt.
func (v *Versions) holds(versions []Version, presentedAt time.Duration) bool {
	if found := v.reach.Load().coverageOf(versions); found != isUnknown || v.knowsAll {
		return found == isHeld
	}
	now := SteadyClock() // Read the clock before the bound, so that their difference errs towards the past.
	bound, isKnown := v.staleness()
	isUpToDate := isKnown && now-bound >= presentedAt

	// Look again, because the messages that have advanced the bound may also have introduced the origin.
	return isUpToDate && v.reach.Load().coverageOf(versions) != isLacking
}
