package check

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// filterBench is one run of bench check.
type filterBench struct {
	*report.Result
	rounds int
	slice  time.Duration // how long each alternative is measured in each round
	missed int           // revoked identifiers that were not found, in all measurements
	curve  report.Lines  // the time of a check, by the size of the set
}

const (
	million        = 1_000_000
	mainSize       = million      // All alternatives are compared at this size.
	bigSize        = 10 * million // Memory is measured at this size.
	hugeSize       = 100 * million
	hugeMemory     = 8 << 30 // hugeSize is left out unless this many bytes are free.
	plainMapDesign = "bloom+rwmutex+map"
)

// RunCheck runs bench check, which compares the revocation set with its alternatives.
func RunCheck(ctx context.Context, args []string, result *report.Result) error {
	fs := flag.NewFlagSet("check", flag.ContinueOnError)
	r, small, large := &filterBench{Result: result}, []int{1_000, 10_000, 100_000}, true
	fs.IntVar(&r.rounds, "rounds", 11, "rounds; the tables show the median of each figure")
	fs.DurationVar(&r.slice, "slice", 300*time.Millisecond, "how long each alternative is measured in each round")
	r.Quick(fs, "5 rounds of 80 ms, and sets up to 1 M only", func() {
		r.rounds = 5
		r.slice = 80 * time.Millisecond
		small = []int{1_000, 30_000}
		large = false
	})
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	if r.rounds < 1 || r.slice <= 0 {
		return errors.New("use at least 1 round and a slice longer than 0")
	}
	r.Title = "The cost of a check"
	r.Notef("This is the time from an identifier of %d bytes to the answer, without parsing a token. 1 in %d is "+
		"revoked. The memory that the sets must read is not in the processor's caches, as with tokens that were not "+
		"seen before. The alternatives take turns in each of %d rounds of %v. With two goroutines, the figure is the "+
		"wall time per check.",
		measure.IDLen, measure.RevokedOneIn, r.rounds, r.slice)
	if err := r.steps(small, large).Run(ctx); err != nil {
		return err
	}
	r.curve.Title = "Time of one check by the size of the set, one goroutine"
	r.curve.X, r.curve.Y = report.Axis{Label: "Entries", Log: true}, report.Axis{Label: "Time of a check", Unit: "ns"}
	r.curve.Caption = "Sets that fit into the processor's caches are faster. Half of the rounds lie within the band."
	r.Lines(r.curve)
	r.Set("check.false_negatives", float64(r.missed))
	r.HighlightZero(r.missed, "revoked identifiers that were not found, in all measurements")
	return nil
}

func (r *filterBench) steps(small []int, large bool) (steps report.Steps) {
	add := func(name string, measure func()) {
		steps.Add(name, func() error {
			runtime.GC()
			measure()
			return nil
		})
	}
	for _, n := range small {
		add(fmt.Sprint(n, " entries"), func() { r.contest(n, curveNames...) })
	}
	add("1 M entries, all alternatives", r.oneMillion)
	add("whole tokens", r.wholeToken)
	add("beside writes", r.underWrites)
	add("adding", r.adds)
	if large {
		add("10 M entries", r.tenMillion)
	}
	if large && fitsInMemory(r.Result, hugeSize) { // the plain design would take more memory than most machines have
		add("100 M entries", func() { r.contest(hugeSize, curveNames[:2]...) })
	}
	return steps
}

// curveNames are the alternatives of the plot.
var curveNames = []string{"rescind", "floor", plainMapDesign}

// filledSet is an alternative that holds the identifiers 0 to n-1.
type filledSet struct {
	idSet
	name, key, note string  // the name in tables, the key in figures, and a description
	bytes           float64 // the heap for each entry
}

// fill returns the named alternatives with n identifiers each. Without names, it returns all alternatives.
func fill(n int, names ...string) (all []filledSet) {
	for _, x := range setKinds {
		if len(names) > 0 && !slices.Contains(names, x.name) {
			continue
		}
		before := measure.LiveHeap()
		set := x.make(n)
		for i := range n {
			set.Add(measure.Identifier(uint64(i)))
		}
		set.check(nil) // A set that is built at its first check must be complete before its heap is measured.
		bytes := float64(measure.LiveHeap()-before) / float64(n)
		all = append(all, filledSet{set, x.name, figureName(x.name), x.note, bytes})
	}
	return all
}

// figureName returns the key of an alternative in the names of figures.
func figureName(name string) string { return strings.ReplaceAll(name, "+", "_") }

// sample records one round of the time of a check by one goroutine, and by two.
func (r *filterBench) sample(set filledSet, n int, oneFigure, twoFigure string) {
	for i, figure := range []string{oneFigure, twoFigure} {
		ns, missed := measureChecks(set.idSet, n, i+1, r.slice)
		r.Sample(figure, ns)
		if set.key == "rescind" {
			r.missed += missed
		}
	}
}

// contest measures and shows sets of one size, Rescind's first. It returns the sets and the prefix of their figures.
func (r *filterBench) contest(n int, names ...string) (sets []filledSet, prefix string) {
	sets, prefix = fill(n, names...), fmt.Sprintf("check.curve.%d.", n)
	for range r.rounds {
		for _, set := range sets {
			r.sample(set, n, prefix+set.key+".ns", prefix+set.key+".g2.ns")
		}
	}
	one := report.Grid{Title: report.Number(float64(n)) + " live entries", Prefix: prefix + "*."}
	one.Columns = []report.Label{{"ns", "ns"}, {"times ours", "ratio.rescind"}, {"bytes an entry", "bytes_per_entry"}}
	for _, set := range sets {
		name := prefix + set.key
		one.Row(set.name, set.key)
		r.Ratio(name+".ratio.rescind", name+".ns", prefix+"rescind.ns", report.Higher)
		r.Ratio(name+".g2.ratio.rescind", name+".g2.ns", prefix+"rescind.g2.ns", report.Higher)
		r.Set(name+".bytes_per_entry", set.bytes)
		if n == mainSize && set.note != "" {
			one.Caption += set.name + ": " + set.note + ". "
		}
		if slices.Contains(curveNames, set.name) {
			s := r.Summary(name + ".ns")
			l := r.curve.Add(set.name, float64(n), s.Value)
			l.Low = append(l.Low, s.Low)
			l.High = append(l.High, s.High)
			l.Dashed = set.key != "rescind"
		}
	}
	if n < mainSize {
		r.Grid(one)
		return sets, prefix
	}
	two := report.Grid{Title: one.Title + ", two goroutines", Prefix: one.Prefix + "g2.", Rows: one.Rows}
	two.Columns = one.Columns[:2]
	r.Grid(one)
	r.Grid(two)
	return sets, prefix
}

// goals records the headline figures under name. It derives them from the figures of a contest that end with suffix.
func (r *filterBench) goals(name, prefix, suffix string) {
	ours := prefix + "rescind" + suffix
	r.Rounds(name+"ns", r.Samples[ours])
	r.Ratio(name+"ratio.floor", ours, prefix+"floor"+suffix, report.Lower)
	r.Ratio(name+"ratio.bloom_rwmutex_map", prefix+"bloom_rwmutex_map"+suffix, ours, report.Higher)
}

// oneMillion compares all alternatives.
func (r *filterBench) oneMillion() {
	sets, prefix := r.contest(mainSize)
	r.goals("check.1M.g1.", prefix, ".ns")
	r.goals("check.1M.g2.", prefix, ".g2.ns")
	r.Ratio("check.1M.scaling2", "check.1M.g1.ns", "check.1M.g2.ns", report.Higher)
	src := measure.NewIDSource(mainSize, 1)
	src.Next()
	r.Set("check.1M.g1.allocs", testing.AllocsPerRun(100, func() { sets[0].check(src.IDs[:]) })/measure.IDChunk)
	r.Highlight(r.Number("check.1M.g1.ns")+" ns", "for a check, 1 M revocations held")
	r.Highlight(r.Number("check.1M.g1.ratio.floor")+" ×", "the time of the floor")
	r.Highlight(r.Number("check.1M.g1.ratio.bloom_rwmutex_map")+" ×",
		"faster than a Bloom filter, an RWMutex and a map")
	r.Highlight(r.Number("check.1M.scaling2")+" ×", "the throughput with two goroutines")
	r.Highlight(r.Number("check.1M.g1.allocs"), "allocations for a check")
}

// tenMillion compares the times, and the heap with that of a map.
func (r *filterBench) tenMillion() {
	sets, prefix := r.contest(bigSize, curveNames...)
	r.goals("check.10M.", prefix, ".ns")
	r.goals("check.10M.g2.", prefix, ".g2.ns")
	r.Set("check.10M.bytes_per_entry.bloom_rwmutex_map", sets[2].bytes)
	measureMemory(r.Result, bigSize, "check.10M.")
	plain := fill(bigSize, "map")[0]
	add := r.List("A map[string]int64 of as many", "check.10M.")
	add("bytes an entry", "bytes_per_entry.map", plain.bytes)
	add("a garbage collection, ms", "gc_ms.map", timed(runtime.GC))
	runtime.KeepAlive(plain)
}

// measureChecks lets goroutines check identifiers for d. Making them takes a tenth of the time and is not counted.
// It returns the wall time per check, and how many revoked identifiers were not found.
func measureChecks(r idSet, n, goroutines int, d time.Duration) (ns float64, missed int) {
	var wg sync.WaitGroup
	var mu sync.Mutex // guards busy, checks and missed
	busy, checks := time.Duration(0), 0
	start := time.Now()
	for g := range goroutines {
		wg.Go(func() {
			src := measure.NewIDSource(n, uint64(start.UnixNano())+uint64(g))
			ownBusy, ownChecks, ownMissed := time.Duration(0), 0, 0
			for time.Since(start) < d {
				src.Next()
				began := time.Now()
				found := r.check(src.IDs[:])
				ownBusy += time.Since(began)
				ownChecks += measure.IDChunk
				ownMissed += max(0, src.Revoked-found)
			}
			mu.Lock()
			defer mu.Unlock()
			busy = busy + ownBusy
			checks = checks + ownChecks
			missed = missed + ownMissed
		})
	}
	wg.Wait()
	return float64(busy.Nanoseconds()) / float64(checks) / float64(goroutines), missed
}
