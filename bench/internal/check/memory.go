package check

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"runtime"
	"runtime/debug"
	"time"

	"rescind"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// RunMemory runs bench memory. It measures the heap of a full set, and again after nine tenths have expired. It then
// measures sets of other sizes beside the alternatives.
func RunMemory(ctx context.Context, args []string, r *report.Result) error {
	fs := flag.NewFlagSet("memory", flag.ContinueOnError)
	n := fs.Int("entries", bigSize, "live entries")
	percent := fs.Int("gogc", 50, "Go's garbage collection target, in percent")
	most := fs.Int("curve", hugeSize, "the largest set of the table, which begins at 1,000; 0: no table")
	r.Quick(fs, "1 M entries, and a table up to 1 M", func() { *n, *most = million, million })
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	if *n < 1000 || *most < 0 || *most > 1_000_000_000 {
		return errors.New("use at least 1000 entries, and a curve up to 1,000,000,000")
	}
	debug.SetGCPercent(*percent)
	r.Title = "Memory"
	prefix := fmt.Sprintf("memory.%d.", *n)
	measureMemory(r, *n, prefix)
	if peak := report.ProcBytes("self/status", "VmHWM"); peak > 0 {
		r.Notef("The process took at most %.2f GiB (GOGC=%d).", r.Set(prefix+"peak_bytes", peak)/(1<<30), *percent)
	}
	r.Highlight(r.Number(prefix+"bytes_per_entry")+" bytes", "of heap for each revocation, filter and sums included")
	r.Highlight(r.Number(prefix+"gc_ms")+" ms", "for a garbage collection: the set holds no pointers to follow")
	if *most < 1000 {
		return nil
	}
	return memoryCurve(ctx, *most, r)
}

// measureMemory shows the heap of a set of n entries, of which nine tenths
// then expire.
func measureMemory(r *report.Result, n int, prefix string) {
	before := measure.LiveHeap()
	o := newRescindSet()
	for i := range n {
		r := o.record(rescind.ScopeJTI, measure.Identifier(uint64(i)))
		if i%10 != 0 {
			r.ExpiresAt = alreadyExpired
		} else {
			r.ExpiresAt -= rescind.Millis(i % 3600_000)
		}
		o.set.Merge(r)
	}
	full := float64(measure.LiveHeap() - before)
	cycle, sweep, longest := timed(runtime.GC), 0.0, 0.0
	for turn := range uint64(256) {
		took := timed(func() { o.set.Sweep(turn, sweepTime) })
		sweep, longest = sweep+took, max(longest, took)
	}
	left := float64(measure.LiveHeap() - before)
	runtime.KeepAlive(o)
	add := r.List("A set of "+report.Number(float64(n))+" entries, of which nine tenths then expire", prefix)
	add("bytes an entry", "bytes_per_entry", full/float64(n))
	add("a garbage collection, ms", "gc_ms", cycle)
	add("heap when full, bytes", "heap_full_bytes", full)
	add("heap after the sweep, bytes", "heap_lapsed_bytes", left)
	add("all 256 turns of the sweep, ms", "sweep_ms", sweep)
	add("its longest turn, ms", "sweep_max_ms", longest)
}

// timed returns how many milliseconds f takes.
func timed(f func()) float64 {
	began := time.Now()
	f()
	return measure.Millis(time.Since(began))
}

// fitsInMemory reports whether there is enough free memory for a set of n entries, and adds a note if not.
func fitsInMemory(r *report.Result, n int) bool {
	free := report.ProcBytes("meminfo", "MemAvailable")
	if n < hugeSize || free >= hugeMemory {
		return true
	}
	r.Notef("A set of %d M was left out: it needs %d GiB, and %.1f are free.", n/million, hugeMemory>>30, free/(1<<30))
	return false
}

// memoryCurve shows the heap for each entry against the size of the set. The alternatives stop at bigSize, because a
// larger map of strings needs more memory than most machines have.
func memoryCurve(ctx context.Context, most int, r *report.Result) error {
	g := report.Grid{
		Title:  "Heap for each entry by the size of the set, in bytes",
		Prefix: "memory.curve.*.",
		Caption: "Rescind holds a digest, two times and the Bloom filter's bits; the maps hold the identifier (36 " +
			"bytes) and one time. In a small set, Rescind's shards have spare capacity.",
	}
	for _, name := range []string{"rescind", plainMapDesign, "map", "sync.Map"} {
		g.Columns = append(g.Columns, report.Label{name, figureName(name) + ".bytes_per_entry"})
	}
	var steps report.Steps
	for n := 1000; n <= most && fitsInMemory(r, n); n *= 10 {
		g.Row(report.Number(float64(n)), fmt.Sprint(n))
		steps.Add(fmt.Sprint(n, " entries"), func() error {
			for i, column := range g.Columns {
				if name := column[0]; i == 0 || n <= bigSize {
					r.Set(fmt.Sprint("memory.curve.", n, ".", column[1]), fill(n, name)[0].bytes)
				}
			}
			return nil
		})
	}
	err := steps.Run(ctx)
	r.Grid(g)
	return err
}
