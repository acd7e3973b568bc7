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

// RunDurable runs lab durable. Each journal gets the same writers, and a new directory in each round.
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

// sample records one round.
func (s journalKind) sample(ctx context.Context, f *fixture.Fixture, loop measure.ClosedLoop, r *report.Result) error {
	write, err := s.open(ctx, f)
	if err != nil {
		return err
	}
	runtime.GC() // nobody pays for another's garbage
	var written atomic.Uint64
	return loop.Sample(ctx, r, "durable."+s.key+".", func(_, _ int) error { return write(written.Add(1)) })
}

func showDurable(r *report.Result, writers int) {
	r.Title = "Durable acknowledgements"
	rates := report.Grid{
		Title: fmt.Sprintf("%d writers of %d bytes each", writers, recordfmt.Size), Prefix: "durable.*.",
		Columns: measure.ThroughputColumns,
		Caption: "The shared log is one JetStream server in this process, which syncs every message.",
	}
	for _, s := range journalKinds {
		rates.Row(s.name, s.key)
	}
	r.Grid(rates)
}
