package sqllog

import (
	"context"
	"maps"
	"math/rand/v2"
	"sync"
	"time"

	"rescind"
	"rescind/internal/base/retry"
)

// An orphan is a record that a peer has delivered, and that does not appear in the log. Its author may have stopped
// during an outage, or died together with a primary whose standby lacks the row. No reader has seen such a row, so no
// recovery begins. Instead, a replica that holds the record adopts it, which means that it appends the record itself.
//
// The replica need not know what has become of the author, because a record that is stored twice does no harm. The
// waits below only keep that rare.

const (
	// orphanedAfter is how long an author may take to store a record while the database works. It exceeds maxPause.
	orphanedAfter = 2 * time.Second

	// Each replica waits a random further time, so that usually only one adopts a record. The range grows with the fleet.
	spreadPerPeer = 50 * time.Millisecond
	maxSpread     = 4 * time.Second

	// firstAdoption limits the records in the first row. While a lock blocks the log, every replica may send that row.
	firstAdoption = 32
)

// unlogged holds the records that peers have delivered ahead of the log. It has at most one entry for each record of
// the list, and is safe for concurrent use.
type unlogged struct {
	added chan struct{} // A signal says that the map has a new entry.

	mu       sync.Mutex // mu guards the fields below.
	arrivals map[rescind.Digest]arrival

	// lateRowAt is when the log last delivered a record that was overdue. Some writer was then storing a backlog.
	// lowerLateRowAt counts only the writers with a lower origin than this replica's.
	lateRowAt, lowerLateRowAt moment

	isStopping bool // No entry is added any more, so that the replica can stop while its peers go on writing.
}

type arrival struct {
	record rescind.Record
	at     time.Duration
}

// Expect takes records from a peer, and makes sure that the log gets those that are new to the list. lookUp returns
// the list's record for a digest. Call Expect before merging the records into the list. It does no I/O.
func (l *Log) Expect(records []rescind.Record, lookUp func(rescind.Digest) (rescind.Record, bool)) {
	// The reader merges a row before it calls noteLogged. So if lookUp misses a record that the log has, noteLogged
	// will still remove the entry that is added below.
	u := &l.unlogged
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.isStopping {
		return
	}

	for _, record := range records {
		if held, isHeld := lookUp(record.Digest); isHeld && includes(held, record) {
			continue
		}

		if u.arrivals == nil {
			u.arrivals = map[rescind.Digest]arrival{}
		}
		if earlier, isKnown := u.arrivals[record.Digest]; isKnown {
			record = record.Join(earlier.record)
		}
		u.arrivals[record.Digest] = arrival{record: record, at: l.cfg.Steady()}
		signal(u.added)
	}
}

func (u *unlogged) stopExpecting() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.isStopping = true
}

// includes reports whether other adds nothing to a record with the same digest.
func includes(record, other rescind.Record) bool { return record.Join(other) == record }

// noteLogged notes that the reader has found the records in the log.
func (u *unlogged) noteLogged(records []rescind.Record, now time.Duration, isOfLowerOrigin bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, record := range records {
		a, wasExpected := u.removeLocked(record)
		if wasExpected && now-a.at >= orphanedAfter {
			u.lateRowAt = momentOf(now)
			if isOfLowerOrigin {
				u.lowerLateRowAt = u.lateRowAt
			}
		}
	}
}

// noteAdopted notes that this replica has appended the records. If the database loses that row, a recovery begins.
func (u *unlogged) noteAdopted(records []rescind.Record) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, record := range records {
		u.removeLocked(record)
	}
}

func (u *unlogged) removeLocked(stored rescind.Record) (_ arrival, wasExpected bool) {
	a, isKnown := u.arrivals[stored.Digest]
	if !isKnown || !includes(stored, a.record) {
		return arrival{}, false
	}
	delete(u.arrivals, stored.Digest)
	return a, true
}

// prune forgets the records that have expired by the list's clock, and returns how many are left.
func (u *unlogged) prune(list List) (left int) {
	clock, _ := list.Clock()

	u.mu.Lock()
	defer u.mu.Unlock()
	maps.DeleteFunc(u.arrivals, func(_ rescind.Digest, a arrival) bool {
		return a.record.IsPastRetention(clock.ExpiryTime)
	})
	if len(u.arrivals) == 0 {
		u.arrivals = nil // A map never shrinks.
	}
	return len(u.arrivals)
}

// nextRow returns one row of the records that had arrived by the time cutoff.
//
// It returns none if a late row has come since, because that row's writer is probably about to store them. Of several
// replicas that have begun, the one with the lowest origin continues. A stopping replica yields to nobody.
func (u *unlogged) nextRow(cutoff time.Duration, hasBegun bool) (records []rescind.Record) {
	u.mu.Lock()
	defer u.mu.Unlock()
	limit, otherRowAt := firstAdoption, u.lateRowAt
	if hasBegun {
		limit, otherRowAt = maxRecords, u.lowerLateRowAt
	}
	if otherRowAt.isAfter(cutoff) && !u.isStopping {
		return nil
	}

	for _, a := range u.arrivals {
		if len(records) == limit {
			break
		}
		if a.at <= cutoff {
			records = append(records, a.record)
		}
	}
	return records
}

// keepAdopting appends the orphans until ctx ends. It sends no statement while there are none.
func (l *Log) keepAdopting(ctx context.Context, list List) {
	for {
		select {
		case <-l.unlogged.added:
			l.watchUnlogged(ctx, list)
		case <-ctx.Done():
			return
		}
	}
}

// watchUnlogged returns when the log holds all records that peers have delivered, or when ctx ends.
func (l *Log) watchUnlogged(ctx context.Context, list List) {
	spread := min(time.Duration(1+len(l.Peers()))*spreadPerPeer, maxSpread)
	patience := orphanedAfter + rand.N(spread)

	var troubleAt moment // After an outage, the authors get their full time again.
	for retry.Pause(ctx, retry.Jitter(FreshFor)) && l.unlogged.prune(list) > 0 {
		_, readAt := l.Held()
		cutoff := readAt - patience
		isReadOverdue := l.cfg.Steady()-readAt > orphanedAfter

		switch {
		case isReadOverdue, l.recovery.isInProgress():
			troubleAt = momentOf(l.cfg.Steady())
		case troubleAt.isAfter(cutoff), len(l.unlogged.nextRow(cutoff, false)) == 0:
		default:
			if err := l.adopt(ctx, cutoff); err != nil {
				l.cfg.Logger.Debug("could not store the records of other replicas; trying again", "error", err)
				troubleAt = momentOf(l.cfg.Steady())
			}
		}
	}
}

// adopt appends the orphans that had arrived by the time cutoff. It reads the log before each row, because another
// replica may be doing the same. It leaves the orphans to a recovery, which writes back all that the log lacks.
func (l *Log) adopt(ctx context.Context, cutoff time.Duration) error {
	for hasBegun := false; ; hasBegun = true {
		if err := l.poll(ctx); err != nil {
			return err
		}
		orphans := l.unlogged.nextRow(cutoff, hasBegun)
		if len(orphans) == 0 || l.recovery.isInProgress() {
			return nil
		}

		if err := l.appendOnce(ctx, entry{kind: kindRecords, records: orphans}); err != nil {
			return err
		}
		l.unlogged.noteAdopted(orphans)
	}
}
