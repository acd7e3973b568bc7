package diskstore

import (
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"golang.org/x/sync/errgroup"

	"rescind"
)

// Loading splits the range of digests into sections and reads one section at a time. The in-memory set can then build
// each of its shards once, at the right size and within the CPU cache.
const (
	maxSections = 64
	maxReaders  = 4
	// minStretch is the minimum average number of bytes that a section reads from each expiry bucket. Each such read costs
	// a seek.
	minStretch = 24 << 10
	// maxHeld is the number of buffered records (8 MiB) at which a reader delivers them before its section ends.
	maxHeld = 1 << 18
)

// Load yields every record that was committed before the call and has not expired at now. Records that withdraw an
// issuer come first, unless an older release wrote them, so that the caller can skip the records that they replace. A
// digest may appear several times, and the caller must merge those records. Load returns the other nodes' watermarks as
// of the call; the yielded records include all unexpired records that these cover.
//
// yield must not call the store. After ErrCorrupt, the caller must discard the yielded records, because some are
// missing.
func (s *Store) Load(now rescind.Millis, yield func(rescind.Record)) ([]Watermark, error) {
	return s.load(now, 1, func(records []rescind.Record) {
		for _, r := range records {
			yield(r)
		}
	})
}

// LoadShards is like Load, but delivers records in batches to fill a set quickly. In each call of take, all digests
// have the same first byte, and no expiry bucket of that shard is split across calls. Up to four goroutines call take
// concurrently. take must not retain the slice.
func (s *Store) LoadShards(now rescind.Millis, take func([]rescind.Record)) ([]Watermark, error) {
	return s.load(now, min(runtime.GOMAXPROCS(0), maxReaders), take)
}

func (s *Store) load(now rescind.Millis, readers int, take func([]rescind.Record)) (watermarks []Watermark, err error) {
	err = s.shared(func() error {
		err := s.scan([]byte{prefixWatermark}, []byte{prefixWatermark + 1}, func(key, value []byte) error {
			f, err := watermarkOf(key, value)
			watermarks = append(watermarks, f)
			return err
		})
		if err != nil {
			return fmt.Errorf("read the positions of streams: %w", err)
		}
		if err := s.readWithdrawals(now, take); err != nil {
			return fmt.Errorf("read which issuers are withdrawn: %w", err)
		}
		if err := s.readRecords(now, readers, take); err != nil {
			return fmt.Errorf("read the revocations: %w", err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return watermarks, nil
}

func (s *Store) readWithdrawals(now rescind.Millis, take func([]rescind.Record)) error {
	return s.scan([]byte{prefixWithdrawal}, []byte{prefixWithdrawal + 1}, func(key, value []byte) error {
		r, err := recordOf(key, value)
		if err == nil && !r.IsPastRetention(now) {
			take([]rescind.Record{r})
		}
		return err
	})
}

func (s *Store) readRecords(now rescind.Millis, readers int, take func([]rescind.Record)) error {
	start, end := bucketKey(prefixRecord, firstLive(now)), []byte{prefixRecord + 1}
	buckets, err := s.countBuckets(start, end)
	if err != nil || buckets == 0 {
		return err
	}
	sections, size := 1, int64(diskBytes(s.db.Metrics()))
	for sections < maxSections && int64(2*sections*buckets)*minStretch <= size {
		sections *= 2
	}
	var begun atomic.Int64 // the number of sections that readers have started
	read := func(iter *pebble.Iterator) (err error) {
		r := sectionReader{iter: iter, now: now, take: take, shards: make([][]rescind.Record, 256/sections)}
		for n := int(begun.Add(1)); n <= sections && err == nil; n = int(begun.Add(1)) {
			err = r.read((n - 1) * len(r.shards))
		}
		return err
	}
	var group errgroup.Group
	for range min(readers, sections) {
		group.Go(func() error { return s.iterate(start, end, read) })
	}
	return group.Wait()
}

func (s *Store) countBuckets(start, end []byte) (buckets int, err error) {
	err = s.iterate(start, end, func(iter *pebble.Iterator) error {
		for iter.First(); iter.Valid(); buckets++ {
			r, err := recordAt(iter)
			if err != nil {
				return err
			}
			iter.SeekGE(bucketKey(prefixRecord, bucketOf(r.ExpiresAt)+1))
		}
		return corrupt(iter.Error())
	})
	return buckets, err
}

func recordAt(iter *pebble.Iterator) (rescind.Record, error) {
	value, err := iter.ValueAndErr()
	if err != nil {
		return rescind.Record{}, corrupt(err)
	}
	return recordOf(iter.Key(), value)
}

func shardOf(r rescind.Record) int { return int(r.Digest.Hi >> 56) }

// sectionReader reads one section after another.
type sectionReader struct {
	iter *pebble.Iterator
	now  rescind.Millis
	take func([]rescind.Record)

	shards [][]rescind.Record // the buffered records, grouped by the first byte of the digest
	held   int                // records in shards
	last   rescind.Record     // the record that was added to shards last
}

// read reads the section whose lowest digests start with the byte first.
func (s *sectionReader) read(first int) error {
	for s.iter.First(); s.iter.Valid(); {
		r, err := recordAt(s.iter)
		if err != nil {
			return err
		}
		switch shard := shardOf(r) - first; {
		case shard < 0:
			s.iter.SeekGE(append(bucketKey(prefixRecord, bucketOf(r.ExpiresAt)), byte(first)))
		case shard >= len(s.shards):
			s.iter.SeekGE(append(bucketKey(prefixRecord, bucketOf(r.ExpiresAt)+1), byte(first)))
		default:
			s.hold(shard, r)
			s.iter.Next()
		}
	}
	s.handOver()
	return corrupt(s.iter.Error()) // check now, because the next seek clears the iterator's error
}

func (s *sectionReader) hold(shard int, r rescind.Record) {
	if r.IsPastRetention(s.now) {
		return
	}
	// Deliver only where the bucket or the shard changes. A bucket's records are sorted by digest, so an incomplete run of
	// them would crowd one end of the shard's hash table.
	if s.held >= maxHeld && (bucketOf(r.ExpiresAt) != bucketOf(s.last.ExpiresAt) || shardOf(r) != shardOf(s.last)) {
		s.handOver()
	}
	s.shards[shard], s.held, s.last = append(s.shards[shard], r), s.held+1, r
}

func (s *sectionReader) handOver() {
	for i, records := range s.shards {
		if len(records) > 0 {
			s.take(records)
		}
		if s.shards[i] = records[:0]; len(records) > 2*maxHeld/len(s.shards) {
			s.shards[i] = nil // free a large buffer, or every shard would eventually keep one
		}
	}
	s.held = 0
}

// Notes returns the stored notes about members, sorted by origin.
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

// MemberConfig returns the member configuration that was last committed as Batch.MemberConfig, or nil if there is none.
func (s *Store) MemberConfig() (memberConfig []byte, err error) {
	err = s.shared(func() error {
		memberConfig, err = s.get(keyMemberConfig)
		if errors.Is(err, pebble.ErrNotFound) {
			memberConfig, err = nil, nil
		}
		return corrupt(err)
	})
	if err != nil {
		return nil, fmt.Errorf("read what is known of the named members: %w", err)
	}
	return memberConfig, nil
}

// scan calls f for every key in the range [start, end).
func (s *Store) scan(start, end []byte, f func(key, value []byte) error) error {
	return s.iterate(start, end, func(iter *pebble.Iterator) error {
		for iter.First(); iter.Valid(); iter.Next() {
			value, err := iter.ValueAndErr()
			if err != nil {
				return corrupt(err)
			}
			if err := f(iter.Key(), value); err != nil {
				return err
			}
		}
		return corrupt(iter.Error())
	})
}

// iterate calls f with an iterator over the keys in the range [start, end).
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
