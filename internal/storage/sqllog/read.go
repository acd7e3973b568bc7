package sqllog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"rescind"
	"rescind/internal/base/telemetry"
	"rescind/internal/storage/durable"
	"rescind/internal/storage/sqldb"
)

// readEvery is the interval between two reads of the log's tail.
const readEvery = FreshFor / 2

// rowOverhead is about the size that a row takes in a table and its index, besides its data.
const rowOverhead = 100

// reader is the state of reading the log. The lane Log.reading guards it.
type reader struct {
	merge       func(records []rescind.Record, isCopy bool)
	isFollowing bool // Load has ended, so the list holds everything that this replica writes.

	mustPrepare bool // The next read must first check the tables.
	positions   positions

	// noLease is why the latest page gives no lease, or nil.
	noLease error

	pass
}

// rewind makes the next read start at the first row.
func (r *reader) rewind() {
	r.pass = pass{}
	r.mustPrepare = true
}

// pass is what the reader has learned since it last started at the first row.
type pass struct {
	last  place // The reader has taken every row up to this one. The number is 0 before the first row.
	bytes int64 // This is the size of the rows that no copy replaces.

	// damaged is the number of the highest unreadable row, and missing is the highest number that has no row. Each is 0
	// if there is no such row, or if a copy replaces it.
	damaged, missing int64

	isUsed   bool  // The log has a row other than a hello, so it holds a list.
	hasHello bool  // This replica has read its own hello.
	trim     *trim // This belongs to the latest complete copy. It is nil if the reader has found none.
}

// moment is a time on the steady clock. The zero value means never.
type moment struct {
	at    time.Duration
	isSet bool
}

func momentOf(at time.Duration) moment { return moment{at: at, isSet: true} }

func (m moment) isAfter(t time.Duration) bool { return m.isSet && m.at > t }

// progress is the result of the latest complete read. It is immutable.
type progress struct {
	began     time.Duration // The list holds every record that was committed by this time.
	positions map[uint64]durable.Position
	bytes     int64
	trim      *trim
	damaged   int64
	isFaulty  bool // A row is damaged or missing, and no copy replaces it.
	isUsed    bool
}

// IsUsed reports whether the log holds a list, even one without records. Call it after Load.
func (l *Log) IsUsed() bool { return l.progress.Load().isUsed }

// HasGap reports whether rows are missing that no copy replaces. Only a visitor can load such a log.
func (l *Log) HasGap() bool { return l.progress.Load().isFaulty }

// Unreadable returns the number of a row that cannot be decrypted and that no copy replaces, or 0.
func (l *Log) Unreadable() int64 { return l.progress.Load().damaged }

// Held returns how many records the list holds of each replica that is registered or wrote recently. The list also
// holds every record that was committed by the time asOf. The caller must not change the map.
func (l *Log) Held() (_ map[uint64]durable.Position, asOf time.Duration) {
	p := l.progress.Load()
	return p.positions, p.began
}

// failure says since when some work has made no progress, and why.
type failure struct {
	since time.Duration
	cause error
}

// lasting returns the cause if it is worth a report. f may be nil.
func (f *failure) lasting(now time.Duration) error {
	if f == nil {
		return nil
	}
	isLong := now-f.since >= reportOutageAfter
	if isLong || NeedsOperator(f.cause) {
		return f.cause
	}
	return nil
}

// ReadTrouble returns the error that has kept the replica from reading the log or from registering, or nil.
func (l *Log) ReadTrouble() error {
	now := l.cfg.Steady()
	renewing, listing := l.Registry.failures()
	return cmp.Or(l.failure.Load().lasting(now), renewing.lasting(now), listing.lasting(now))
}

// Refusal returns the error with which a running database turns this replica away, as for a wrong password or a missing
// table. Other replicas may be using such a database. Refusal returns nil if the database is unreachable or read-only.
func (l *Log) Refusal() error {
	renewing, listing := l.Registry.failures()
	for _, f := range []*failure{l.failure.Load(), renewing, listing} {
		if f == nil || errors.Is(f.cause, sqldb.ErrReadOnly) {
			continue
		}
		if NeedsOperator(f.cause) || errors.Is(f.cause, sqldb.ErrNoTable) {
			return f.cause
		}
	}
	if err := l.db.ExplainDelay(); NeedsOperator(err) { // A read that waits for a full pool fails too late to say so.
		return err
	}
	return nil
}

// poll reads the log to its end.
func (l *Log) poll(ctx context.Context) error {
	return l.reading.do(ctx, func() error {
		began := l.freshness.beginRead()
		l.failure.CompareAndSwap(nil, &failure{since: began, cause: sqldb.ErrNoAnswer})

		err := l.readToEnd(ctx)
		if err == nil {
			l.publishProgress(began)
			l.failure.Store(nil)
		} else {
			since := l.failure.Load().since
			l.failure.Store(&failure{since: since, cause: err})
		}

		l.feedRead(l.freshness.endRead(err, l.reader.noLease))
		return err
	})
}

// publishProgress publishes the result of a complete read. The caller holds the lane for reading.
func (l *Log) publishProgress(began time.Duration) {
	r := &l.reader
	l.progress.Store(&progress{
		began:     began,
		positions: r.positions.snapshot(l.Registry.latest.Load()),
		bytes:     r.bytes,
		trim:      r.trim,
		damaged:   r.damaged,
		isFaulty:  r.isFaulty(),
		isUsed:    r.isUsed,
	})
}

// snapshot is a copy of what the reader knew after a complete read. It needs no lane.
type snapshot struct {
	pass
	recoveryHistory
}

// pollAndSnapshot reads the log to its end, and returns what the reader then knows.
func (l *Log) pollAndSnapshot(ctx context.Context) (s snapshot, err error) {
	if err := l.poll(ctx); err != nil {
		return snapshot{}, err
	}
	err = l.reading.do(ctx, func() error {
		s = snapshot{pass: l.reader.pass, recoveryHistory: l.recovery.copyOfHistory()}
		return nil
	})
	return s, err
}

// readToEnd reads pages until one reaches the end of the log. The caller holds the lane for reading.
func (l *Log) readToEnd(ctx context.Context) error {
	r := &l.reader
	expected := l.recovery.confirmedRows()
	for {
		if r.mustPrepare || l.missesTable.Load() || l.knownMismatch() != nil {
			err := l.prepare(ctx)
			if r.isFollowing { // The tables may have lost the registrations too.
				l.Registry.doubt()
			}
			if err != nil {
				return err
			}
			r.mustPrepare = false
			l.Registry.ownRow.markMissing()
		}

		// Register before reading. If a logout did not see this registration, and so does not wait for this replica,
		// then that logout was committed before the read below, which finds it.
		l.Registry.keepRegistered(ctx, !r.isFollowing)
		r.noLease = l.Registry.checkRegistered()
		if err := l.Registry.checkCapacity(!r.isFollowing); err != nil {
			return err
		}

		isComplete, err := l.readPage(ctx)
		r.noLease = cmp.Or(r.noLease, l.db.Lag())
		if isComplete {
			lacksOwnRow := l.recovery.forgetRows(expected...)
			if lacksOwnRow {
				err = errLost
			}
		}

		switch {
		case errors.Is(err, errLost), errors.Is(err, errCompacted):
			l.followers.noteRewind()
			l.beginRecovery(errors.Is(err, errLost))
		case err != nil:
			return err
		case isComplete:
			if canWriteBack := l.recovery.noteEndOfLog(); canWriteBack {
				signal(l.wake)
			}
			return nil
		default: // A page is progress, so the time without an answer starts again.
			l.failure.Store(&failure{since: l.cfg.Steady(), cause: sqldb.ErrNoAnswer})
		}
	}
}

// readPage takes the next rows, and reports whether they reach the end of the log.
func (l *Log) readPage(ctx context.Context) (isComplete bool, err error) {
	r := &l.reader
	var row place
	var data []byte

	// The page must begin with the reader's last row, if there is one. That links the page to the rows before it.
	isLinked := r.last.seq == 0
	rows, err := l.db.query(ctx, readRows, []any{r.last.seq}, []any{&row.seq, &row.id, &data}, func() error {
		switch {
		case isLinked:
			return l.take(row, data)
		case row.seq > r.last.seq:
			return errCompacted
		case row != r.last:
			return errLost
		}
		isLinked = true
		return nil
	})
	if err != nil {
		return false, err
	}
	if !isLinked {
		return false, errLost
	}
	return rows < step, nil
}

// take processes the row after the reader's last one.
func (l *Log) take(row place, data []byte) error {
	e, unreadable := l.decodeRow(data)
	if NeedsOperator(unreadable) {
		return fmt.Errorf("row %d of rescind_log: %w", row.seq, unreadable)
	}

	r := &l.reader
	if row.seq > r.last.seq+1 {
		isBetweenRows := r.last.seq != 0
		if r.isFollowing && isBetweenRows {
			if err := l.recovery.noteGap(); err != nil {
				return err
			}
		}
		r.missing = row.seq - 1
	}
	r.last = row
	r.bytes += int64(len(data)) + rowOverhead

	if unreadable != nil {
		r.damaged = row.seq
		if n := l.counters.skipped.Add(1); telemetry.ShouldLog(n) {
			l.cfg.Logger.Error("cannot decrypt a row of rescind_log", "seq", row.seq, "error", unreadable, "so_far", n)
		}
		return nil
	}
	if err := l.takeEntry(row, e); err != nil {
		return err
	}
	l.feedRow(row, e)
	return nil
}

func (l *Log) decodeRow(data []byte) (entry, error) {
	plain, err := l.cfg.unseal(data)
	if err != nil {
		return entry{}, err
	}
	return decodeEntry(plain)
}

// takeEntry processes the content of a readable row.
func (l *Log) takeEntry(row place, e entry) error {
	r := &l.reader
	isRecovering := l.recovery.isInProgress()
	isOwn := e.origin == l.identity.Origin
	if isOwn {
		l.recovery.forgetRows(row.id)
	} else {
		r.positions.advance(e.position)
		l.Registry.noteAuthor(e, l.isTakingNewRow(), l.ageOf(e))
		if e.kind == kindWriteBack || e.kind == kindCopy {
			l.recovery.noteOtherWriter(e, l.writtenAt(e), l.identity.Origin)
		}
	}

	isInList := isOwn && r.isFollowing
	if len(e.records) > 0 && !isInList {
		r.merge(e.records, l.isRepeat(e))
	}
	l.recovery.noteRecords(e.records)
	l.unlogged.noteLogged(e.records, l.cfg.Steady(), e.origin < l.identity.Origin)

	if e.kind == kindHello || e.kind == kindRepairRequest {
		if isOwn {
			r.hasHello = true
		}
		canRepair := r.isFollowing && !isRecovering
		if e.kind == kindRepairRequest && canRepair {
			return errLost // Read the log again to find the fault that the author saw, and then append a copy.
		}
		return nil
	}

	r.isUsed = true
	if e.kind == kindCopyEnd {
		l.takeCopyEnd(row, e)
	}
	return nil
}

// isRepeat reports whether the row that the reader is taking only repeats what earlier rows held.
//
// A row that is written back is not a repeat, even if the list has its records. A follower may have resumed from a row
// that was appended after the loss, and then lacks them.
func (l *Log) isRepeat(e entry) bool {
	if e.kind == kindWriteBack {
		return false
	}
	return e.kind == kindCopy || l.recovery.isRereading()
}

// isTakingNewRow reports whether the row that the reader is taking was written just now.
func (l *Log) isTakingNewRow() bool {
	if l.reader.isFollowing {
		return !l.recovery.isRereading()
	}
	return l.reader.hasHello
}

// writtenAt estimates when another replica wrote the row that the reader is taking.
func (l *Log) writtenAt(e entry) moment {
	now := l.cfg.Steady()
	if l.isTakingNewRow() {
		return momentOf(now)
	}
	return momentOf(now - l.ageOf(e)) // Only the author's clock says how old the row is.
}

// ageOf returns how long ago e was written, if its author's clock agrees with this replica's.
func (l *Log) ageOf(e entry) time.Duration { return max(0, l.cfg.Now().Sub(e.at.Time())) }

// isFaulty reports whether a row is damaged or missing, and no copy replaces it.
func (p *pass) isFaulty() bool { return p.damaged != 0 || p.missing != 0 }
