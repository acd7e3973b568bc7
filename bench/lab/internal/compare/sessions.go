package compare

// This file has lab sessions, which measures package guard/sessions beside a hand-written table of sessions.

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"runtime"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
	"rescind/internal/testing/sqltest"
)

// sessionsPrefix begins the name of each figure.
const sessionsPrefix = "sessions.postgres."

// sessionsBench is one run of lab sessions.
type sessionsBench struct {
	r *report.Result

	rounds int
	calls  int // A round makes this many calls of each operation that uses the database.

	rows int // sessions in each table

	server *sqltest.Server
	signer *fixture.Signer

	// Each of these has a database of its own in the server.
	managed *managedSessions
	table   *plainSessions
}

// Sessions measures requests, logins, refreshes and lists of package guard/sessions, beside a hand-written table of
// sessions in the same PostgreSQL server.
func Sessions(ctx context.Context, args []string, r *report.Result) error {
	b := &sessionsBench{r: r}
	if err := b.parse(args); err != nil {
		return err
	}
	r.Title = "Sessions, compared with a hand-written table"

	return fixture.With("", func(f *fixture.Fixture) error {
		if err := b.setUp(ctx, f); err != nil {
			return err
		}
		operations := b.operations(ctx)
		if err := b.measureRounds(ctx, operations); err != nil {
			return err
		}
		b.showOperations(operations)
		return nil
	})
}

func (b *sessionsBench) parse(args []string) error {
	fs := flag.NewFlagSet("sessions", flag.ContinueOnError)
	fs.IntVar(&b.rounds, "rounds", 25, "rounds; the tables show the median of each figure")
	fs.IntVar(&b.calls, "calls", 100, "logins, refreshes and lists in a round, of each kind")
	fs.IntVar(&b.rows, "rows", 100_000, "sessions in each table")
	b.r.Quick(fs, "a tenth of the sessions, and 5 short rounds", func() {
		b.rounds = 5
		b.rows /= 10
	})
	if err := b.r.Parse(fs, args); err != nil {
		return err
	}

	switch {
	case min(b.rounds, b.calls) < 1:
		return errors.New("use positive values for --rounds and --calls")
	case b.rows < b.leastRows():
		return fmt.Errorf("use at least %d for --rows, or fewer --rounds or --calls", b.leastRows())
	}
	return nil
}

// measureRounds lets the operations take turns.
func (b *sessionsBench) measureRounds(ctx context.Context, operations []operation) error {
	var steps report.Steps
	steps.Add("all operations", func() error {
		for _, op := range operations {
			if err := b.sample(op); err != nil {
				return fmt.Errorf("%s: %w", op.name, err)
			}
		}
		return nil
	})
	return b.r.Interleave(ctx, b.rounds, steps)
}

// sample records one round of one operation. The time is a median, which other work on the machine moves least.
func (b *sessionsBench) sample(op operation) error {
	for range op.untimedCalls {
		if err := op.call(); err != nil {
			return err
		}
	}
	runtime.GC() // Otherwise one operation would pay for another's garbage.
	times := make([]float64, op.batches)

	for i := range times {
		began := time.Now()
		for range op.batchSize {
			if err := op.call(); err != nil {
				return err
			}
		}
		times[i] = float64(time.Since(began)) / float64(op.batchSize)
	}
	b.r.Sample(sessionsPrefix+op.key+".ns", report.Median(times))
	return nil
}
