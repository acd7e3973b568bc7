package diskstore

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"rescind"
	"rescind/internal/testing/fixtures"
)

// TestPowerCutAtEveryStep cuts the power before each operation on the disk, while a data directory is made, opened
// again with a new manifest each time, written, and its tables are merged. The file system keeps no order: of what was
// not synced, each name and each block is there or not by chance. Every data directory opens, and holds what was
// acknowledged before the cut. .ci/nightly passes -damage.all, which tries more outcomes of each cut.
func TestPowerCutAtEveryStep(t *testing.T) {
	t.Parallel()
	var (
		mu      sync.Mutex
		acked   = set{} // guarded by mu
		cuts    int
		running sync.WaitGroup
		slots   = make(chan struct{}, 2)
		mem     = vfs.NewCrashableMem()
		rng     = rand.New(rand.NewPCG(7, 7)) // guarded by mu
	)
	every := fixtures.Sample(21, 7) // of the steps that change no name
	steps := 0
	cut := errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() != errorfs.OpIsWrite && op.Kind != errorfs.OpOpenDir {
			return nil
		}
		mu.Lock()
		defer mu.Unlock()
		// Try every outcome where names change, because a loss there costs the whole data directory.
		names := refersToFiles(op.Path) || filepath.Base(op.Path) == "data"
		if steps++; steps%every != 0 && !names {
			return nil
		}
		cutsHere := 1
		if names {
			cutsHere = fixtures.Sample(1, 2)
			if *allDamage {
				cutsHere = 12
			}
		}
		what := fmt.Sprintf("cut %d, before %v of %s", steps, op.Kind, op.Path)
		want := set{}
		for _, r := range acked {
			want.join(r)
		}
		for range cutsHere {
			percent := []int{0, 50, 50, 90}[rng.IntN(4)]
			disk := mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rand.New(rand.NewPCG(rng.Uint64(), 1))})
			cuts++
			running.Go(func() {
				slots <- struct{}{}
				defer func() { <-slots }()
				s, err := Open("data", Options{Logger: quiet, FS: disk, MemTable: smallMemTable})
				if err != nil {
					t.Errorf("%s, %d %% of what was not synced: %v", what, percent, err)
					return
				}
				defer s.Close()
				got, _, err := contents(s)
				for d, r := range want {
					if got[d] != r {
						t.Errorf("%s: %v is %v, want %v, %v", what, d, got[d], r, err)
						break
					}
				}
			})
		}
		return nil
	})
	for life := range uint64(4) {
		s, err := Open("data", Options{Logger: quiet, FS: errorfs.Wrap(mem, cut), MemTable: 256 << 10})
		if err != nil {
			t.Fatal(err)
		}
		for i := range uint64(6) {
			b := Batch{Records: []rescind.Record{record(life*100+i, far)}, Own: i + 1}
			if i == 3 { // more than fits a table in memory
				for k := range uint64(3000) {
					b.Records = append(b.Records, record(1e6+life*1e5+k, far))
				}
			}
			commit(t, s, b)
			mu.Lock()
			for _, r := range b.Records[:1] {
				acked.join(r)
			}
			mu.Unlock()
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
	running.Wait()
	t.Logf("%d steps, %d cuts", steps, cuts)
	if cuts < 100 {
		t.Errorf("only %d cuts", cuts)
	}
}

// TestSectorsLandInAnyOrder cuts the power at each sync of a log. A commit overwrites zeros, so the size of the
// file does not hide what was half written: each sector is there or not by chance.
func TestSectorsLandInAnyOrder(t *testing.T) {
	t.Parallel()
	type cut struct {
		files dataDir
		acked set
	}
	var (
		mu    sync.Mutex // guards cuts, acked and rng
		cuts  []cut
		acked set // nil while the data directory is created
		rng   = rand.New(rand.NewPCG(1, 2))
		mem   = vfs.NewCrashableMem()
	)
	disk := errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		if acked != nil && isLog(op.Path) && op.Kind == errorfs.OpFileSyncData {
			cuts = append(cuts, cut{tornBySectors(t, mem, rng), maps.Clone(acked)})
		}
		return nil
	}))
	s, err := Open("data", Options{Logger: quiet, FS: disk, MemTable: 256 << 10})
	if err != nil {
		t.Fatal(err)
	}
	commits := fixtures.Sample(18, 60)
	done := set{}
	for i := range uint64(commits) {
		mu.Lock()
		acked = maps.Clone(done)
		mu.Unlock()
		var b Batch
		for k := range []uint64{1, 30, 2, 9, 1, 900}[i%6] {
			b.Records = append(b.Records, record(i*1000+k, far))
		}
		commit(t, s, b)
		done.join(b.Records[0])
	}
	if err := s.Close(); err != nil || len(cuts) < commits {
		t.Fatalf("%d cuts: %v", len(cuts), err)
	}
	for i, c := range cuts {
		got, err := fate(t, c.files.disk(t, "", nil))
		if err != nil {
			t.Fatalf("cut %d: %v", i, err)
		}
		for d, r := range c.acked {
			if got[d] != r {
				t.Fatalf("cut %d: %v is %v, want %v", i, d, got[d], r)
			}
		}
	}
}

// tornBySectors returns the files as they were synced, with some of the sectors of logs that were written since.
func tornBySectors(t *testing.T, mem *vfs.MemFS, rng *rand.Rand) dataDir {
	files := dataDirOf(t, mem.CrashClone(vfs.CrashCloneCfg{}))
	for name, all := range dataDirOf(t, mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rng})) {
		synced, there := files[name]
		if !there || !isLog(name) || len(all) < len(synced) {
			continue
		}
		torn, percent := make([]byte, len(all)), []int{10, 50, 90}[rng.IntN(3)]
		copy(torn, synced)
		for at := 0; at < len(all); at += sector {
			if rng.IntN(100) < percent {
				copy(torn[at:], all[at:min(at+sector, len(all))])
			}
		}
		files[name] = torn[:[]int{len(synced), len(all)}[rng.IntN(2)]]
	}
	return files
}
