package node

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// consumeBench is one run of lab consume.
type consumeBench struct {
	pairs              int // tokens used on both nodes, for each gap
	measure.ClosedLoop     // of each measurement of throughput
	rounds             int
	dir                string
}

// gaps are the times between the two uses of one token.
var gaps = []time.Duration{0, time.Millisecond}

// doubleResult counts the double uses at one gap.
type doubleResult struct {
	gap        time.Duration
	pairs      int
	byAccepted [3]int    // This counts the tokens of which 0, 1 and 2 uses were accepted.
	measured   []float64 // gaps between the calls, in ms
}

// RunConsume runs lab consume.
func RunConsume(ctx context.Context, args []string, r *report.Result) error {
	fs := flag.NewFlagSet("consume", flag.ContinueOnError)
	s := consumeBench{}
	fs.IntVar(&s.pairs, "pairs", 5000, "tokens used on both nodes, for each gap between the uses")
	fs.DurationVar(&s.Duration, "duration", 4*time.Second, "how long to measure each throughput")
	fs.IntVar(&s.rounds, "rounds", 3, "rounds of the throughput; the table shows the medians")
	fs.IntVar(&s.Callers, "callers", 64, "callers that use tokens at once")
	fs.StringVar(&s.dir, "dir", os.TempDir(), "directory on the disk to measure")
	r.Quick(fs, "fewer tokens, one short round", func() { s.pairs, s.Duration, s.rounds = 500, time.Second, 1 })
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	if min(s.pairs, s.rounds, s.Callers) < 1 || s.Duration <= 0 {
		return errors.New("use at least 1 pair, 1 round, 1 caller and a duration")
	}
	r.Title = "One-time tokens"
	if err := fixture.With(s.dir, func(f *fixture.Fixture) error { return s.doubles(ctx, f, r) }); err != nil {
		return err
	}
	if err := s.rates(ctx, r); err != nil {
		return err
	}
	if refused := r.Figures[refusedFigure]; refused > 0 {
		return report.Violationf("both uses of %.0f tokens were refused", refused)
	}
	return nil
}

// refusedFigure counts the tokens of which neither use was accepted.
const refusedFigure = "consume.available.refused"

// gapRounds is the number of rounds into which the tokens of each gap are split.
const gapRounds = 20

// doubles uses tokens on two nodes, a gap apart.
func (s consumeBench) doubles(ctx context.Context, f *fixture.Fixture, r *report.Result) error {
	c, err := f.StartCluster(ctx, fixture.ClusterConfig{Nodes: 2, Transports: "both"})
	if err != nil {
		return err
	}
	all := make([]doubleResult, len(gaps))
	var steps report.Steps
	for i, gap := range gaps {
		all[i].gap = gap
		steps.Add(fmt.Sprint("a gap of ", gap), func() error {
			return all[i].measure(ctx, c.Nodes, max(s.pairs/gapRounds, 1))
		})
	}
	if err := steps.Rounds(gapRounds).Run(ctx); err != nil {
		return err
	}
	t := report.Table{
		Title:   "Mode available: tokens used twice, by the time between their uses on two nodes",
		Columns: []string{"gap", "measured, p50 ms", "p99 ms", "used twice", "per million"},
		Caption: "A second use within the propagation delay succeeds, and the nodes detect it afterwards.",
	}
	for _, d := range all {
		name := fmt.Sprintf("consume.available.gap_%dus.", d.gap.Microseconds())
		doubles := float64(d.byAccepted[2])
		t.Row(d.gap, report.Median(d.measured), report.Quantile(d.measured, 0.99),
			r.Set(name+"doubles", doubles), r.Set(name+"doubles_per_million", 1e6*doubles/float64(d.pairs)))
		r.Figures[refusedFigure] += float64(d.byAccepted[0])
	}
	r.Table(t)
	return nil
}

// rates uses tokens on one node as fast as it can, in both modes.
func (s consumeBench) rates(ctx context.Context, r *report.Result) error {
	g := report.Grid{
		Title: fmt.Sprintf("Uses on one node, by %d callers", s.Callers), Prefix: "*",
		Columns: measure.ThroughputColumns,
		Caption: "Mode strict uses the embedded server with one replica, and each write is synced.",
	}
	var steps report.Steps
	for _, buckets := range []int{0, 4} {
		name, prefix := fmt.Sprintf("strict, %d buckets", buckets), fmt.Sprintf("consume.strict.b%d.", buckets)
		if buckets == 0 {
			name, prefix = "available", "consume.available."
		}
		g.Row(name, prefix)
		steps.Add(name, func() error {
			return fixture.With(s.dir, func(f *fixture.Fixture) error { return s.rate(ctx, f, r, prefix, buckets) })
		})
	}
	err := steps.Rounds(s.rounds).Run(ctx)
	r.Grid(g)
	return err
}
