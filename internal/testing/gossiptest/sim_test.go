package gossiptest

import (
	"flag"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"rescind/internal/testing/fixtures"
)

var (
	seeds = flag.Int("sim.seeds", fixtures.Sample(4, 20), "how many seeds TestSim runs")
	first = flag.Uint64("sim.first", 1, "the first of them; a failing seed replays with -sim.first=N -sim.seeds=1")
	large = flag.Bool("sim.large", false, "run the scenarios at full size, such as sets of a million records")
)

// TestSim simulates an open cluster once for each seed.
func TestSim(t *testing.T) {
	runSeeds(t, append(seedsFrom(*first, *seeds), onceBrokenOpen...), Day)
}

// onceBrokenOpen holds regression seeds for open clusters, with the violation that each has found.
var onceBrokenOpen = []uint64{
	2683,  // A node became ready without the records of a member that left during its start.
	2956,  // A node that had never caught up stated a bound after its only known member left.
	15043, // A false report that a member had left, before it was counted, was accepted permanently.
	17281, // A restarted node treated the leave message of an earlier epoch as current.
	31465, // A node kept acknowledging after the only member that counted it had left.
}

// seedsFrom returns n consecutive seeds.
func seedsFrom(first uint64, n int) []uint64 {
	run := make([]uint64, n)
	for i := range run {
		run[i] = first + uint64(i)
	}
	return run
}

// runSeeds runs one simulation for each seed, using all processors.
func runSeeds(t *testing.T, run []uint64, day func(seed uint64) Options) {
	var next, failed atomic.Int64
	var running sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		running.Go(func() {
			for i := next.Add(1); i <= int64(len(run)) && failed.Load() < 3; i = next.Add(1) {
				seed := run[i-1]
				if err := Run(seed, day(seed)); err != nil {
					failed.Add(1)
					t.Error(err)
				}
			}
		})
	}
	running.Wait()
	if failed.Load() >= 3 {
		t.Errorf("gave up after %d of %d seeds", min(next.Load(), int64(len(run))), len(run))
	}
}

// The same seed must produce the same run, or a failure could not be replayed. The test disables the real store,
// which drops expired records asynchronously.
func TestSeedsReplay(t *testing.T) {
	t.Parallel()
	days := fixtures.Sample[uint64](2, 8)
	if testing.Short() {
		days = 1
	}
	for seed := range days {
		opt := Day(16 + seed)
		opt.Store = false
		var told [2][]string
		for i := range told {
			s := New(seed, opt)
			s.history = []string{}
			if err := s.Run(); err != nil {
				t.Errorf("seed %d: %v", seed, err)
			}
			told[i] = s.history
		}
		if !slices.Equal(told[0], told[1]) {
			t.Errorf("seed %d: two runs differ", seed)
		}
	}
}
