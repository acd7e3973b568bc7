package diskstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"rescind"
)

// fill writes b into a batch of Pebble's.
func fill(to *pebble.Batch, b Batch) error {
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
	if b.MemberConfig != nil {
		errs = append(errs, to.Set(keyMemberConfig, b.MemberConfig, nil))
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

// Commit makes b durable: once it returns nil, all of b survives a crash. Commits may run concurrently, even for the
// same digest, and then share an fsync.
//
// After ErrFailed, b may or may not be present after a restart, and every later call also fails. Commit rejects a batch
// that is too large or contains an invalid record; the store then remains usable.
func (s *Store) Commit(b Batch) error {
	if err := b.Validate(); err != nil {
		return err
	}
	err := s.shared(func() error {
		s.copies.mu.RLock()
		defer s.copies.mu.RUnlock()
		defer s.copies.count(b.Records)
		if err := s.admitLegacy(b.Records); err != nil {
			return err
		}
		if s.compactions.postpone(b.Filling) && len(b.Records) >= minTable {
			if err := s.ingest(b.Records); err != nil {
				return err
			}
			b.Records = withdrawals(b.Records) // issuer withdrawals are also stored under prefixWithdrawal
		}
		return s.write("commit", func(to *pebble.Batch) error { return fill(to, b) }, pebble.Sync)
	})
	if err == nil {
		s.counters.commits.Add(1)
	}
	return err
}

// Drop deletes the expiry buckets in which every record has expired at now. If the clock was set back, it deletes
// nothing. Drop does not sync, so deleted records may reappear after a crash; Load skips them. Drop returns the same
// errors as Commit.
func (s *Store) Drop(now rescind.Millis) error {
	return s.shared(func() error {
		s.compactions.postpone(false) // resume compactions: in an idle cluster, no commit may come to do so
		end := firstLive(now)
		if err := s.endLegacy(end); err != nil {
			return err
		}
		some, err := s.any(bucketKey(prefixRecord, 0), bucketKey(prefixRecord, end))
		if err != nil || !some { // skip empty ranges, or a useless range deletion would be added every minute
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

// any reports whether a key exists in the range [start, end).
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

// shared runs f under the read lock, which keeps the store open. It returns ErrClosed if the store is closed.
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

// guardedWrite runs write and checks failStopFS for a failure before and after it. The first check prevents writes
// after a failure. The second is needed because failStopFS hides failures from Pebble. It records a failure before any
// affected commit returns.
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
