// Package freshness holds checks back while a node's list may lack a logout that has been answered. Replicas with a
// database and their followers apply the same rule:
//
//	A check waits until the list is fresh, unless the list's source is late.
//
// The list is fresh if it holds everything that was committed [Window] before the check arrived. A logout that waits
// that long after its commit is therefore enforced by every later check. A source becomes late when a check has waited
// for [MaxWait]. Each [Source] has further rules of its own, and decides when its lateness ends.
//
// Frozen time says nothing about the source. So MaxWait counts only the time in which the process runs, and no source
// is late after a freeze.
package freshness

import (
	"math"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Window is how long a complete read of the database stays fresh, counted from its beginning.
	Window = 400 * time.Millisecond

	// MaxWait is the running time after which a check stops waiting.
	MaxWait = 500 * time.Millisecond

	// TickEvery is how often the process proves that it is running, while that matters.
	TickEvery = 20 * time.Millisecond

	// FrozenAfter is how long the process may miss its ticks before it counts as frozen.
	FrozenAfter = Window / 2
)

// State holds the values from which a Gate decides whether a check waits.
type State struct {
	// The Source sets these fields.
	IsEnabled  bool          // No check waits while this is false.
	FreshUntil time.Duration // The list is fresh for the checks that arrive by this time.
	Lateness   error         // This is why the source is late, or nil.

	// LeasedUntil is the end of the node's lease: a logout that the list lacks cannot return before this time. It is
	// at most FreshUntil. A fresh list has no lease if writers may not know that they must wait for this node.
	LeasedUntil time.Duration
	ExtraWait   time.Duration // A check waits this much longer than MaxWait before it gives up.

	// The Gate sets these fields.
	Now time.Duration // This is the time on the steady clock.
	Ran time.Duration // This clock advances only while the process runs and the Gate ticks.
}

// Source is what keeps a list fresh. The Gate calls its methods with the Gate's lock held, so they must not block.
type Source interface {
	// Hurry says that a check is waiting.
	Hurry()

	// GiveUp says that a check has waited for MaxWait. It must set the state's Lateness.
	GiveUp(*State)

	// Forget says that the process was frozen. It must cancel all verdicts on the source.
	Forget(*State)

	// Review follows every change and every tick. It reports whether the source needs ticks although it is not late.
	Review(*State) (needsTicks bool)
}

// Gate applies the package's rule. Its methods are safe for concurrent use.
type Gate struct {
	steady func() time.Duration
	source Source
	waits  atomic.Uint64

	// deadline is the rule as one number: a check waits if it arrives after this time. While the source is late, each
	// tick moves the deadline to FrozenAfter ahead. A frozen process misses its ticks, so its next check waits, whichever
	// goroutine wakes first. Only publishLocked writes this field.
	deadline atomic.Int64

	leasedUntil atomic.Int64 // This is a copy of State.LeasedUntil. Only publishLocked writes this field.

	mu      sync.Mutex  // mu guards the fields below, and the source.
	changed sync.Cond   // The waiting checks wait for this.
	ticker  *time.Timer // The ticker runs while a check waits, and while the source is late or needs ticks.
	state   State
	waiting int           // This many checks are waiting.
	wakeAt  time.Duration // The first of them gives up at this time on the clock State.Ran.
}

// NewGate returns a Gate that is not enabled. Its owner must disable it again, which stops its ticker.
func NewGate(steady func() time.Duration, source Source) *Gate {
	g := &Gate{steady: steady, source: source}
	g.changed.L = &g.mu
	g.deadline.Store(math.MaxInt64)
	return g
}

// Await returns at once if the list is fresh or its source is late. It then takes no lock and does not allocate.
// Otherwise it waits until one of the two is true.
func (g *Gate) Await() {
	if g.deadline.Load() == math.MaxInt64 { // Reading the clock would take as long as the rest of the check.
		return
	}
	if now := g.steady(); g.mustWait(now) {
		g.wait(now)
	}
}

// AwaitLease waits as Await does, and reports whether a lease covers a check that has just arrived, at the given time
// on the steady clock. The list then holds every logout that had returned by that time.
func (g *Gate) AwaitLease(arrived time.Duration) bool {
	if g.mustWait(arrived) {
		g.wait(arrived)
	}
	return int64(arrived) < g.leasedUntil.Load()
}

// Waits returns how many calls of Await and AwaitLease have waited.
func (g *Gate) Waits() uint64 { return g.waits.Load() }

func (g *Gate) mustWait(arrived time.Duration) bool { return int64(arrived) > g.deadline.Load() }

func (g *Gate) wait(arrived time.Duration) {
	g.waits.Add(1)
	g.mu.Lock()
	defer g.mu.Unlock()

	g.advanceLocked()
	giveUpAt := g.state.Ran + MaxWait + g.state.ExtraWait
	g.waiting++
	g.publishLocked()

	for g.mustWait(arrived) {
		if g.state.Ran >= giveUpAt {
			g.source.GiveUp(&g.state)
			g.publishLocked()
			break
		}
		g.source.Hurry()
		g.wakeAt = min(g.wakeAt, giveUpAt)
		g.changed.Wait()
	}
	g.waiting--
}

// Change brings the clocks up to date, and calls event with the lock held.
func (g *Gate) Change(event func(*State)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.advanceLocked()
	event(&g.state)
	g.publishLocked()
}

// Wake makes the waiting checks call Source.Hurry again.
func (g *Gate) Wake() {
	g.Change(func(*State) { g.wakeLocked() })
}

func (g *Gate) tick() {
	g.Change(func(*State) { g.ticker = nil })
}

// advanceLocked notes that the process is running now, and notices whether it was frozen. A gap between two calls adds
// at most one tick to the running time, or 100 ms while a check waits. A gap of over FrozenAfter counts as a freeze.
// The ticker is off only while a freeze would change nothing.
func (g *Gate) advanceLocked() {
	s := &g.state
	now := g.steady()
	unseen := now - s.Now
	s.Now = now
	limit := TickEvery
	if g.waiting > 0 { // A request is under way, so a late tick more likely means a busy machine than a freeze.
		limit = FrozenAfter / 2
	}
	s.Ran += min(unseen, limit)

	if unseen > FrozenAfter {
		g.source.Forget(s)
	}
}

// publishLocked derives the deadline and the ticker from the state.
func (g *Gate) publishLocked() {
	s := &g.state
	sourceNeedsTicks := g.source.Review(s)
	isLate := s.Lateness != nil

	deadline := s.FreshUntil
	switch {
	case !s.IsEnabled:
		deadline = math.MaxInt64
	case isLate:
		deadline = max(deadline, s.Now+FrozenAfter)
	}
	g.leasedUntil.Store(int64(s.LeasedUntil)) // A check that the new deadline lets through must see its lease.
	previous := g.deadline.Swap(int64(deadline))
	hasMoved := previous != int64(deadline)
	if hasMoved || s.Ran >= g.wakeAt {
		g.wakeLocked()
	}

	needsTicks := s.IsEnabled && (sourceNeedsTicks || isLate || g.waiting > 0)
	switch {
	case needsTicks && g.ticker == nil:
		g.ticker = time.AfterFunc(TickEvery, g.tick)
	case !needsTicks && g.ticker != nil:
		if g.ticker.Stop() { // Otherwise the tick has begun, and clears the field itself.
			g.ticker = nil
		}
	}
}

// wakeLocked wakes the waiting checks. Thousands may have queued up during a freeze, so waking them more often than
// necessary would starve the work for which they wait.
func (g *Gate) wakeLocked() {
	g.wakeAt = math.MaxInt64
	g.changed.Broadcast()
}
