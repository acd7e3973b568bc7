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
)

// This file makes it cheap to commit many records, as a new member does.

// From minSorted records on a batch is sorted, so that Pebble need not search its skip list from the top for
// each. From minTable on, one of a transfer becomes a table of its own.
const (
	minSorted = 1 << 10
	minTable  = 1 << 14
)

// sorter sorts batches, one at a time, in memory that it keeps. The zero value is ready for use.
type sorter struct{ memory []uint64 }

// inKeyOrder yields records in the order of their keys, those of one key joined.
func (s *sorter) inKeyOrder(records []rescind.Record) iter.Seq[rescind.Record] {
	return func(yield func(rescind.Record) bool) {
		if len(records) == 0 {
			return
		}
		order := s.order(records)
		last := records[order[0]%MaxBatch]
		var fetched [128]rescind.Record // in a loop of their own, so that the cache misses overlap
		for part := range slices.Chunk(order, len(fetched)) {
			for i, at := range part {
				fetched[i] = records[at%MaxBatch]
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

// order is roughOrder, with the records that share a rank in the order of their keys.
func (s *sorter) order(records []rescind.Record) []uint64 {
	s.memory = slices.Grow(s.memory, 2*len(records))
	order := roughOrder(records, s.memory[:2*len(records)])
	byKey := func(a, b uint64) int { return compareKeys(records[a%MaxBatch], records[b%MaxBatch]) }
	for from, to := 0, 1; from < len(order); from, to = to, to+1 {
		for to < len(order) && order[to]/MaxBatch == order[from]/MaxBatch {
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

// roughOrder returns rank*MaxBatch + index for each record, in ascending order. The rank is the first 44 bits
// in which keys can differ, so few records share one. It is a radix sort, which takes linear time, and
// memory twice as long as records.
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
		keys[i] = key/MaxBatch*MaxBatch + uint64(i)
	}
	for shift := bits.Len(MaxBatch - 1); shift < 64; shift += bits.Len(digit - 1) {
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

// ingest makes records durable as one sorted table, which passes Pebble's log and memory by.
func (s *Store) ingest(records []rescind.Record) error {
	// Pebble removes a file of such a name when it opens the folder, if a crash has left it.
	path := s.fs.PathJoin(s.dir, fmt.Sprintf("temporary.%06d.dbtmp", s.compactions.tables.Add(1)))
	return s.guardedWrite("commit a table", func() error {
		file, err := s.failStop.Create(path, vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		table := sstable.NewWriter(objstorageprovider.NewFileWritable(file), sstable.WriterOptions{
			TableFormat: s.db.TableFormat(), MergerName: joins.Name,
			// The compaction that follows makes blocks as usual.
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

// maxPostponed bounds the tables whose compaction is postponed, far below the number at which
// Pebble stops writes, and below openFiles. They hold some 13 M records.
const maxPostponed = 192

// compactions postpones Pebble's compactions while the folder is filled. Every table of a transfer
// overlaps every other, so that they would write all that has come again and again, and take
// the processor from a node that is not ready yet.
type compactions struct {
	pebble.CompactionScheduler

	postponed atomic.Bool
	tables    atomic.Int64 // written since the folder was opened

	// sorter waits here from one table to the next, until the postponement ends. A sync.Pool would
	// lose it, since garbage is collected more often than a table is written.
	sorter atomic.Pointer[sorter]
}

// TrySchedule is part of pebble.CompactionScheduler. Once refused, Pebble waits to be given a turn.
func (c *compactions) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	if c.postponed.Load() {
		return false, nil
	}
	return c.CompactionScheduler.TrySchedule()
}

// postpone begins or ends the postponement, and reports whether it is in force.
func (c *compactions) postpone(wanted bool) bool {
	postpone := wanted && c.tables.Load() < maxPostponed
	if !postpone {
		c.sorter.Store(nil)
	}
	if c.postponed.Swap(postpone) && !postpone {
		if free, turn := c.CompactionScheduler.TrySchedule(); free {
			turn.Done() // which passes the turn on to what waits
		}
	}
	return postpone
}
