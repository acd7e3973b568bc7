package check

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"runtime"
	"testing"
	"time"

	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// filterBench is one run of the command check.
type filterBench struct {
	*report.Result
	rounds int
	slice  time.Duration // how long each set is measured in each round
	missed int           // revoked identifiers that were not found, in all measurements
}

const million = 1_000_000

// RunCheck measures the time of a look-up and the heap of the revocation set, by its size.
func RunCheck(ctx context.Context, args []string, result *report.Result) error {
	fs := flag.NewFlagSet("check", flag.ContinueOnError)
	r := &filterBench{Result: result}
	fs.IntVar(&r.rounds, "rounds", 11, "rounds; the tables show the median of each figure")
	fs.DurationVar(&r.slice, "slice", 300*time.Millisecond, "how long each set is measured in each round")
	r.Quick(fs, "5 rounds of 80 ms, and only a million entries", func() {
		r.rounds = 5
		r.slice = 80 * time.Millisecond
	})
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	if r.rounds < 1 || r.slice <= 0 {
		return errors.New("use at least 1 round and a slice longer than 0")
	}
	r.Title = "The cost of a look-up"
	r.Notef("This is the time from an identifier of %d bytes to the answer, without parsing a token. 1 in %d is "+
		"revoked. The memory that the sets must read is not in the processor's caches, as with tokens that were not "+
		"seen before.", measure.IDLen, measure.RevokedOneIn)
	if err := r.steps().Run(ctx); err != nil {
		return err
	}
	r.Set("check.false_negatives", float64(r.missed))
	r.HighlightZero(r.missed, "revoked identifiers that were not found, in all measurements")
	if r.missed > 0 {
		return report.Violationf("%d revoked identifiers were not found", r.missed)
	}
	return nil
}

func (r *filterBench) steps() (steps report.Steps) {
	add := func(n int, kinds ...setKind) {
		steps.Add(fmt.Sprint(n/million, " M entries"), func() error {
			runtime.GC()
			r.contest(n, kinds)
			return nil
		})
	}
	add(million, ourSet, usualSet)
	if r.IsQuick() {
		return steps
	}
	add(10*million, ourSet)
	return steps
}

// contest measures and shows sets of n entries. The first kind is Rescind's.
func (r *filterBench) contest(n int, kinds []setKind) {
	prefix := fmt.Sprintf("check.curve.%d.", n)
	grid := report.Grid{
		Title: report.Number(float64(n)) + " live entries", Prefix: prefix + "*.",
		Columns: []report.Label{{"ns", "ns"}, {"bytes an entry", "bytes_per_entry"}},
	}
	sets := make([]idSet, len(kinds))
	for k, kind := range kinds {
		before := measure.LiveHeap()
		sets[k] = kind.make(n)
		for i := range n {
			sets[k].add(measure.Identifier(uint64(i)))
		}
		r.Set(prefix+kind.key+".bytes_per_entry", float64(measure.LiveHeap()-before)/float64(n))
		grid.Row(kind.name, kind.key)
	}

	for range r.rounds {
		for k, kind := range kinds {
			r.Sample(prefix+kind.key+".ns", r.timeChecks(sets[k], n))
		}
	}
	r.Grid(grid)
	if n == million {
		r.countAllocations(sets[0])
	}
}

// timeChecks checks identifiers for one slice, and returns the time of one check in ns. Making them is not counted.
func (r *filterBench) timeChecks(set idSet, n int) float64 {
	var busy time.Duration
	checks := 0
	start := time.Now()
	src := measure.NewIDSource(n, uint64(start.UnixNano()))
	for checks == 0 || time.Since(start) < r.slice {
		src.Next()
		began := time.Now()
		found := set.check(src.IDs[:])
		busy += time.Since(began)
		checks += measure.IDChunk
		r.missed += max(0, src.Revoked-found)
	}
	return float64(busy.Nanoseconds()) / float64(checks)
}

func (r *filterBench) countAllocations(set idSet) {
	src := measure.NewIDSource(million, 1)
	src.Next()
	r.Set("check.1M.g1.allocs", testing.AllocsPerRun(100, func() { set.check(src.IDs[:]) })/measure.IDChunk)
	r.Highlight(r.Number("check.1M.g1.allocs"), "allocations for a look-up")
}
