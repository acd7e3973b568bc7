package diskstore

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// This file converts a data directory of release 0.1, and keeps a directory in
// legacyFormat for as long as it holds legacy records (see package recordfmt).

// convertAtOnce is how many records one batch of a conversion rewrites.
const convertAtOnce = 1 << 10

// storedMeta is the value under keyMeta.
type storedMeta struct {
	mu sync.Mutex // held while the value is written, so that a later expiry is never overwritten
	meta
}

// convert rewrites the records of release 0.1 as legacy records, and returns the updated meta.
// The caller must replace its key check and store it. A crash at any point is safe. The first write raises
// the format, so no earlier release opens a half-converted directory. The old key check stays until
// the caller replaces it, so the next start converts again, which changes no record twice.
func (s *Store) convert(m meta) (meta, error) {
	m.legacyUntil = max(m.legacyUntil, 1)
	if err := s.writeMeta(m); err != nil {
		return m, err
	}
	var records []rescind.Record
	count, until := 0, rescind.Millis(0)
	err := s.scan([]byte{prefixRecord}, []byte{prefixRecord + 1}, func(key, value []byte) error {
		r, err := recordOf(key, value)
		if err != nil {
			return err
		}
		count, until = count+1, max(until, r.ExpiresAt)
		if !recordfmt.IsLegacy(r) {
			records = append(records, r)
		}
		if len(records) < convertAtOnce {
			return nil
		}
		err, records = s.rewrite(records), records[:0]
		return err
	})
	if err == nil {
		err = s.rewrite(records)
	}
	if err != nil {
		return m, fmt.Errorf("convert the revocations of release 0.1: %w", err)
	}
	s.log.Info("converted a data directory of release 0.1", "records", count)
	m.legacyUntil = until
	return m, nil
}

// rewrite moves records to their converted digests, atomically.
func (s *Store) rewrite(records []rescind.Record) error {
	return s.write("convert revocations", func(b *pebble.Batch) error {
		var e entry
		for _, r := range records {
			key, _ := e.set(prefixRecord, r)
			if err := b.Delete(key, nil); err != nil {
				return err
			}
		}
		converted := slices.Clone(records)
		recordfmt.AllToLegacy(converted)
		return fillRecords(b, converted)
	}, pebble.NoSync) // the synced write of the new key check follows in the same log
}

// storeFormer adds Identity.Former to b, if there is one.
func (s *Store) storeFormer(b *pebble.Batch) error {
	if s.identity.Former == 0 {
		return nil
	}
	return b.Set(keyFormer, binary.BigEndian.AppendUint64(nil, s.identity.Former), nil)
}

// admitLegacy prepares for storing records. If they include legacy records, it durably switches the directory to
// legacyFormat and stores their latest expiry.
func (s *Store) admitLegacy(records []rescind.Record) error {
	until := recordfmt.LegacyUntil(records)
	if until == 0 {
		return nil
	}
	s.meta.mu.Lock()
	defer s.meta.mu.Unlock()
	if until <= s.meta.legacyUntil {
		return nil
	}
	return s.setLegacyUntilLocked(until)
}

// endLegacy switches the directory from legacyFormat back to format if all legacy records are in the expired buckets
// before end.
func (s *Store) endLegacy(end uint64) error {
	s.meta.mu.Lock()
	defer s.meta.mu.Unlock()
	if s.meta.legacyUntil == 0 || bucketOf(s.meta.legacyUntil) >= end {
		return nil
	}
	return s.setLegacyUntilLocked(0)
}

func (s *Store) setLegacyUntilLocked(until rescind.Millis) error {
	s.meta.legacyUntil = until // if the write fails, so does every later one
	return s.writeMeta(s.meta.meta)
}

func (s *Store) writeMeta(m meta) error {
	return s.write("store the format", func(b *pebble.Batch) error { return b.Set(keyMeta, m.append(nil), nil) },
		pebble.Sync)
}
