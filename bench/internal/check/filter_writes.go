package check

import (
	"fmt"
	"time"

	"rescind"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

const (
	addsPerSecond = 50_000
	tick          = time.Millisecond // how often a writer adds, and a sweeper takes a turn
)

// underWrites measures checks during writes. For Rescind's set, it also measures them during sweeps, and during the
// resizes that writes and sweeps cause.
func (r *filterBench) underWrites() {
	sets := fill(mainSize, "rescind", plainMapDesign)
	prefixes := []string{"check.1M.writes.", "check.1M.writes.bloom_rwmutex_map."}
	var quiet, busy [2]measure.Latencies
	for i, set := range sets {
		quiet[i], busy[i] = measure.NewLatencies(), measure.NewLatencies()
		timeChecks(set.idSet, r.slice, quiet[i])
	}
	for round := range r.rounds {
		for i, set := range sets {
			stop := writeInto(set.idSet, round)
			r.sample(set, mainSize, prefixes[i]+"g1.ns", prefixes[i]+"g2.ns")
			timeChecks(set.idSet, r.slice, busy[i])
			stop()
		}
	}
	r.Ratio(prefixes[0]+"g2.ratio.bloom_rwmutex_map", prefixes[1]+"g2.ns", prefixes[0]+"g2.ns", report.Higher)
	g := report.Grid{
		Title: fmt.Sprintf("A check beside %d adds and %d sweeps of a shard a second, in ns",
			addsPerSecond, time.Second/tick),
		Caption: "Percentiles are of checks timed one by one. That includes reading the clock, and the milliseconds " +
			"for which the operating system takes the processor away.",
		Prefix: "*",
		Columns: []report.Label{
			{"p50", "p50_ns"}, {"p99", "p99_ns"}, {"p99.9", "p999_ns"}, {"max", "max_ns"},
			{"mean", "g1.ns"}, {"two goroutines", "g2.ns"}, {"scaling", "scaling2"},
		},
	}
	plot := report.Percentiles{Title: g.Title, Unit: "ns"}
	row := func(name, prefix string, times measure.Latencies) {
		g.Row(name, prefix)
		plot.Distributions = append(plot.Distributions, report.FromHistogram(name, times.Histogram, 1, 0, 0))
		for i, percent := range []float64{50, 99, 99.9, 100} {
			r.Set(prefix+g.Columns[i][1], times.NS(percent))
		}
	}
	for i, prefix := range prefixes {
		r.Ratio(prefix+"scaling2", prefix+"g1.ns", prefix+"g2.ns", report.Higher)
		row(sets[i].name, prefix, busy[i])
		row(sets[i].name+", no writer", prefix+"quiet.", quiet[i])
	}
	r.Percentiles(plot)
	r.Grid(g)
}

// writeInto adds to set, and sweeps it if it can be swept, until stop is
// called.
func writeInto(set idSet, round int) (stop func()) {
	o, sweeps := set.(rescindSet)
	next, turn := uint64(1<<50)+uint64(round)<<32, uint64(0)
	stopAdding := measure.Every(tick, func() {
		for range addsPerSecond * tick / time.Second {
			if next++; sweeps && next%2 == 0 {
				r := o.record(rescind.ScopeJTI, measure.Identifier(next))
				r.ExpiresAt = alreadyExpired
				o.set.Merge(r)
			} else {
				set.Add(measure.Identifier(next))
			}
		}
	})
	if !sweeps {
		return stopAdding
	}
	stopSweeping := measure.Every(tick, func() {
		o.set.Sweep(turn, sweepTime)
		turn++
	})
	return func() {
		stopAdding()
		stopSweeping()
	}
}

const (
	sweepTime      = rescind.Millis(expiry-3600) * 1000
	alreadyExpired = sweepTime - rescind.Millis(3600_000)
)

// timeChecks times single checks.
func timeChecks(set idSet, d time.Duration, into measure.Latencies) {
	src := measure.NewIDSource(mainSize, uint64(time.Now().UnixNano()))
	for start := time.Now(); time.Since(start) < d; {
		src.Next()
		for i := range src.IDs {
			began := time.Now()
			set.check(src.IDs[i : i+1])
			into.Add(time.Since(began))
		}
	}
}

// adds measures how fast one goroutine applies records.
func (r *filterBench) adds() {
	o := fill(mainSize, "rescind")[0].idSet.(rescindSet)
	records := make([]rescind.Record, mainSize)
	for i := range records {
		records[i] = o.record(rescind.ScopeJTI, measure.Identifier(measure.FirstUnrevokedID+uint64(i)))
		// This spreads the expiries over a day, which has 144 buckets.
		records[i].ExpiresAt -= rescind.Millis(i % (24 * 3600_000))
	}
	longest := time.Duration(0)
	start := time.Now()
	for at, i := time.Duration(0), 0; i < len(records); i++ {
		o.set.Merge(records[i])
		after := time.Since(start)
		longest = max(longest, after-at)
		at = after
	}
	add := r.List("One goroutine adds 1 M records to 1 M, reading the clock after each", "check.1M.")
	add("adds a second", "adds_per_second", mainSize/time.Since(start).Seconds())
	add("the longest, ms", "add_max_ms", measure.Millis(longest))
}
