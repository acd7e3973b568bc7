package diskstore

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"rescind"
	"rescind/internal/testing/fixtures"
)

// part is a part of a transfer that becomes a table. Its watermark claims its records.
func part() Batch {
	return Batch{Records: scattered(minTable, 3), Filling: true, Watermarks: []Watermark{watermark(7, 1, 1)}}
}

// mustKeep checks that the data directory opens, and holds b and the one record before it if b was acknowledged or its
// watermark is there.
func mustKeep(t *testing.T, fs vfs.FS, b Batch, acknowledged bool) {
	t.Helper()
	s, held := open(t, fs), 0
	defer s.Close()
	watermarks, err := s.Load(0, func(rescind.Record) { held++ })
	if err != nil || held == 0 || (acknowledged || len(watermarks) > 0) && held != len(b.Records)+1 {
		t.Errorf("%d records, watermarks %v, acknowledged %v: %v", held, watermarks, acknowledged, err)
	}
}

// TestTableFailsAtEveryStep breaks the disk at each write of a table's commit in turn, and then
// restarts, with and without a loss of power.
func TestTableFailsAtEveryStep(t *testing.T) {
	t.Parallel()
	b := part()
	for step, done := int64(0), false; !done; step++ {
		if testing.Short() {
			step += 7
		} else if !*allDamage {
			step += fixtures.Sample[int64](7, 2)
		}
		var writes atomic.Int64
		disk := newFaulty(vfs.NewCrashableMem(), syscall.ENOSPC, func(op errorfs.Op) bool {
			return op.Kind.ReadOrWrite() == errorfs.OpIsWrite && op.Kind != errorfs.OpFileClose && writes.Add(1) > step
		})
		s := open(t, disk)
		commit(t, s, Batch{Records: []rescind.Record{record(1, far.Add(BucketWidth))}}) // the table overlaps it
		disk.broken.Store(true)
		err := s.Commit(b)
		if done = err == nil; !done && !errors.Is(err, ErrFailed) {
			t.Errorf("step %d: %v", step, err)
		}
		if done && s.db.Metrics().Ingest.Count != 1 {
			t.Error("the batch has not become a table")
		}
		cut := disk.mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50, RNG: rand.New(rand.NewPCG(1, uint64(step)))})
		synced := disk.mem.CrashClone(vfs.CrashCloneCfg{})
		s.Close()
		for _, fs := range []vfs.FS{cut, synced, disk.mem} {
			mustKeep(t, fs, b, done)
		}
	}
}

// TestTableJoins: a table takes nothing from what was stored, its size is counted, and it needs no hard links.
func TestTableJoins(t *testing.T) {
	t.Parallel()
	for _, withoutLinks := range []bool{false, true} {
		disk := newFaulty(vfs.NewMem(), syscall.EPERM, on("", errorfs.OpLink))
		disk.broken.Store(withoutLinks)
		s, b := open(t, disk), part()
		wider := b.Records[0]
		wider.IssuedBefore++
		commit(t, s, Batch{Records: []rescind.Record{wider}})
		commit(t, s, b)
		if got := load(t, s); len(got) != minTable || got[wider.Digest] != wider {
			t.Errorf("%d records, among them %v; want %v", len(got), got[wider.Digest], wider)
		}
		if each := s.Stats().DiskBytes / minTable; each < 16 || each > 50 {
			t.Errorf("%d bytes are counted for each record", each)
		}
	}
}

func TestKeyOrder(t *testing.T) {
	t.Parallel()
	var s sorter
	for _, buckets := range []int{1, 300, 100_000} {
		records := scattered(minSorted, buckets)
		records[1] = records[0]
		records[1].Digest.Lo ^= 1 << 63
		records[2] = records[0]
		records[2].ExpiresAt += rescind.Millis(BucketWidth.Milliseconds())
		given := slices.Concat(records, records) // with the wider ones below, three of each key
		for i := range records {
			records[i].IssuedBefore++
		}
		got := slices.Collect(s.inKeyOrder(slices.Insert(given, len(records), records...)))
		slices.SortFunc(records, func(a, b rescind.Record) int { return bytes.Compare(recordKey(a), recordKey(b)) })
		if !slices.Equal(got, records) {
			t.Errorf("%d buckets: not joined, or not in the order of their keys", buckets)
		}
	}
}

// No compaction runs while a new data directory is filled. Compactions begin when it is complete, when records are
// dropped, or when too many tables wait.
func TestCompactionsArePostponed(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"complete", "drop", "too many"} {
		s := open(t, vfs.NewMem())
		addTable := func() {
			commit(t, s, Batch{Records: scattered(100, 3), Filling: true})
			if err := s.flush(); err != nil {
				t.Fatal(err)
			}
		}
		compacts := func() bool { m := s.db.Metrics().Compact; return m.Count+m.NumInProgress > 0 }
		for range 10 {
			addTable()
		}
		if compacts() {
			t.Fatal("a compaction ran during the transfer")
		}
		switch how {
		case "complete":
			commit(t, s, Batch{Complete: true})
		case "drop":
			if err := s.Drop(0); err != nil {
				t.Fatal(err)
			}
		default:
			s.compactions.tables.Store(maxPostponed - 1)
			addTable()
			addTable()
		}
		fixtures.Eventually(t, how+": a compaction begins", compacts)
	}
}
