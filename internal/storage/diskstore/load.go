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

// Records are read in sections of the digests' range, so that a set can build each of its shards
// once, at the right size, and in the processor's cache.
const (
	maxSections = 64
	maxReaders  = 4
	// minStretch is how many bytes a section has of an average bucket, at least: each costs a seek.
	minStretch = 24 << 10
	// maxHeld is after how many records a reader hands over before its section ends: 8 MiB.
	maxHeld = 1 << 18
)

// Load yields every record that was committed before the call and has not lapsed at now. Those
// that withdraw an issuer come first, unless an older version wrote them, so that a set need not
// take in what they replace. One digest may come several times: the caller joins. It returns the
// watermarks of the other nodes' streams as of the call: what they claim is among the records.
//
// yield must not call the store. After ErrCorrupt the caller must not go on with what it got,
// since records are missing.
func (s *Store) Load(now rescind.Millis, yield func(rescind.Record)) ([]Watermark, error) {
	return s.load(now, 1, func(records []rescind.Record) {
		for _, r := range records {
			yield(r)
		}
	})
}

// LoadShards is Load for filling a set quickly. Each call of take brings records whose digests begin
// with the same byte, from whole buckets. Up to four goroutines call it at once. It must not
// keep the slice.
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
		if err == nil && !r.Lapsed(now) {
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
	var begun atomic.Int64 // sections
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

	shards [][]rescind.Record // one for each first byte that digests of the section have
	held   int                // records in shards
	last   rescind.Record     // of them
}

// read reads the section that begins with the byte first.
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
	return corrupt(s.iter.Error()) // the next seek would forget it
}

func (s *sectionReader) hold(shard int, r rescind.Record) {
	if r.Lapsed(s.now) {
		return
	}
	// What a shard has of a bucket stays together: it is sorted, and a part would crowd one end of a table.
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
			s.shards[i] = nil // or each shard in turn would keep that much
		}
	}
	s.held = 0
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
