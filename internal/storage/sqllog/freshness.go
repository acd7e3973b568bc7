package sqllog

import (
	"log/slog"
	"math"
	"time"

	"rescind/internal/base/telemetry"
	"rescind/internal/protocol/freshness"
)

// A check waits for a fresh read, unless the database is late; see package freshness.
//
// A read is fresh if it is complete and began at most leaseFor before the check. The database becomes late when a read
// fails, when a check has waited too long, or when a read is slow soon after other trouble. It is late until a read is
// punctual. A read that a freeze has interrupted counts as neither slow nor failed.
//
// A fresh read also gives a lease, if the replica was registered throughout. A logout waits only for the replicas that
// it finds registered, so without a lease it may return before the next read has found it.

const (
	// FreshFor is how long a logout waits for a replica that does not acknowledge it.
	FreshFor = freshness.Window

	// leaseFor is how long a complete read stays fresh, counted from its beginning. It allows for a writer whose clock
	// runs faster than this replica's by a thousandth.
	leaseFor = FreshFor - FreshFor/1000

	// punctual is how long a read may take without being slow. A process that runs therefore knows that a read is slow
	// before the previous read has stopped being fresh.
	punctual = readEvery * 3 / 4

	// hangsAfter is how long a read may take before the followers are told not to wait for it. By then a check would have
	// given up, but a parent may have no checks of its own.
	hangsAfter = readEvery + freshness.MaxWait

	// hurryAfterFailure is the pause between failing reads while strict checks wait.
	hurryAfterFailure = readEvery / 2

	// probation is how long trouble is remembered. A database that is often slow delays checks only the first time.
	probation = 10 * time.Second
)

// readFreshness is the database as a freshness.Source. Reads must not overlap.
type readFreshness struct {
	gate         *freshness.Gate
	explainDelay func() error
	log          *slog.Logger
	wanted       chan struct{} // A signal makes the next read begin at once.
	onLate       func()        // This function tells the followers not to wait. It runs under the gate's lock.

	// The gate's lock guards these fields.
	read       *currentRead  // The pointer is nil between reads.
	isHurried  bool          // A check waits for a read that has not begun.
	hurryFrom  time.Duration // No check hurries a read before this time on the steady clock.
	troubleAt  moment        // The database was last slow or late at this time.
	isReported bool          // The present lateness has been logged.
	reports    int
	noLease    error // This is why the latest complete read gave no lease, or nil.
	isClosed   bool
}

// currentRead is a read that has begun.
type currentRead struct {
	began           time.Duration // This time is on the steady clock.
	slowAt, hangsAt time.Duration // These times are on the clock freshness.State.Ran.
	spansFreeze     bool
}

func (f *readFreshness) init(cfg Config, explainDelay func() error, onLate func()) {
	f.gate = freshness.NewGate(cfg.Steady, f)
	f.explainDelay = explainDelay
	f.onLate = onLate
	f.log = cfg.Logger
	f.wanted = make(chan struct{}, 1)
}

// AwaitRead returns at once if a complete read began within FreshFor, or if the database is late. It then takes no lock
// and does not allocate. Otherwise it waits for a read, for at most 500 ms of running time.
func (l *Log) AwaitRead() { l.freshness.gate.Await() }

// AwaitReadFrom is AwaitRead for a check that has just read its time of arrival from the steady clock.
func (l *Log) AwaitReadFrom(arrived time.Duration) { l.freshness.gate.AwaitFrom(arrived) }

// AwaitLease reports whether a lease covers the call's arrival. The list then holds every logout that had returned
// before the call. It waits even for a late database, until the replica's lease has been expired for 1.1 s.
func (l *Log) AwaitLease(arrived time.Duration) bool { return l.freshness.gate.AwaitLease(arrived) }

// Promise returns nil while every check refuses the tokens whose logouts have returned, and otherwise the reason.
func (l *Log) Promise() (err error) {
	f := &l.freshness
	f.gate.Change(func(s *freshness.State) {
		switch {
		case !s.IsEnabled:
			err = errNotReading
		case s.Lateness != nil:
			err = s.Lateness
		case f.noLease != nil:
			err = f.noLease
		case s.Now > s.FreshUntil+freshness.MaxWait: // An idle replica has no check that gives up.
			err = f.explainDelay()
		}
	})
	return err
}

// Waits returns how many calls of AwaitRead and AwaitLease have waited.
func (l *Log) Waits() uint64 { return l.freshness.gate.Waits() }

// enable lets checks wait from now on. The reads of a replica's start take long, so it forgets their lateness.
func (f *readFreshness) enable() {
	f.gate.Change(func(s *freshness.State) {
		s.IsEnabled = true
		f.Forget(s)
	})
}

// close ends the lease for good, releases the waiting checks, and stops the ticker.
func (f *readFreshness) close() {
	f.gate.Change(func(s *freshness.State) {
		f.isClosed = true
		s.IsEnabled = false
		s.LeasedUntil = 0
	})
}

// beginRead notes that a read begins, and returns the time.
func (f *readFreshness) beginRead() (began time.Duration) {
	f.gate.Change(func(s *freshness.State) {
		began = s.Now
		f.read = &currentRead{began: began, slowAt: s.Ran + punctual, hangsAt: s.Ran + hangsAfter}
		f.isHurried = false
		select {
		case <-f.wanted: // This read is the wanted one.
		default:
		}
	})
	return began
}

// verdict is what a read has achieved.
type verdict struct {
	isComplete bool
	givesLease bool
	isLate     bool // The database is late, now that the read has ended.
}

// endRead takes the result of the read that has begun. The error noLease says why that read gives no lease, or is nil.
func (f *readFreshness) endRead(err, noLease error) (v verdict) {
	v.isComplete = err == nil
	f.gate.Change(func(s *freshness.State) {
		read := f.read
		f.read = nil
		if v.isComplete {
			s.FreshUntil = read.began + leaseFor
			f.noteLease(s, noLease)
			v.givesLease = noLease == nil && !f.isClosed
		}
		if v.givesLease {
			s.LeasedUntil = s.FreshUntil
		}

		switch {
		case read.spansFreeze:
		case err != nil:
			f.setLate(s, err)
			f.hurryFrom = s.Now + hurryAfterFailure
		case s.Ran > read.slowAt:
			f.troubleAt = momentOf(s.Now)
		default:
			s.Lateness = nil
		}
		v.isLate = s.IsEnabled && s.Lateness != nil
	})
	if err != nil {
		f.gate.Wake() // The checks may want another read.
	}
	return v
}

const noLeaseWarning = "this replica has no lease, so a token may pass here and at its followers just after its " +
	"logout, or checks get 503 where they are strict"

// noteLease logs when a running replica's reads stop giving leases.
func (f *readFreshness) noteLease(s *freshness.State, noLease error) {
	hasLostLease := s.IsEnabled && f.noLease == nil && noLease != nil
	if hasLostLease {
		f.log.Warn(noLeaseWarning, "error", noLease)
	}
	f.noLease = noLease
}

// Hurry asks for a read, unless one is under way.
func (f *readFreshness) Hurry(s *freshness.State) {
	f.isHurried = f.read == nil
	f.signalIfHurried(s)
}

func (f *readFreshness) signalIfHurried(s *freshness.State) {
	if f.isHurried && s.Now >= f.hurryFrom {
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
	f.signalIfHurried(s)

	isOnProbation := s.Lateness != nil || f.troubleAt.isAfter(s.Now-probation)
	isSlow := f.read != nil && !f.read.spansFreeze && s.Ran > f.read.slowAt
	if isSlow && isOnProbation {
		f.GiveUp(s)
	}
	if f.read != nil && s.Ran > f.read.hangsAt {
		f.read.hangsAt = math.MaxInt64
		f.onLate()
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
		f.onLate()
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
			"token may pass here after its logout, unless gossip delivers that logout; strict checks still wait, "+
			"and may get 503", "error", cause, "so_far", f.reports)
	}
}
