package diskstore_test

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"rescind"
	"rescind/internal/storage/diskstore"
	"rescind/internal/storage/durable"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/storetest"
)

// disk is a store as the suite knows it.
type disk struct{ *diskstore.Store }

func (d disk) Load(_ context.Context, now rescind.Millis, yield func(rescind.Record)) ([]durable.Watermark, error) {
	return d.Store.Load(now, yield)
}
func (d disk) Commit(_ context.Context, b durable.Batch) error  { return d.Store.Commit(b) }
func (d disk) Drop(_ context.Context, now rescind.Millis) error { return d.Store.Drop(now) }

// dataDir is a data directory on a disk whose power can be cut.
type dataDir struct {
	fs  *vfs.MemFS
	rng *rand.Rand
}

func (f *dataDir) Open(t storetest.T) storetest.Store {
	t.Helper()
	s, err := diskstore.Open("data", diskstore.Options{Logger: slog.New(slog.DiscardHandler), FS: f.fs})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return disk{s}
}

// Crash loses some of what was not synced. The store that was open goes on
// with a disk that nobody looks at any more.
func (f *dataDir) Crash(storetest.T) {
	f.fs = f.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: f.rng.IntN(3) * 50, RNG: f.rng})
}

func TestSuite(t *testing.T) {
	t.Parallel()
	seed := uint64(0)
	storetest.Run(t, storetest.Backend{
		New: func(storetest.T) storetest.Place {
			seed++
			return &dataDir{vfs.NewCrashableMem(), rand.New(rand.NewPCG(seed, 3))}
		},
		BucketWidth: diskstore.BucketWidth,
		Atomic:      true,
		Crashes:     fixtures.Sample(3, 10),
	})
}
