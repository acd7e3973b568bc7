package freshness

import (
	"math"
	"sync"
	"sync/atomic"
	"time"
)

const never = math.MaxInt64

// A barrier makes checks wait. Each of the package's two rules has one. The methods whose names end in Locked need the
// Gate's lock.
type barrier struct {
	// deadline is the rule as one number: a check waits if it arrives after this time. While waiting is futile, each tick
	// moves the deadline to FrozenAfter ahead. A frozen process misses its ticks, so its next check waits, whichever
	// goroutine wakes first.
	deadline atomic.Int64

	changed sync.Cond     // The waiting checks wait for this.
	wakeAt  time.Duration // The first of them gives up at this time on the clock State.Ran.
}

func (b *barrier) init(mu *sync.Mutex) {
	b.changed.L = mu
	b.deadline.Store(never)
}

// stops reports whether a check that has arrived at the given time must wait.
func (b *barrier) stops(arrived time.Duration) bool { return int64(arrived) > b.deadline.Load() }

// moveLocked sets the deadline. If isFutile is true, no check waits.
func (b *barrier) moveLocked(s *State, deadline time.Duration, isFutile bool) {
	switch {
	case !s.IsEnabled:
		deadline = never
	case isFutile:
		deadline = max(deadline, s.Now+FrozenAfter)
	}

	previous := b.deadline.Swap(int64(deadline))
	hasMoved := previous != int64(deadline)
	if hasMoved || s.Ran >= b.wakeAt {
		b.wakeLocked()
	}
}

// sleepLocked waits for a change, at most until the time giveUpAt on the clock State.Ran.
func (b *barrier) sleepLocked(giveUpAt time.Duration) {
	b.wakeAt = min(b.wakeAt, giveUpAt)
	b.changed.Wait()
}

// wakeLocked wakes the waiting checks. Thousands may have queued up during a freeze, so waking them more often than
// necessary would starve the work for which they wait.
func (b *barrier) wakeLocked() {
	b.wakeAt = never
	b.changed.Broadcast()
}
