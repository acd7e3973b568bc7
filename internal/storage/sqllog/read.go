package sqllog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"rescind"
	"rescind/internal/storage/durable"
	"rescind/internal/storage/sqldb"
	"rescind/internal/telemetry"
)

// readEvery is the interval between two reads of the log's tail.
const readEvery = 200 * time.Millisecond

// rowOverhead is about the size that a row takes in a table and its index, besides its data.
const rowOverhead = 100

// reader is the state of reading the log. The lane Log.reading guards it.
type reader struct {
	merge       func(records []rescind.Record, isCopy bool)
	isFollowing bool // Load has ended, so the list holds everything that this replica writes.

	history     int // The number grows whenever reading starts again at the first row.
	mustPrepare bool
	positions   positions

	// writeBackAt and copyAt are the times of the latest rows of kindWriteBack and kindCopy from other replicas.
	// seniorAt is the time of the latest such row that holds records and comes from a replica with a lower origin. If
	// several replicas write the list at once, the one with the lowest origin continues, and the others give way.
	writeBackAt, copyAt, seniorAt moment

	pass
}

// pass is what the reader has learned since it last started at the first row. readAgain resets it.
type pass struct {
	last  place // The reader has taken every row up to this one. The number is 0 before the first row.
	bytes int64 // This is the size of the rows that no copy replaces.

	// damaged is the number of the highest unreadable row, and missing is the highest number that has no row. Each is 0
	// if there is no such row, or if a copy replaces it.
	damaged, missing int64

	isUsed   bool // The log has a row other than a hello, so some replica has completed Load.
	hasHello bool // This replica has read its own hello.
	trim     *trim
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
}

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
	if f != nil && (NeedsOperator(f.cause) || now-f.since >= reportOutageAfter) {
		return f.cause
	}
	return nil
}

// ReadTrouble returns the error that has kept the replica from reading the log or from registering, or nil.
func (l *Log) ReadTrouble() error {
	now := l.cfg.Steady()
	return cmp.Or(
		l.failure.Load().lasting(now), l.ownRow.failure.Load().lasting(now), l.registry.failure.Load().lasting(now))
}

// poll reads the log to its end.
func (l *Log) poll(ctx context.Context) error {
	return l.reading.do(ctx, func() error {
		began := l.freshness.beginRead()
		l.failure.CompareAndSwap(nil, &failure{began, sqldb.ErrNoAnswer})
		err := l.readToEnd(ctx)
		if err == nil {
			r := &l.reader
			l.progress.Store(&progress{began, r.positions.snapshot(l.Peers()), r.bytes, r.trim, r.damaged, r.fault() != 0})
			l.failure.Store(nil)
		} else {
			l.failure.Store(&failure{l.failure.Load().since, err})
		}
		l.freshness.endRead(err)
		return err
	})
}

// These errors say why the reader's last row no longer leads to the end of the log.
var (
	errLost      = errors.New("the database has lost or changed rows")
	errCompacted = errors.New("the rows have been replaced by a copy")
)

func (l *Log) readToEnd(ctx context.Context) error {
	r := &l.reader
	for expected := l.unread.committed(); ; {
		if r.mustPrepare || l.missesTable.Load() {
			if err := l.prepare(ctx); err != nil {
				return err
			}
			r.mustPrepare = false
			l.ownRow.markMissing()
		}
		// Register before reading. If a logout did not see this registration, and so does not wait for this replica,
		// then that logout was committed before the read below, which finds it.
		l.keepRegistered(ctx)
		isComplete, err := l.readPage(ctx)
		if isComplete && l.unread.remove(expected...) {
			err = errLost
		}
		switch {
		case errors.Is(err, errLost), errors.Is(err, errCompacted):
			l.unread.remove(l.unread.committed()...) // The recovery writes their records back if necessary.
			l.readAgain(errors.Is(err, errLost))
		case err != nil:
			return err
		case isComplete:
			if rec := l.recovery.Load(); rec != nil && rec.finishReading() {
				signal(l.wake)
			}
			return nil
		default:
			l.failure.Store(&failure{l.cfg.Steady(), sqldb.ErrNoAnswer})
		}
	}
}

// readPage takes the next rows, and reports whether they reach the end of the log.
func (l *Log) readPage(ctx context.Context) (isComplete bool, err error) {
	r := &l.reader
	var row place
	var data []byte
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
	if err == nil && !isLinked {
		err = errLost
	}
	return err == nil && rows < step, err
}

// take processes the row after the reader's last one.
func (l *Log) take(row place, data []byte) error {
	r, rec := &l.reader, l.recovery.Load()
	plain, err := l.unseal(data)
	var e entry
	if err == nil {
		e, err = decodeEntry(plain)
	}
	if NeedsOperator(err) {
		return fmt.Errorf("row %d of rescind_log: %w", row.seq, err)
	}
	if row.seq > r.last.seq+1 {
		// A gap in the numbers can mean that replicas appended the rows below it to an empty table, and that a restore
		// then added the rows above it. A restored copy of the list lacks the records of the lower rows, but its
		// compaction deletes those rows. A recovery must therefore treat their records as lost, and append them again.
		if r.isFollowing && r.last.seq != 0 {
			if rec.hasReachedEnd() {
				return errLost
			}
			rec.first = nil
		}
		r.missing = row.seq - 1
	}
	r.last, r.bytes = row, r.bytes+int64(len(data))+rowOverhead
	if err != nil {
		r.damaged = row.seq
		if n := l.counters.skipped.Add(1); telemetry.ShouldLog(n) {
			l.cfg.Logger.Error("cannot decrypt a row of rescind_log", "seq", row.seq, "error", err, "so_far", n)
		}
		return nil
	}
	isOwn := e.origin == l.identity.Origin
	if isOwn {
		l.unread.remove(row.id)
	} else {
		r.positions.advance(e.position)
		l.noteWriter(e)
	}
	if len(e.records) > 0 && !(isOwn && r.isFollowing) {
		r.merge(e.records, e.kind == kindCopy || rec != nil)
	}
	if rec != nil {
		rec.note(e.records)
	}
	switch e.kind {
	case kindHello, kindRepairRequest:
		r.hasHello = r.hasHello || isOwn
		if !isOwn { // A new replica's clock and address matter at once.
			signal(l.registry.wanted)
		}
		if e.kind == kindRepairRequest && r.isFollowing && rec == nil {
			return errLost // Read the log again to find the fault that the author saw, and then append a copy.
		}
		return nil
	case kindCopyEnd:
		err = l.takeCopyEnd(row, e)
	}
	r.isUsed = true
	return err
}

// noteWriter notes when another replica has written the list or a part of it.
func (l *Log) noteWriter(e entry) {
	if e.kind != kindWriteBack && e.kind != kindCopy {
		return
	}
	r, at := &l.reader, moment{l.cfg.Steady(), true}
	isNew := r.hasHello && !r.isFollowing || r.isFollowing && l.recovery.Load().hasReachedEnd()
	if !isNew { // Only the author's clock says how old the row is.
		at.at -= max(0, l.cfg.Now().Sub(e.at.Time()))
	}
	if e.kind == kindWriteBack {
		r.writeBackAt = at
	} else {
		r.copyAt = at
	}
	if e.origin < l.identity.Origin && len(e.records) > 0 {
		r.seniorAt = at
	}
}

// fault returns the number of a damaged or missing row that no copy replaces, or 0.
func (p *pass) fault() int64 { return cmp.Or(p.damaged, p.missing) }
