package sqllog

import (
	"log/slog"
	"time"

	"rescind/internal/freshness"
	"rescind/internal/telemetry"
)

// A check waits for a fresh read, unless the database is late; see package freshness.
//
// A read is fresh if it is complete and began at most FreshFor before the check. The database becomes late when a read
// fails, when a check has waited too long, or when a read is slow soon after other trouble. It is late until a read is
// punctual. A read that a freeze has interrupted counts as neither slow nor failed.

const (
	// FreshFor is how long a complete read stays fresh, counted from its beginning.
	FreshFor = freshness.Window

	// punctual is how long a read may take without being slow. A process that runs therefore knows that a read is slow
	// before the previous read has stopped being fresh.
	punctual = readEvery * 3 / 4

	// probation is how long trouble is remembered. A database that is often slow delays checks only the first time.
	probation = 10 * time.Second
)

// readFreshness is the database as a freshness.Source. Reads must not overlap.
type readFreshness struct {
	gate         *freshness.Gate
	explainDelay func() error
	log          *slog.Logger
	wanted       chan struct{} // A signal makes the next read begin at once.

	// The gate's lock guards these fields.
	read       *currentRead // The pointer is nil between reads.
	troubleAt  moment       // The database was last slow or late at this time.
	isReported bool         // The present lateness has been logged.
	reports    int
}

// currentRead is a read that has begun.
type currentRead struct {
	began       time.Duration // This time is on the steady clock.
	slowAt      time.Duration // This time is on the clock freshness.State.Ran.
	spansFreeze bool
}

func (f *readFreshness) init(cfg Config, explainDelay func() error) {
	f.gate = freshness.NewGate(cfg.Steady, f)
	f.explainDelay = explainDelay
	f.log = cfg.Logger
	f.wanted = make(chan struct{}, 1)
}

// AwaitRead returns at once if a complete read began within FreshFor, or if the database is late. It then takes no lock
// and does not allocate. Otherwise it waits for a read, for at most 500 ms of running time.
func (l *Log) AwaitRead() { l.freshness.gate.Await() }

// Waits returns how many calls of AwaitRead have waited.
func (l *Log) Waits() uint64 { return l.freshness.gate.Waits() }

// enable lets checks wait from now on. The reads of a replica's start take long, so it forgets their lateness.
func (f *readFreshness) enable() {
	f.gate.Change(func(s *freshness.State) {
		s.IsEnabled = true
		f.Forget(s)
	})
}

// disable releases the waiting checks, and stops the ticker.
func (f *readFreshness) disable() {
	f.gate.Change(func(s *freshness.State) { s.IsEnabled = false })
}

// beginRead notes that a read begins, and returns the time.
func (f *readFreshness) beginRead() (began time.Duration) {
	f.gate.Change(func(s *freshness.State) {
		began = s.Now
		f.read = &currentRead{began: began, slowAt: s.Ran + punctual}
		select {
		case <-f.wanted: // This read is the wanted one.
		default:
		}
	})
	return began
}

// endRead takes the result of the read that has begun, and reports whether the database is then late.
func (f *readFreshness) endRead(err error) (isLate bool) {
	f.gate.Change(func(s *freshness.State) {
		read := f.read
		f.read = nil
		if err == nil {
			s.FreshUntil = read.began + FreshFor
		}

		switch {
		case read.spansFreeze:
		case err != nil:
			f.setLate(s, err)
		case s.Ran > read.slowAt:
			f.troubleAt = momentOf(s.Now)
		default:
			s.Lateness = nil
		}
		isLate = s.IsEnabled && s.Lateness != nil
	})
	if err != nil {
		f.gate.Wake() // The checks may want another read.
	}
	return isLate
}

// Hurry asks for a read, unless one is under way.
func (f *readFreshness) Hurry() {
	if f.read == nil {
		signal(f.wanted)
	}
}

// GiveUp makes the database late.
func (f *readFreshness) GiveUp(s *freshness.State) { f.setLate(s, f.explainDelay()) }

// Forget cancels all verdicts on the database.
func (f *readFreshness) Forget(s *freshness.State) {
	s.Lateness = nil
	f.troubleAt = moment{}
	if f.read != nil {
		f.read.spansFreeze = true
	}
}

// Review judges the read that is under way. The ticks run during a read and during a probation.
func (f *readFreshness) Review(s *freshness.State) (needsTicks bool) {
	isOnProbation := s.Lateness != nil || f.troubleAt.isAfter(s.Now-probation)
	isSlow := f.read != nil && !f.read.spansFreeze && s.Ran > f.read.slowAt
	if isSlow && isOnProbation {
		f.GiveUp(s)
	}

	isLate := s.IsEnabled && s.Lateness != nil
	isStaleByNextTick := s.Now+freshness.TickEvery > s.FreshUntil
	if isLate && isStaleByNextTick && !f.isReported {
		f.report(s.Lateness)
	}
	return f.read != nil || isOnProbation
}

func (f *readFreshness) setLate(s *freshness.State, cause error) {
	if s.Lateness == nil {
		f.isReported = false
	}
	s.Lateness = cause
	f.troubleAt = momentOf(s.Now)
}

// report logs that checks are answered without a fresh read.
func (f *readFreshness) report(cause error) {
	f.isReported = true
	f.reports++
	if telemetry.ShouldLog(f.reports) {
		f.log.Warn("reads are slow or failing, so checks do not wait for the database; until it recovers, a "+
			"token may pass here after its logout, unless gossip delivers that logout", "error", cause, "so_far", f.reports)
	}
}
