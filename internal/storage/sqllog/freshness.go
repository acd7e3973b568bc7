package sqllog

import (
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"rescind/internal/telemetry"
)

// One rule decides whether a check waits:
//
//	A check waits for a fresh read, unless the database is late.
//
// A read is fresh if it is complete and began at most FreshFor before the check. The database becomes late when a read
// fails, when a check has waited for maxCheckWait, or when a read is slow soon after other trouble. It is late until a
// read is punctual.
//
// Frozen time says nothing about the database. So these durations count only the time in which the process runs. After
// a freeze, the database does not count as late, and the interrupted read counts as neither slow nor failed.

const (
	// FreshFor is how long a complete read stays fresh, counted from its beginning.
	FreshFor = 2 * readEvery

	// punctual is how long a read may take without being slow. A process that runs therefore knows that a read is slow
	// before the previous read has stopped being fresh.
	punctual = readEvery * 3 / 4

	maxCheckWait = 500 * time.Millisecond

	// probation is how long trouble is remembered. A database that is often slow delays checks only the first time.
	probation = 10 * time.Second

	// tickEvery is how often the process proves that it is running, while that matters.
	tickEvery = 20 * time.Millisecond

	// frozenAfter is how long the process may miss its ticks before it counts as frozen.
	frozenAfter = readEvery
)

// freshness applies the rule above. Its methods are safe for concurrent use, but reads must not overlap.
type freshness struct {
	steady       func() time.Duration
	explainDelay func() error
	log          *slog.Logger

	wanted chan struct{} // A signal makes the next read begin at once.
	waits  atomic.Uint64

	// deadline is the rule as one number: a check waits if it arrives after this time. While the database is late, each
	// tick moves the deadline to frozenAfter ahead. A frozen process misses its ticks, so its next check waits, whichever
	// goroutine wakes first. Only publishLocked writes this field.
	deadline atomic.Int64

	mu      sync.Mutex  // mu guards the fields below.
	changed sync.Cond   // The waiting checks wait for this.
	ticker  *time.Timer // The ticker runs during a read, while a check waits, and during a probation.

	isEnabled  bool
	freshUntil time.Duration
	waiting    int           // This many checks are waiting.
	wakeAt     time.Duration // The first of them gives up at this time on the clock ran.
	read       *currentRead  // The pointer is nil between reads.

	seenAt time.Duration // The process was running at this time.
	ran    time.Duration // This clock advances only while the process runs and the ticker runs.

	lateness   error  // This is why the database is late, or nil.
	troubleAt  moment // The database was last slow or late at this time.
	isReported bool   // The present lateness has been logged.
	reports    int
}

// currentRead is a read that has begun.
type currentRead struct {
	began       time.Duration // This time is on the steady clock.
	slowAt      time.Duration // This time is on the clock freshness.ran.
	spansFreeze bool
}

func (f *freshness) init(cfg Config, explainDelay func() error) {
	f.steady = cfg.Steady
	f.explainDelay = explainDelay
	f.log = cfg.Logger
	f.wanted = make(chan struct{}, 1)
	f.changed.L = &f.mu
	f.deadline.Store(math.MaxInt64)
}

// AwaitRead returns at once if a complete read began within FreshFor, or if the database is late. It then takes no lock
// and does not allocate. Otherwise it waits for a read, for at most 500 ms of running time.
func (l *Log) AwaitRead() {
	if now := l.cfg.Steady(); l.freshness.mustWait(now) {
		l.freshness.wait(now)
	}
}

// Waits returns how many calls of AwaitRead have waited.
func (l *Log) Waits() uint64 { return l.freshness.waits.Load() }

func (f *freshness) mustWait(arrived time.Duration) bool { return int64(arrived) > f.deadline.Load() }

func (f *freshness) wait(arrived time.Duration) {
	f.waits.Add(1)
	f.mu.Lock()
	defer f.mu.Unlock()

	f.advanceLocked()
	giveUpAt := f.ran + maxCheckWait
	f.waiting++
	f.publishLocked()

	for f.mustWait(arrived) {
		if f.ran >= giveUpAt {
			f.setLateLocked(f.explainDelay())
			f.publishLocked()
			break
		}
		if f.read == nil {
			signal(f.wanted)
		}
		f.wakeAt = min(f.wakeAt, giveUpAt)
		f.changed.Wait()
	}
	f.waiting--
}

// change applies an event, after it has brought the clocks up to date.
func (f *freshness) change(event func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.advanceLocked()
	event()
	f.publishLocked()
}

// enable lets checks wait from now on. The reads of a replica's start take long, so it forgets their lateness.
func (f *freshness) enable() {
	f.change(func() {
		f.isEnabled = true
		f.forgetLocked()
	})
}

// disable releases the waiting checks, and stops the ticker.
func (f *freshness) disable() {
	f.change(func() { f.isEnabled = false })
}

// beginRead notes that a read begins, and returns the time.
func (f *freshness) beginRead() (began time.Duration) {
	f.change(func() {
		began = f.seenAt
		f.read = &currentRead{began: began, slowAt: f.ran + punctual}
		select {
		case <-f.wanted: // This read is the wanted one.
		default:
		}
	})
	return began
}

// endRead takes the result of the read that has begun.
func (f *freshness) endRead(err error) {
	f.change(func() {
		read := f.read
		f.read = nil
		if err == nil {
			f.freshUntil = read.began + FreshFor
		} else {
			f.wakeLocked() // The checks may want another read.
		}

		switch {
		case read.spansFreeze:
		case err != nil:
			f.setLateLocked(err)
		case f.ran > read.slowAt:
			f.troubleAt = momentOf(f.seenAt)
		default:
			f.lateness = nil
		}
	})
}

func (f *freshness) tick() {
	f.change(func() {
		f.ticker = nil
		isSlow := f.read != nil && !f.read.spansFreeze && f.ran > f.read.slowAt
		if isSlow && f.isOnProbationLocked() {
			f.setLateLocked(f.explainDelay())
		}
	})
}

// advanceLocked notes that the process is running now, and notices whether it was frozen. A gap between two calls adds
// at most one tick to the running time, or 100 ms while a check waits. A gap of over frozenAfter counts as a freeze.
// The ticker is off only while a freeze would change nothing.
func (f *freshness) advanceLocked() {
	now := f.steady()
	unseen := now - f.seenAt
	f.seenAt = now
	limit := tickEvery
	if f.waiting > 0 { // A request is under way, so a late tick more likely means a busy machine than a freeze.
		limit = frozenAfter / 2
	}
	f.ran += min(unseen, limit)

	if unseen > frozenAfter {
		f.forgetLocked()
	}
}

// forgetLocked cancels all verdicts on the database.
func (f *freshness) forgetLocked() {
	f.lateness = nil
	f.troubleAt = moment{}
	if f.read != nil {
		f.read.spansFreeze = true
	}
}

func (f *freshness) isOnProbationLocked() bool {
	return f.lateness != nil || f.troubleAt.isAfter(f.seenAt-probation)
}

func (f *freshness) setLateLocked(cause error) {
	if f.lateness == nil {
		f.isReported = false
	}
	f.lateness = cause
	f.troubleAt = momentOf(f.seenAt)
}

// publishLocked derives the deadline and the ticker from the other fields.
func (f *freshness) publishLocked() {
	isLate := f.isEnabled && f.lateness != nil
	deadline := f.freshUntil
	switch {
	case !f.isEnabled:
		deadline = math.MaxInt64
	case isLate:
		deadline = max(deadline, f.seenAt+frozenAfter)
	}
	previous := f.deadline.Swap(int64(deadline))
	hasMoved := previous != int64(deadline)
	if hasMoved || f.ran >= f.wakeAt {
		f.wakeLocked()
	}

	isBusy := f.read != nil || f.waiting > 0
	needsTicks := f.isEnabled && (isBusy || f.isOnProbationLocked())
	switch {
	case needsTicks && f.ticker == nil:
		f.ticker = time.AfterFunc(tickEvery, f.tick)
	case !needsTicks && f.ticker != nil:
		if f.ticker.Stop() { // Otherwise the tick has begun, and clears the field itself.
			f.ticker = nil
		}
	}

	isStaleByNextTick := f.seenAt+tickEvery > f.freshUntil
	if isLate && isStaleByNextTick && !f.isReported {
		f.reportLocked()
	}
}

// wakeLocked wakes the waiting checks. Thousands may have queued up during a freeze, so waking them more often than
// necessary would starve the read for which they wait.
func (f *freshness) wakeLocked() {
	f.wakeAt = math.MaxInt64
	f.changed.Broadcast()
}

// reportLocked logs that checks are answered without a fresh read.
func (f *freshness) reportLocked() {
	f.isReported = true
	f.reports++
	if telemetry.ShouldLog(f.reports) {
		f.log.Warn("checks do not wait for the database while it is late; meanwhile a logout that gossip does not "+
			"deliver takes effect late", "error", f.lateness, "so_far", f.reports)
	}
}
