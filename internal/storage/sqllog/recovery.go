package sqllog

import (
	"context"
	"errors"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/internal/base/retry"
)

// A recovery brings the records that only the list holds back into the log. It has three steps:
//
//  1. The reader fails with errLost or errCompacted, and calls beginRecovery.
//  2. The reader rereads the log from its first row, and the recovery keeps a hash of each record. After a loss, the
//     maintenance meanwhile announces that loss, which makes starting replicas wait.
//  3. Once the reader has reached the end, the maintenance appends each record of the list whose hash is unknown. That
//     ends the recovery.
//
// If the reader fails again during step 2 or 3, the recovery starts over.

// These errors say why the reader must start again at the first row.
var (
	errLost      = errors.New("the database has lost or changed rows")
	errCompacted = errors.New("the rows have been replaced by a copy")
)

// otherWriterTimeout is how long after its latest row another replica counts as still writing its copy or write-back.
const otherWriterTimeout = time.Second

// recovery owns all state with which a replica notices and repairs a log that lacks records. The other files use its
// methods, and never its fields.
type recovery struct {
	// current is nil unless a recovery is in progress. Only the reader stores a rescan, while it holds the lane
	// Log.reading. Only the maintenance clears the pointer, and only if it still holds the rescan that was written
	// back.
	current atomic.Pointer[rescan]

	// losses counts the losses that the reader has noticed, and rewritten counts the records that were written back.
	losses, rewritten atomic.Uint64

	// The lane Log.reading guards history. Unlike the reader's pass, history is kept when a recovery begins.
	history recoveryHistory

	mu sync.Mutex // mu guards unread.

	// unread has the ID of each row that this replica is appending or has appended, and has not read back yet. If the
	// database loses only such a row, the reader's last row is unchanged, and nothing else would reveal the loss.
	//
	// The value is true once the database has confirmed the insert. An ID is added before the insert is sent, because
	// the reader may find the row before the confirmation arrives.
	unread map[int64]bool
}

// recoveryHistory tells a writer of the list, and a starting replica, what the reader has met. It may be copied.
type recoveryHistory struct {
	// rescans counts how often the reader has started again at the first row. If the count differs between two reads,
	// the rows of the first read may be gone.
	rescans int

	// writeBackAt is the time of another replica's latest row of kindWriteBack.
	writeBackAt moment

	// copyAt is the time of another replica's latest row of kindCopy. The end of a copy clears it.
	copyAt moment

	// lowerOriginWroteAt is the time of the latest row of either kind that holds records, and whose author has a lower
	// origin than this replica. If several replicas write the list at once, the one with the lowest origin continues.
	// The others pause their write-back, or abandon their copy.
	lowerOriginWroteAt moment
}

// rescan is one attempt to find the records that the list holds and the log lacks. It keeps a hash of 8 bytes for each
// record in the log.
type rescan struct {
	// isLoss is false if the reader has merely fallen behind a compaction, as after a long freeze. It never changes. A
	// rescan inherits it from an unfinished one that it replaces, so that a loss is not forgotten before its repair.
	isLoss bool

	// hasReachedEnd is set when the reader first reaches the end of the log, and stays set. No record is written back
	// before that, because the unread rows may hold it.
	hasReachedEnd atomic.Bool

	seed maphash.Seed

	// The lane Log.reading guards the hashes. hashes grows until hasReachedEnd is set, and is sorted and constant from
	// then on. laterHashes takes the hashes of all later rows.
	hashes      []uint64
	laterHashes map[uint64]bool
}

// isInLog reports whether the reader has found the record. It requires hasReachedEnd.
func (s *rescan) isInLog(record rescind.Record) bool {
	hash := maphash.Comparable(s.seed, record)
	_, isFound := slices.BinarySearch(s.hashes, hash)
	return isFound || s.laterHashes[hash]
}

func (r *recovery) init() { r.unread = map[int64]bool{} }

// Intact reports whether this replica knows of no loss that it has yet to repair.
func (l *Log) Intact() bool {
	scan := l.recovery.current.Load()
	return scan == nil || !scan.isLoss
}

func (r *recovery) isInProgress() bool { return r.current.Load() != nil }

// isRereading reports whether a recovery is in progress, and the reader has yet to reach the end of the log.
func (r *recovery) isRereading() bool {
	scan := r.current.Load()
	return scan != nil && !scan.hasReachedEnd.Load()
}

func (r *recovery) counts() (losses, rewritten uint64) { return r.losses.Load(), r.rewritten.Load() }

// expectRow notes that this replica is about to insert a row.
func (r *recovery) expectRow(id int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unread[id] = false
}

// confirmRow notes that the database has confirmed the insert. It has no effect if the reader has already read the row.
func (r *recovery) confirmRow(id int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, isUnread := r.unread[id]; isUnread {
		r.unread[id] = true
	}
}

// confirmedRows returns the rows that a read which begins now must find.
func (r *recovery) confirmedRows() (ids []int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, isConfirmed := range r.unread {
		if isConfirmed {
			ids = append(ids, id)
		}
	}
	return ids
}

// forgetRows stops expecting the rows, and reports whether any of them was unread.
func (r *recovery) forgetRows(ids ...int64) (wasUnread bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := len(r.unread)
	for _, id := range ids {
		delete(r.unread, id)
	}
	return len(r.unread) < before
}

// beginRecovery makes the reader start again at the first row. The caller holds the lane for reading.
func (l *Log) beginRecovery(isLoss bool) {
	r := &l.recovery
	r.forgetRows(r.confirmedRows()...) // The recovery writes their records back if necessary.
	if isLoss {
		r.losses.Add(1)
		l.cfg.Logger.Error("rescind_log has lost rows, as after a restore or a failover; writing back what is missing")
	}

	l.reader.rewind()
	r.history.rescans++
	r.current.Store(&rescan{
		isLoss:      isLoss || !l.Intact(),
		seed:        maphash.MakeSeed(),
		laterHashes: map[uint64]bool{},
	})
	signal(l.wake)
}

// copyOfHistory returns the history so far. The caller holds the lane for reading.
func (r *recovery) copyOfHistory() recoveryHistory { return r.history }

// clearHistory prepares for a new reader. The caller holds the lane for reading.
func (r *recovery) clearHistory() { r.history = recoveryHistory{} }

// noteRecords notes that the log holds the records. The caller holds the lane for reading.
func (r *recovery) noteRecords(records []rescind.Record) {
	scan := r.current.Load()
	if scan == nil {
		return
	}
	for _, record := range records {
		hash := maphash.Comparable(scan.seed, record)
		if scan.hasReachedEnd.Load() {
			scan.laterHashes[hash] = true
		} else {
			scan.hashes = append(scan.hashes, hash)
		}
	}
}

// noteGap handles a gap between the numbers of two rows. It returns errLost unless the reader is already rereading the
// log. The caller holds the lane for reading.
//
// A gap can mean that replicas appended the rows below it to an empty table, and that a restore then added the rows
// above it. A restored copy of the list lacks the records of the lower rows, but its compaction deletes those rows. A
// recovery must therefore treat their records as lost, and append them again.
func (r *recovery) noteGap() error {
	if !r.isRereading() {
		return errLost
	}
	r.current.Load().hashes = nil
	return nil
}

// noteOtherWriter notes that another replica wrote e, a row of kindWriteBack or kindCopy, at the given time. The caller
// holds the lane for reading.
func (r *recovery) noteOtherWriter(e entry, at moment, ownOrigin uint64) {
	if e.kind == kindWriteBack {
		r.history.writeBackAt = at
	} else {
		r.history.copyAt = at
	}
	if e.origin < ownOrigin && len(e.records) > 0 {
		r.history.lowerOriginWroteAt = at
	}
}

// noteCopyEnd notes that a copy is complete. The caller holds the lane for reading.
func (r *recovery) noteCopyEnd() { r.history.copyAt = moment{} }

// noteEndOfLog notes that the reader has taken the last row, and reports whether the write-back can begin as a result.
// The caller holds the lane for reading.
func (r *recovery) noteEndOfLog() (canWriteBack bool) {
	if !r.isRereading() {
		return false
	}
	scan := r.current.Load()
	slices.Sort(scan.hashes)
	scan.hasReachedEnd.Store(true)
	return true
}

// continueRecovery does the maintenance's part of the recovery, which must be in progress.
func (l *Log) continueRecovery(ctx context.Context, list List) error {
	scan := l.recovery.current.Load()
	switch {
	case scan.hasReachedEnd.Load():
		return l.writeBack(ctx, scan, list)
	case scan.isLoss && l.ReadTrouble() == nil:
		return l.announceLoss(ctx)
	}
	return nil
}

// announceLoss appends a write-back without records, which makes starting replicas wait.
func (l *Log) announceLoss(ctx context.Context) error {
	if err := l.readCluster(ctx); err != nil { // The restored tables may belong to another key.
		return err
	}
	return l.append(ctx, entry{kind: kindWriteBack})
}

// writeBack appends the records that the log lacks, and then ends the recovery. It gives up without an error if the
// recovery starts over.
func (l *Log) writeBack(ctx context.Context, scan *rescan, list List) error {
	rowKind := kindRecords
	if scan.isLoss {
		rowKind = kindWriteBack
	}

	clock, _ := list.Clock()
	for part := range partsOf(list, clock.ExpiryTime) {
		missing, isCurrent, err := l.awaitTurnToWrite(ctx, scan, part)
		if err != nil || !isCurrent {
			return err
		}
		if len(missing) == 0 {
			continue
		}

		if err := l.append(ctx, entry{kind: rowKind, records: missing}); err != nil {
			return err
		}
		l.recovery.rewritten.Add(uint64(len(missing)))
		if err := l.poll(ctx); err != nil {
			return err
		}
	}

	hasEnded := l.recovery.current.CompareAndSwap(scan, nil)
	if hasEnded && scan.isLoss {
		l.cfg.Logger.Info("rescind_log has all of this replica's records again")
	}
	return nil
}

// awaitTurnToWrite returns those records of part that the log lacks, in the memory of part. While there are any, it
// waits for a writer with a lower origin, which may append them. isCurrent is false if the recovery has started over.
func (l *Log) awaitTurnToWrite(
	ctx context.Context, scan *rescan, part []rescind.Record,
) (missing []rescind.Record, isCurrent bool, err error) {
	r := &l.recovery
	missing = part
	for {
		var isOthersTurn bool
		err := l.reading.do(ctx, func() error {
			missing = slices.DeleteFunc(missing, scan.isInLog)
			isOthersTurn = r.history.lowerOriginWroteAt.isAfter(l.cfg.Steady() - otherWriterTimeout)
			return nil
		})
		if err != nil || r.current.Load() != scan {
			return nil, false, err
		}
		if len(missing) == 0 || !isOthersTurn {
			return missing, true, nil
		}
		retry.Pause(ctx, readEvery)
	}
}
