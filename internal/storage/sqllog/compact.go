package sqllog

import (
	"context"
	"fmt"
	"iter"
	"math/rand/v2"
	"time"

	"rescind"
	"rescind/internal/recordfmt"
	"rescind/internal/retry"
	"rescind/internal/telemetry"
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
	covers int64
	anchor place
	due    time.Duration
}

// takeCopyEnd processes the row that completes a copy. The caller holds the lane for reading.
func (l *Log) takeCopyEnd(row place, e entry) error {
	r, end := &l.reader, e.end
	if end.covers >= end.anchor.seq || end.anchor.seq >= row.seq {
		return nil // The table was restored just before this row was written.
	}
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

	hasEndedRequest := l.recovery.noteCopyEnd()
	if hasEndedRequest && !isOwn {
		return errCompacted // The author's list may lack the records for which this replica wanted a copy.
	}
	return nil
}

// maintenance is the state of the background work on the tables. One goroutine owns it.
type maintenance struct {
	*Log
	list List

	trimmed   *trim          // This deletion is done.
	tidyAt    time.Duration  // The expired rows are deleted next at this time.
	recordAt  time.Duration  // The settings are recorded next at this time.
	expiredAt rescind.Millis // The list may lack the records that had expired by this time.
}

// maintain repairs, compacts and tidies the tables until ctx ends. An idle replica sends up to five statements a minute
// for that.
func (l *Log) maintain(ctx context.Context, list List) {
	m := maintenance{
		Log: l, list: list, tidyAt: l.cfg.Steady() + 5*time.Second,
		recordAt:  l.cfg.Steady() + recordSettingsEvery,
		expiredAt: min(l.Clock().Confirmed, rescind.MillisOf(l.cfg.Now())),
	}
	pauses, failures := retry.Backoff(time.Second, time.Minute), 0
	for pause := time.Duration(0); retry.PauseUnless(ctx, pause, l.wake); {
		if err := m.work(ctx); err == nil || ctx.Err() != nil || !l.Intact() {
			pause = retry.Jitter(time.Second)
			pauses.Reset()
		} else if pause, failures = pauses.NextBackOff(), failures+1; telemetry.ShouldLog(failures) {
			l.cfg.Logger.Warn("could not compact the tables in the database; trying again", "error", err, "so_far", failures)
		}
	}
	if clock, isTrusted := list.Clock(); isTrusted && l.ReadTrouble() == nil && !l.hasOtherKeyOrFormat.Load() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_, _ = l.write(ctx, saveClock, l.sealClock(clock)) // With an older clock, records are only kept for longer.
		l.keepKey(ctx)
	}
}

func (m *maintenance) work(ctx context.Context) error {
	clock, isTrusted := m.list.Clock()
	m.expiredAt = max(m.expiredAt, clock.Confirmed)
	if m.recovery.isInProgress() {
		m.recordAt = m.cfg.Steady() + 2*time.Second // A restore may still be filling that table.
		if err := m.continueRecovery(ctx, m.list); err != nil || m.recovery.isInProgress() {
			return err
		}
	}
	if !isTrusted || m.ReadTrouble() != nil {
		return nil
	}
	p, now := m.progress.Load(), m.cfg.Steady()
	if now >= m.tidyAt {
		m.tidyAt = now + retry.Jitter(time.Minute)
		if _, err := m.write(ctx, saveClock, m.sealClock(clock)); err != nil {
			return err
		}
		if err := m.deleteExpired(ctx, clock.Confirmed); err != nil {
			return err
		}
		m.keepKey(ctx)
	}
	if now >= m.recordAt {
		m.recordAt = now + retry.Jitter(recordSettingsEvery)
		if m.keepSettings(ctx) != nil { // Nothing else depends on that table.
			m.recordAt = now + recordSettingsEvery/10
		}
	}
	isLarge := p.bytes > max(2*int64(m.list.Len())*recordfmt.Size, minCompacted)
	switch isTrimmed := p.trim == nil || p.trim == m.trimmed; {
	case m.recovery.needsCopy() || p.isFaulty || isLarge && isTrimmed:
		// The copy omits expired records for all replicas, so the database's clock must agree that they have expired.
		if err := m.readCluster(ctx); err != nil {
			return err
		}
		if now := m.cluster.Load().now; m.expiredAt > now.Add(rescind.MaxClockSkew) {
			return fmt.Errorf("this replica's clock is, or was, %v ahead of the database's", m.expiredAt.Time().Sub(now.Time()))
		}
		return m.copyList(ctx, m.list, clock.Confirmed, p.trim)
	case !isTrimmed && now >= p.trim.due:
		if err := m.deleteReplaced(ctx, p.trim); err != nil {
			return err
		}
		m.trimmed = p.trim
	}
	return nil
}

// Compact replaces the log with the records of list that have not expired at now. Unlike the compaction in the
// background, it does not wait for slow readers.
func (l *Log) Compact(ctx context.Context, list List, now rescind.Millis) error {
	ctx, cancel := l.whileOpen(ctx)
	defer cancel()
	if err := l.copyList(ctx, list, max(now, 0), l.progress.Load().trim); err != nil {
		return err
	}
	if t := l.progress.Load().trim; t != nil {
		return l.deleteReplaced(ctx, t)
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
		end.positions = l.reader.positions.latest(maxFormer)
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
			if !r.Lapsed(now) {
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
		if _, err := l.lookUp(ctx, firstRow, nil, &first); err != nil || first > t.covers {
			return err
		}
		deleted, err := l.write(ctx, deleteRows, min(first+step-1, t.covers), t.anchor.seq, t.anchor.id)
		if err != nil || deleted == 0 {
			return err
		}
		retry.Pause(ctx, stepPause)
	}
}

// deleteExpired deletes the expired registrations, and the claims that have expired at now.
func (l *Log) deleteExpired(ctx context.Context, now rescind.Millis) error {
	_, err := l.write(ctx, deletePeers, int64(0))
	for deleted := int64(step); err == nil && deleted == step; {
		deleted, err = l.write(ctx, deleteClaims, now.Time().Unix())
	}
	return err
}
