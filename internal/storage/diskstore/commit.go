package diskstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"rescind"
	"rescind/internal/recordfmt"
)

// MaxBatch bounds the records and the watermarks of one Batch, because Pebble
// holds a batch in memory and takes at most 4 GiB.
const MaxBatch = 1 << 20

// Batch is what is made durable together. Nothing in it but Forget takes away
// anything that is stored.
type Batch struct {
	// Records are joined by the caller with what it knows of their digests. The
	// store joins only within an expiry bucket: a record that has moved on to a
	// later one must take along what its older self said, which goes earlier.
	Records []rescind.Record

	// Own says that this node's own records of the epoch up to that number are
	// in this batch or in one whose Commit has returned nil. 0 means unchanged.
	Own uint64

	// Complete says that the folder holds all that there was when its node became
	// ready: see Identity.
	Complete bool

	// Filling says that the node is not ready, and that a transfer may bring much more. Compactions are
	// postponed until a batch comes without it, Drop is called, or very many tables wait. After a crash
	// during the commit, the records of such a batch may be there without the rest.
	Filling bool

	Founder    uint64      // the identity of an open cluster; 0: unchanged
	Watermarks []Watermark // those that have moved
	Roll       []byte      // what this node knows of the named members; nil: unchanged
	Notes      []Note      // each replaces the one of its origin
	Forget     []uint64    // origins whose watermark and note are dropped, also where this batch has one
}

// Validate refuses what can not be stored.
func (b Batch) Validate() error {
	if len(b.Records) > MaxBatch || len(b.Watermarks)+len(b.Notes)+len(b.Forget) > MaxBatch {
		return fmt.Errorf("a batch of %d records and %d positions of streams; %d are allowed",
			len(b.Records), len(b.Watermarks)+len(b.Forget), MaxBatch)
	}
	var form [recordfmt.Size]byte
	for _, r := range b.Records {
		if _, err := recordfmt.Decode(r.Append(form[:0])); err != nil {
			return fmt.Errorf("commit: %w", err)
		}
	}
	return nil
}

// fill writes b into a batch of Pebble's.
func (b Batch) fill(to *pebble.Batch) error {
	errs := []error{fillRecords(to, b.Records)}
	if b.Own > 0 {
		errs = append(errs, to.Merge(keyOwn, binary.BigEndian.AppendUint64(nil, b.Own), nil))
	}
	if b.Complete {
		errs = append(errs, to.Set(keyComplete, []byte{1}, nil))
	}
	if b.Founder != 0 {
		errs = append(errs, to.Set(keyFounder, binary.BigEndian.AppendUint64(nil, b.Founder), nil))
	}
	if b.Roll != nil {
		errs = append(errs, to.Set(keyRoll, b.Roll, nil))
	}
	for _, f := range b.Watermarks {
		errs = append(errs, to.Merge(watermarkKey(f.Origin), watermarkValue(f), nil))
	}
	for _, n := range b.Notes {
		errs = append(errs, to.Set(noteKey(n.Origin), noteValue(n), nil))
	}
	for _, o := range b.Forget {
		errs = append(errs, to.Delete(watermarkKey(o), nil), to.Delete(noteKey(o), nil))
	}
	return errors.Join(errs...)
}

func fillRecords(to *pebble.Batch, records []rescind.Record) error {
	var e entry
	all := slices.Values(records)
	if len(records) >= minSorted {
		all = new(sorter).inKeyOrder(records)
	}
	for r := range all {
		key, value := e.set(prefixRecord, r)
		err := to.Merge(key, value, nil)
		if err == nil && r.Withdraws() {
			key, value = e.set(prefixWithdrawal, r)
			err = to.Set(key, value, nil)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func withdrawals(records []rescind.Record) (found []rescind.Record) {
	for _, r := range records {
		if r.Withdraws() {
			found = append(found, r)
		}
	}
	return found
}

// Commit makes b durable: once it returns nil, b survives a crash as a whole.
// Commits may run at once, also of one digest, and then share an fsync.
//
// After an error that is ErrFailed, b may be there or not after a restart, and
// every later call fails likewise. A batch that is too large or holds a record
// that is none is refused, and the store goes on.
func (s *Store) Commit(b Batch) error {
	if err := b.Validate(); err != nil {
		return err
	}
	err := s.shared(func() error {
		if err := s.admitLegacy(b.Records); err != nil {
			return err
		}
		if s.compactions.postpone(b.Filling) && len(b.Records) >= minTable {
			if err := s.ingest(b.Records); err != nil {
				return err
			}
			b.Records = withdrawals(b.Records) // for their second key
		}
		return s.write("commit", b.fill, pebble.Sync)
	})
	if err == nil {
		s.counters.commits.Add(1)
	}
	return err
}

// Drop forgets the records whose expiry bucket has lapsed as a whole at now; a
// clock that was set back drops nothing. It does not wait for the disk: a crash
// may bring dropped records back, which Load then leaves out. Its errors are
// those of Commit.
func (s *Store) Drop(now rescind.Millis) error {
	return s.shared(func() error {
		s.compactions.postpone(false) // in a quiet cluster no batch may come to end it
		end := firstLive(now)
		if err := s.endLegacy(end); err != nil {
			return err
		}
		some, err := s.any(bucketKey(prefixRecord, 0), bucketKey(prefixRecord, end))
		if err != nil || !some { // a range deletion a minute of nothing would add up
			return err
		}
		return s.write("delete expired revocations", func(b *pebble.Batch) error {
			return errors.Join(
				b.DeleteRange(bucketKey(prefixRecord, 0), bucketKey(prefixRecord, end), nil),
				b.DeleteRange(bucketKey(prefixWithdrawal, 0), bucketKey(prefixWithdrawal, end), nil),
			)
		}, pebble.NoSync)
	})
}

// any reports whether there is a key from start to before end.
func (s *Store) any(start, end []byte) (bool, error) {
	iter, err := s.db.NewIter(&pebble.IterOptions{LowerBound: start, UpperBound: end})
	if err != nil {
		return false, fmt.Errorf("look for expired revocations: %w", corrupt(err))
	}
	some := iter.First()
	if err := iter.Close(); err != nil {
		return false, fmt.Errorf("look for expired revocations: %w", corrupt(err))
	}
	return some, nil
}

// shared runs f while the store can't be closed.
func (s *Store) shared(f func() error) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.db == nil {
		return ErrClosed
	}
	return f()
}

// write commits what fill puts into a batch.
func (s *Store) write(what string, fill func(*pebble.Batch) error, sync *pebble.WriteOptions) error {
	return s.guardedWrite(what, func() error {
		batch := s.db.NewBatch()
		if err := fill(batch); err != nil {
			return errors.Join(err, batch.Close())
		}
		return errors.Join(batch.Commit(sync), batch.Close())
	})
}

// guardedWrite runs a write. The failStopFS is asked before, so that nothing is tried after a failure, and after,
// because Pebble does not know of failures: the failStopFS learns of one before any commit that it may
// concern returns.
func (s *Store) guardedWrite(what string, write func() error) error {
	err := s.failStop.err()
	if err == nil {
		err = guard(write)
		if err != nil {
			s.failStop.trip(err)
		}
		err = s.failStop.err()
	}
	if err != nil {
		return fmt.Errorf("%s: %w: %w", what, ErrFailed, err)
	}
	return nil
}
