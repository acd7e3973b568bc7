package store

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"rescind"
)

// Load yields every record that has not lapsed at now, as of the call, those of the
// expiry bucket that ends last first: so a set that holds what withdraws an issuer need
// not take in what that replaces. One digest may come several times, in different
// buckets: the caller joins. It returns the watermarks of the other nodes'
// streams as of the same moment or before: what they claim is among the records.
//
// It reads as much as there is and holds one block at a time. yield must not
// call the store. After ErrCorrupt the caller must not go on with what it got,
// since records are missing.
func (s *Store) Load(now rescind.Millis, yield func(rescind.Record)) (watermarks []Watermark, err error) {
	err = s.shared(func() error {
		err := s.scan([]byte{prefixWatermark}, []byte{prefixWatermark + 1}, func(key, value []byte) error {
			f, err := watermarkOf(key, value)
			watermarks = append(watermarks, f)
			return err
		})
		if err != nil {
			return fmt.Errorf("read the positions of streams: %w", err)
		}
		err = s.scanRecords(lapsedEnd(now), []byte{prefixRecord + 1}, func(key, value []byte) error {
			r, err := recordOf(key, value)
			if err == nil && !r.Lapsed(now) {
				yield(r)
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("read the revocations: %w", err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return watermarks, nil
}

// Notes returns what is kept of members, by origin.
func (s *Store) Notes() (notes []Note, err error) {
	err = s.shared(func() error {
		return s.scan([]byte{prefixNote}, []byte{prefixNote + 1}, func(key, value []byte) error {
			n, err := noteOf(key, value)
			notes = append(notes, n)
			return err
		})
	})
	if err != nil {
		return nil, fmt.Errorf("read what is known of members: %w", err)
	}
	return notes, nil
}

// Roll returns the latest Batch.Roll, or nil if there has been none.
func (s *Store) Roll() (roll []byte, err error) {
	err = s.shared(func() error {
		roll, err = s.get(keyRoll)
		if errors.Is(err, pebble.ErrNotFound) {
			roll, err = nil, nil
		}
		return corrupt(err)
	})
	if err != nil {
		return nil, fmt.Errorf("read what is known of the named members: %w", err)
	}
	return roll, nil
}

// scan calls f for every key from start to before end.
func (s *Store) scan(start, end []byte, f func(key, value []byte) error) error {
	return s.iterate(start, end, func(iter *pebble.Iterator) error {
		iter.First()
		return each(iter, end, f)
	})
}

// scanRecords is scan for records. Those of the bucket that expires last come first, and so
// does what withdraws an issuer, before what it replaces.
func (s *Store) scanRecords(start, end []byte, f func(key, value []byte) error) error {
	return s.iterate(start, end, func(iter *pebble.Iterator) error {
		for some := iter.Last(); some; some = iter.SeekLT(end) {
			first := bytes.Clone(iter.Key()[:len(bucketKey(0))])
			iter.SeekGE(first)
			if err := each(iter, end, f); err != nil {
				return err
			}
			end = first
		}
		return corrupt(iter.Error())
	})
}

// each calls f for what an iterator finds from where it is to before end.
func each(iter *pebble.Iterator, end []byte, f func(key, value []byte) error) error {
	for ; iter.Valid() && bytes.Compare(iter.Key(), end) < 0; iter.Next() {
		value, err := iter.ValueAndErr()
		if err != nil {
			return corrupt(err)
		}
		if err := f(iter.Key(), value); err != nil {
			return err
		}
	}
	return corrupt(iter.Error()) // the next seek would forget it
}

// iterate calls f with an iterator over the keys from start to before end.
func (s *Store) iterate(start, end []byte, f func(*pebble.Iterator) error) (err error) {
	iter, err := s.db.NewIter(&pebble.IterOptions{LowerBound: start, UpperBound: end})
	if err != nil {
		return corrupt(err)
	}
	defer func() {
		if closed := iter.Close(); err == nil {
			err = corrupt(closed)
		}
	}()
	return f(iter)
}
