package node

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime"
	"sync/atomic"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/internal/protocol/recordfmt"
)

// RunDurable runs bench durable. Each journal gets the same writers, and a new directory in each round.
func RunDurable(ctx context.Context, args []string, r *report.Result) error {
	fs := flag.NewFlagSet("durable", flag.ContinueOnError)
	var loop measure.ClosedLoop
	fs.IntVar(&loop.Callers, "writers", 64, "writers, each of which waits for its acknowledgement")
	fs.DurationVar(&loop.Duration, "duration", 3*time.Second, "how long each journal is measured in each round")
	rounds := fs.Int("rounds", 7, "rounds; the table shows the median of each figure")
	dir := fs.String("dir", os.TempDir(), "directory on the disk to measure")
	r.Quick(fs, "five short rounds", func() { *rounds, loop.Duration = 5, 500*time.Millisecond })
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	if loop.Callers < 1 || loop.Duration <= 0 || *rounds < 1 {
		return errors.New("use at least 1 writer, 1 round and a duration")
	}
	var steps report.Steps
	for _, s := range journalKinds {
		steps.Add(s.name, func() error {
			return fixture.With(*dir, func(f *fixture.Fixture) error { return s.sample(ctx, f, loop, r) })
		})
	}
	err := steps.Rounds(*rounds).Run(ctx)
	showDurable(r, loop.Callers)
	return err
}

// sample records one round. If the subject counts its syncs, the bare disk is then measured at the same batch size.
func (s journalKind) sample(ctx context.Context, f *fixture.Fixture, loop measure.ClosedLoop, r *report.Result) error {
	j, err := s.open(ctx, f)
	if err != nil {
		return err
	}
	runtime.GC() // nobody pays for another's garbage
	var written atomic.Uint64
	prefix := "durable." + s.key + "."
	err = loop.Sample(ctx, r, prefix, func(_, _ int) error { return j.write(written.Add(1)) })
	if err != nil || j.syncs == nil {
		return err
	}
	batch := float64(written.Load()) / float64(max(1, j.syncs()))
	commit, err := appender(f)
	if err != nil {
		return err
	}
	records := make([]byte, int(batch*recordfmt.Size))
	bare, err := measure.ClosedLoop{Callers: 1, Duration: loop.Duration}.Run(ctx,
		func(_, _ int) error { return commit(records) })
	r.Sample(prefix+"batch", batch)
	r.Sample(prefix+"same_batch.per_second", batch*bare.PerSecond)
	return err
}

func showDurable(r *report.Result, writers int) {
	r.Title = "Durable acknowledgements"
	rates := report.Grid{
		Title: fmt.Sprintf("%d writers of %d bytes each", writers, recordfmt.Size), Prefix: "durable.*.",
		Columns: append(measure.ThroughputColumns, report.Label{"writes a sync", "batch"}),
		Caption: "JetStream is one server in this process that syncs every message, for the shared log as well.",
	}
	ratios := report.Grid{
		Title: "Acknowledgements a second, divided by those of", Prefix: "durable.*.ratio.",
		Columns: []report.Label{
			{"raw group commit", "raw"}, {"Pebble", "pebble"}, {"JetStream", "jetstream"},
			{"same batches", "same_batch"},
		},
		Caption: "Same batches: one goroutine appends and syncs batches of that row's mean size, and wakes no writers.",
	}
	for _, s := range journalKinds {
		rates.Row(s.name, s.key)
		prefix := "durable." + s.key + "."
		for _, other := range []string{"raw", "pebble", "jetstream"} {
			r.Ratio(prefix+"ratio."+other, prefix+"per_second", "durable."+other+".per_second", report.Higher)
		}
		r.Ratio(prefix+"ratio.same_batch", prefix+"per_second", prefix+"same_batch.per_second", report.Higher)
	}
	ratios.Rows = rates.Rows
	r.Grid(rates)
	r.Grid(ratios)
}
