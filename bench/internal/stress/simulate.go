package stress

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime"
	"sync/atomic"

	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/internal/testing/gossiptest"
)

// RunSimulate checks the replication core's guarantees in many fault simulations, and then shows how the propagation
// delay grows with the cluster.
func RunSimulate(ctx context.Context, args []string, r *report.Result) error {
	fs := flag.NewFlagSet("simulate", flag.ContinueOnError)
	seeds := fs.Uint64("seeds", 2000,
		"fault simulations; each has its own seed, and replays with -first SEED -seeds 1")
	first := fs.Uint64("first", 1, "the first seed")
	sizes := report.Numbers{10, 100, 1000, 10_000}
	fs.Var(&sizes, "nodes", "`sizes` of cluster, separated by commas; empty: none")
	limit := fs.Int("real", 30,
		"the largest cluster that also runs real replication cores, and not only the model; 100 takes minutes")
	fleet := fs.Int("followers", 10_000, "nodes that follow members by way of relays; 0: none")
	perSecond := fs.Int("revocations", 1000, "revocations a second in the simulation of --followers")
	r.Quick(fs, "200 seeds, real cores for 10 nodes only, and 500 followers", func() {
		*seeds = 200
		*limit = 10
		*fleet = 500
	})
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	if !sizes.Within(2, 100_000) {
		return errors.New("use clusters of 2 to 100,000 nodes")
	}
	r.Settings("network", fmt.Sprintf("%+v", gossiptest.LAN(0)))
	violations, err := days(ctx, *first, *seeds)
	if err != nil {
		return err
	}
	r.Set("sim.seeds", float64(*seeds))
	r.Set("sim.violations", float64(violations))
	r.Title = "Fault simulations, and up to 10,000 nodes"
	r.HighlightZero(violations, fmt.Sprintf("of %s simulations broke a guarantee", report.Number(float64(*seeds))))
	r.Note("A simulation runs 3 to 50 nodes for some seconds of virtual time, with loss, duplicates, delay, " +
		"reordering, one-way cuts, crashes, old disks, clocks that are off and that jump, skipped records and slow " +
		"nodes. Every guarantee is checked after each step. A seed that breaks one is printed, and can be replayed.")
	scale(sizes, *limit, r)
	if *fleet > 0 {
		if err := followers(ctx, *fleet, *perSecond, r); err != nil {
			return fmt.Errorf("followers: %w", err)
		}
	}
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
