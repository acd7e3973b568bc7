// Package freshness holds checks back while a node's list may lack a logout that has been answered. Replicas with a
// database and their followers apply the same rule:
//
//	A check waits until the list is fresh, unless the list's source is late.
//
// The list is fresh if it holds everything that was committed [Window] before the check arrived. A logout that waits
// that long after its commit is therefore enforced by every later check. A source becomes late when a check has waited
// for [MaxWait]. Each [Source] has further rules of its own, and decides when its lateness ends.
//
// A strict check fails without a lease, so lateness does not end its wait:
//
//	A strict check waits until a lease covers it, unless the node's lease has been expired for [LeaseWait].
//
// Frozen time says nothing about the source. So both waits count only the time in which the process runs, and no source
// is late after a freeze.
package freshness

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Window is how long a complete read of the database stays fresh, counted from its beginning.
	Window = 400 * time.Millisecond

	// MaxWait is the running time after which a check stops waiting.
	MaxWait = 500 * time.Millisecond

	// LeaseWait is how long after the end of the node's lease a strict check stops waiting. The proxies in deploy/recipes
	// give up on a check after 1.2 s, so no check may wait longer.
	LeaseWait = 1100 * time.Millisecond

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

	awakeAt time.Duration // The Gate was enabled, or the latest freeze ended, at this time on the clock Ran.
}

// ExpiredFor returns for how long a lease that ends at until has been expired. The count starts again after a freeze,
// and when the Gate is enabled.
func (s *State) ExpiredFor(until time.Duration) time.Duration {
	return min(s.Now-until, s.Ran-s.awakeAt)
}

// Source is what keeps a list fresh. The Gate calls its methods with the Gate's lock held, so they must not block.
type Source interface {
	// Hurry says that a check is waiting.
	Hurry(*State)

	// GiveUp says that a check has stopped waiting, although the list is not fresh. It must set the state's Lateness.
	GiveUp(*State)

	// Forget says that the process was frozen. It must cancel all verdicts on the source.
	Forget(*State)

	// Review follows every change and every tick. It reports whether the source needs ticks although it is not late.
	Review(*State) (needsTicks bool)
}

// Gate applies the package's rules. Its methods are safe for concurrent use.
type Gate struct {
	steady func() time.Duration
	source Source
	waits  atomic.Uint64

	fresh, leased barrier      // Strict checks wait at the second barrier, and all others at the first.
	leasedUntil   atomic.Int64 // This is a copy of State.LeasedUntil. Only publishLocked writes this field.

	mu      sync.Mutex  // mu guards the fields below, the barriers and the source.
	ticker  *time.Timer // The ticker runs while a check waits or would wait, and while the source is late or needs ticks.
	state   State
	waiting int // This many checks are waiting.
}

// NewGate returns a Gate that is not enabled. Its owner must disable it again, which stops its ticker.
func NewGate(steady func() time.Duration, source Source) *Gate {
	g := &Gate{steady: steady, source: source}
	g.fresh.init(&g.mu)
	g.leased.init(&g.mu)
	return g
}

// Await returns at once if the list is fresh or its source is late. It then takes no lock and does not allocate.
// Otherwise it waits until one of the two is true.
func (g *Gate) Await() {
	if g.fresh.deadline.Load() == never { // Reading the clock would take as long as the rest of the check.
		return
	}
	g.AwaitFrom(g.steady())
}

// AwaitFrom is Await for a check that has just read its time of arrival from the steady clock.
func (g *Gate) AwaitFrom(arrived time.Duration) {
	if g.fresh.stops(arrived) {
		g.wait(&g.fresh, arrived)
	}
}

// AwaitLease is the wait of a strict check that has just arrived, at the given time on the steady clock. It reports
// whether a lease covers that time. The list then holds every logout that had returned before the check.
//
// AwaitLease takes no lock and does not allocate in two cases: a lease covers the check, or all checks have stopped
// waiting. If it has given up on a lease, the source is late or the list is fresh, so Await returns at once.
func (g *Gate) AwaitLease(arrived time.Duration) bool {
	if g.hasLease(arrived) {
		return true
	}
	if g.leased.stops(arrived) || g.fresh.stops(arrived) {
		g.wait(&g.leased, arrived)
	}
	return g.hasLease(arrived)
}

func (g *Gate) hasLease(arrived time.Duration) bool { return int64(arrived) < g.leasedUntil.Load() }

// Waits returns how many calls of Await and AwaitLease have waited.
func (g *Gate) Waits() uint64 { return g.waits.Load() }

// wait holds a check back at b. The check's own limit holds even if repeated freezes keep the barrier closed.
func (g *Gate) wait(b *barrier, arrived time.Duration) {
	g.waits.Add(1)
	g.mu.Lock()
	defer g.mu.Unlock()

	g.advanceLocked()
	giveUpAt := g.state.Ran + MaxWait + g.state.ExtraWait
	if b == &g.leased {
		giveUpAt = g.state.Ran + LeaseWait
	}
	g.waiting++
	g.publishLocked()

	for b.stops(arrived) && g.state.Ran < giveUpAt {
		g.source.Hurry(&g.state)
		b.sleepLocked(giveUpAt)
	}
	if g.fresh.stops(arrived) {
		g.source.GiveUp(&g.state)
		g.publishLocked()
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
	g.Change(func(*State) {
		g.fresh.wakeLocked()
		g.leased.wakeLocked()
	})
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

	if !s.IsEnabled {
		s.awakeAt = s.Ran
	}
	if unseen > FrozenAfter {
		s.awakeAt = s.Ran
		g.source.Forget(s)
	}
}

// publishLocked derives the deadlines and the ticker from the state.
func (g *Gate) publishLocked() {
	s := &g.state
	sourceNeedsTicks := g.source.Review(s)
	isLate := s.Lateness != nil
	isLeaseLost := s.ExpiredFor(s.LeasedUntil) >= LeaseWait

	g.leasedUntil.Store(int64(s.LeasedUntil)) // A check that a new deadline lets through must see its lease.
	g.fresh.moveLocked(s, s.FreshUntil, isLate)
	g.leased.moveLocked(s, s.LeasedUntil-1, isLeaseLost) // A lease does not cover its own end.

	lacksLease := s.Now >= s.LeasedUntil
	needsTicks := s.IsEnabled && (sourceNeedsTicks || isLate || lacksLease || g.waiting > 0)
	switch {
	case needsTicks && g.ticker == nil:
		g.ticker = time.AfterFunc(TickEvery, g.tick)
	case !needsTicks && g.ticker != nil:
		if g.ticker.Stop() { // Otherwise the tick has begun, and clears the field itself.
			g.ticker = nil
		}
	}
}
