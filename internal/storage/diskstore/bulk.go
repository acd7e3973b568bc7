package diskstore

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"math"
	"math/bits"
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/cockroachdb/pebble/v2"

	"rescind"
	"rescind/internal/storage/durable"
)

// This file speeds up large commits, such as those of a joining member that downloads a snapshot.

// A batch of at least minSorted records is sorted first, so that Pebble need not search its skip list from the top for
// each record. During a snapshot transfer, a batch of at least minTable records is written directly as a table.
const (
	minSorted = 1 << 10
	minTable  = 1 << 14
)

// sorter sorts one batch at a time and reuses its buffer between batches. The zero value is ready for use.
type sorter struct{ memory []uint64 }

// inKeyOrder yields records in key order. It merges records that have the same key into one.
func (s *sorter) inKeyOrder(records []rescind.Record) iter.Seq[rescind.Record] {
	return func(yield func(rescind.Record) bool) {
		if len(records) == 0 {
			return
		}
		order := s.order(records)
		last := records[order[0]%durable.MaxBatch]
		var fetched [128]rescind.Record // filled in a separate loop, so that the cache misses overlap
		for part := range slices.Chunk(order, len(fetched)) {
			for i, at := range part {
				fetched[i] = records[at%durable.MaxBatch]
			}
			for _, r := range fetched[:len(part)] {
				if r.Digest == last.Digest && bucketOf(r.ExpiresAt) == bucketOf(last.ExpiresAt) {
					r = r.Join(last)
				} else if !yield(last) {
					return
				}
				last = r
			}
		}
		yield(last)
	}
}

// order returns the result of roughOrder with ties broken by the full key, so that it is in exact key order.
func (s *sorter) order(records []rescind.Record) []uint64 {
	s.memory = slices.Grow(s.memory, 2*len(records))
	order := roughOrder(records, s.memory[:2*len(records)])
	byKey := func(a, b uint64) int { return compareKeys(records[a%durable.MaxBatch], records[b%durable.MaxBatch]) }
	for from, to := 0, 1; from < len(order); from, to = to, to+1 {
		for to < len(order) && order[to]/durable.MaxBatch == order[from]/durable.MaxBatch {
			to++
		}
		if to-from > 1 {
			slices.SortFunc(order[from:to], byKey)
		}
	}
	return order
}

func compareKeys(a, b rescind.Record) int {
	if x, y := bucketOf(a.ExpiresAt), bucketOf(b.ExpiresAt); x != y {
		return cmp.Compare(x, y)
	}
	return cmp.Or(cmp.Compare(a.Digest.Hi, b.Digest.Hi), cmp.Compare(a.Digest.Lo, b.Digest.Lo))
}

// roughOrder sorts records by rank and returns rank*MaxBatch + index for each. A record's rank is the first 44 bits in
// which the keys can differ, so ties are rare. The radix sort takes linear time. memory must have twice as many
// elements as records.
func roughOrder(records []rescind.Record, memory []uint64) []uint64 {
	const digit = 1 << 11
	keys, spare := memory[:len(records)], memory[len(records):]
	first, last := uint64(math.MaxUint64), uint64(0)
	for i := range records {
		bucket := bucketOf(records[i].ExpiresAt)
		first, last = min(first, bucket), max(last, bucket)
	}
	bucketBits := uint(bits.Len64(last - first))
	for i := range records {
		key := (bucketOf(records[i].ExpiresAt)-first)<<(64-bucketBits) | records[i].Digest.Hi>>bucketBits
		keys[i] = key/durable.MaxBatch*durable.MaxBatch + uint64(i)
	}
	for shift := bits.Len(durable.MaxBatch - 1); shift < 64; shift += bits.Len(digit - 1) {
		var next [digit + 1]int // where the next key with each digit goes
		for _, k := range keys {
			next[k>>shift%digit+1]++
		}
		for d := range digit {
			next[d+1] += next[d]
		}
		for _, k := range keys {
			spare[next[k>>shift%digit]] = k
			next[k>>shift%digit]++
		}
		keys, spare = spare, keys
	}
	return keys
}

// ingest makes records durable as one sorted table, bypassing Pebble's log and memtable.
func (s *Store) ingest(records []rescind.Record) error {
	// If a crash leaves this file behind, Pebble recognizes the name as temporary and deletes it at the next Open.
	path := s.fs.PathJoin(s.dir, fmt.Sprintf("temporary.%06d.dbtmp", s.compactions.tables.Add(1)))
	return s.guardedWrite("commit a table", func() error {
		file, err := s.failStop.Create(path, vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		table := sstable.NewWriter(objstorageprovider.NewFileWritable(file), sstable.WriterOptions{
			TableFormat: s.db.TableFormat(), MergerName: joins.Name,
			// Large uncompressed blocks are fast to write. A later compaction rewrites them with the usual settings.
			BlockSize: 32 << 10, Compression: sstable.NoCompression,
		})
		sorting := cmp.Or(s.compactions.sorter.Swap(nil), new(sorter))
		defer s.compactions.sorter.Store(sorting)
		var e entry
		for r := range sorting.inKeyOrder(records) {
			if err = table.Merge(e.set(prefixRecord, r)); err != nil {
				break
			}
		}
		if err := cmp.Or(err, table.Close(), s.failStop.err()); err != nil { // Close syncs
			return err
		}
		return s.db.Ingest(context.Background(), []string{path})
	})
}

// maxPostponed is the number of tables at which postponed compactions resume. That many tables hold about 13 million
// records. The limit is below openFiles, and far below the number at which Pebble stops writes.
const maxPostponed = 192

// compactions postpones Pebble's compactions during a snapshot transfer. All tables of a transfer overlap, so
// compactions would rewrite the received data repeatedly and take CPU time from a node that is not ready yet.
type compactions struct {
	pebble.CompactionScheduler

	postponed atomic.Bool
	tables    atomic.Int64 // the number of tables written since Open

	// sorter caches the sort buffer between tables until compactions resume. A sync.Pool would lose the buffer, because
	// garbage collection runs more often than a table is written.
	sorter atomic.Pointer[sorter]
}

// TrySchedule implements pebble.CompactionScheduler. After a refusal, Pebble waits until the scheduler grants it a
// compaction.
func (c *compactions) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	if c.postponed.Load() {
		return false, nil
	}
	return c.CompactionScheduler.TrySchedule()
}

// postpone suspends or resumes compactions, and reports whether they are now suspended.
func (c *compactions) postpone(wanted bool) bool {
	postpone := wanted && c.tables.Load() < maxPostponed
	if !postpone {
		c.sorter.Store(nil)
	}
	if c.postponed.Swap(postpone) && !postpone {
		if free, turn := c.CompactionScheduler.TrySchedule(); free {
			turn.Done() // releasing the slot grants it to a waiting compaction
		}
	}
	return postpone
}
