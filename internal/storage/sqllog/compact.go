package sqllog

import (
	"context"
	"errors"
	"iter"
	"math/rand/v2"
	"time"

	"rescind"
	"rescind/internal/base/retry"
)

const (
	// minCompacted is the size below which the log is left alone, however short the list is.
	minCompacted = 16 << 10

	// trimAfter is how long rows are kept after a copy has replaced them. A replica that falls further behind must read
	// the whole log again.
	trimAfter = time.Minute

	// stepPause separates the statements of a compaction, so that it leaves the database to the application.
	stepPause = 5 * time.Millisecond
)

// trim is the pending deletion of the rows that a copy replaces. It is immutable.
type trim struct {
	covers int64         // The copy replaces the rows up to this number.
	anchor place         // A table that contains this row contains the whole copy.
	due    time.Duration // This replica deletes the rows at this time on the steady clock.
}

// takeCopyEnd processes the row that completes a copy. The caller holds the lane for reading.
func (l *Log) takeCopyEnd(row place, e entry) {
	end := e.end
	isInOrder := end.covers < end.anchor.seq && end.anchor.seq < row.seq
	if !isInOrder {
		return // The table was restored just before this row was written.
	}

	r := &l.reader
	for _, p := range end.positions {
		r.positions.advance(p)
	}
	if r.damaged <= end.covers {
		r.damaged = 0
	}
	if r.missing <= end.covers {
		r.missing = 0
	}
	r.bytes = end.bytes

	isOwn := e.origin == l.identity.Origin
	wait := trimAfter - l.ageOf(e)
	if !isOwn { // Step in only if the author has stopped.
		wait += trimAfter/12 + rand.N(trimAfter/2)
	}
	r.trim = &trim{covers: end.covers, anchor: end.anchor, due: l.cfg.Steady() + wait}
	l.recovery.noteCopyEnd()
}

// Compact replaces the log with the records of list that have not expired at now. Unlike the compaction in the
// background, it does not wait for slow readers.
func (l *Log) Compact(ctx context.Context, list List, now rescind.Millis) error {
	ctx, cancel := l.whileOpen(ctx)
	defer cancel()

	previous := l.progress.Load().trim
	if err := l.copyList(ctx, list, max(now, 0), previous); err != nil {
		return err
	}
	if t := l.progress.Load().trim; t != nil {
		return l.deleteReplaced(ctx, t)
	}
	return nil
}

// CloseGap gives up the rows that the log lacks. It appends a copy of list, which replaces all earlier rows.
func (l *Log) CloseGap(ctx context.Context, list List) error {
	ctx, cancel := l.whileOpen(ctx)
	defer cancel()

	if err := l.copyList(ctx, list, 0, l.progress.Load().trim); err != nil {
		return err
	}
	if l.HasGap() {
		return errors.New("another program was writing a copy of the list, and rescind_log still has a gap")
	}
	return nil
}

// copyList appends a copy of the list. previous identifies the latest copy that the caller knows. copyList gives up
// without an error if another replica is writing a copy or has completed a later one, or if the log loses rows
// meanwhile.
func (l *Log) copyList(ctx context.Context, list List, now rescind.Millis, previous *trim) error {
	began := l.cfg.Steady()
	before, err := l.pollAndSnapshot(ctx) // The list now holds all records up to before.last.
	if err != nil {
		return err
	}
	hasLaterCopy := before.trim != previous
	isOtherCopying := before.copyAt.isAfter(began - otherWriterTimeout)
	if hasLaterCopy || isOtherCopying {
		return nil
	}

	var after snapshot
	for part := range partsOf(list, now) {
		if err := l.append(ctx, entry{kind: kindCopy, records: part}); err != nil {
			return err
		}
		after, err = l.pollAndSnapshot(ctx)
		if err != nil {
			return err
		}

		mayLackParts := after.rescans != before.rescans
		hasLaterCopy := after.trim != previous
		isOthersTurn := after.lowerOriginWroteAt.isAfter(began)
		if mayLackParts || hasLaterCopy || isOthersTurn {
			return nil
		}
		retry.Pause(ctx, stepPause)
	}
	return l.completeCopy(ctx, before, after)
}

// completeCopy appends the row that ends a copy, and reads that row back. The snapshots are from before the copy's
// first part and after its last.
func (l *Log) completeCopy(ctx context.Context, before, after snapshot) error {
	end := copyEnd{
		covers: before.last.seq,
		anchor: after.last,
		bytes:  after.bytes - before.bytes,
	}
	err := l.reading.do(ctx, func() error {
		end.positions = l.reader.positions.oldestFirst()
		return nil
	})
	if err != nil {
		return err
	}

	if err := l.append(ctx, entry{kind: kindCopyEnd, end: end}); err != nil {
		return err
	}
	return l.poll(ctx)
}

// partsOf yields the records of list that have not expired at now, one row at a time. It yields at least one part,
// which may be empty. A part is valid until the next one.
func partsOf(list List, now rescind.Millis) iter.Seq[[]rescind.Record] {
	return func(yield func([]rescind.Record) bool) {
		var part []rescind.Record
		for r := range list.All() {
			if len(part) == maxRecords {
				if !yield(part) {
					return
				}
				part = part[:0]
			}
			if !r.IsPastRetention(now) {
				part = append(part, r)
			}
		}
		yield(part)
	}
}

// deleteReplaced deletes the rows that a copy replaces, in small steps. Each step requires the copy's anchor, because
// the table may have been restored since. The anchor is above the deleted rows, so the highest row stays.
func (l *Log) deleteReplaced(ctx context.Context, t *trim) error {
	for {
		var first int64
		if _, err := l.lookUp(ctx, firstRow, nil, &first); err != nil {
			return err
		}
		if first > t.covers {
			return nil
		}

		upTo := min(first+step-1, t.covers)
		deleted, err := l.write(ctx, deleteRows, upTo, t.anchor.seq, t.anchor.id)
		if err != nil || deleted == 0 {
			return err
		}
		retry.Pause(ctx, stepPause)
	}
}
