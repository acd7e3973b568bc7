package faults

import (
	"context"
	"flag"
	"fmt"
	"os"
	"runtime"
	"sync/atomic"

	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/internal/testing/gossiptest"
)

// RunSimulate checks the replication core's guarantees in many fault simulations.
func RunSimulate(ctx context.Context, args []string, r *report.Result) error {
	fs := flag.NewFlagSet("simulate", flag.ContinueOnError)
	seeds := fs.Uint64("seeds", 2000,
		"fault simulations; each has its own seed, and replays with -first SEED -seeds 1")
	first := fs.Uint64("first", 1, "the first seed")
	r.Quick(fs, "200 seeds", func() { *seeds = 200 })
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	violations, err := days(ctx, *first, *seeds)
	if err != nil {
		return err
	}
	r.Set("sim.seeds", float64(*seeds))
	r.Set("sim.violations", float64(violations))
	r.Title = "Fault simulations"
	r.HighlightZero(violations, fmt.Sprintf("of %s simulations broke a guarantee", report.Number(float64(*seeds))))
	r.Note("A simulation runs 3 to 50 nodes for some seconds of virtual time, with loss, duplicates, delay, " +
		"reordering, one-way cuts, crashes, old disks, clocks that are off and that jump, skipped records and slow " +
		"nodes. Every guarantee is checked after each step. A seed that breaks one is printed, and can be replayed.")
	if violations > 0 {
		return fmt.Errorf("%d of %d simulations broke a guarantee", violations, *seeds)
	}
	return nil
}

// days runs the fault simulations on all processors, and returns how many of them violated a guarantee.
func days(ctx context.Context, first, seeds uint64) (violations int, err error) {
	bar, part := report.NewProgress(os.Stderr, float64(seeds)), max(1, int(seeds)/10)
	defer bar.Close()
	var broken atomic.Int64
	err = measure.Parallel(ctx, runtime.GOMAXPROCS(0), int(seeds), func(i int) error {
		if i%part == 0 {
			bar.Step(float64(part), "%d of %d days", i, seeds)
		}
		if err := gossiptest.Run(first+uint64(i), gossiptest.Day(first+uint64(i))); err != nil {
			broken.Add(1)
			fmt.Fprintf(os.Stderr, "\n%v\n", err) // at once, because a long run may not get to its end
		}
		return nil
	})
	return int(broken.Load()), err
}
