package growth

import (
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/bench/internal/apitoken"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/ids"
	"rescind/bench/internal/pace"
	"rescind/bench/internal/report"
	"rescind/bench/internal/stats"
	"rescind/cluster"
	"rescind/filter"
	"rescind/internal/recordfmt"
)

// writeRate is how many revocations a second are made while checks are timed.
const writeRate = 20_000

// phase is what goes on while checks are timed.
type phase struct {
	report.Label
	check func(rescind.Token)
	write func(id uint64) error // at writeRate; nil: nothing
	chore func() error          // every millisecond, or as often as it can; nil: nothing
}

// checks times single checks of a node, and of a bare set for what a node does only when it sees fit.
func (r *run) checks(ctx context.Context, f *fixture.Fixture) error {
	fixture.ShareRuntime(1)
	node, err := f.Node(ctx, func(cfg *cluster.Config) { cfg.MaxRevocations = math.MaxInt32 })
	if err != nil {
		return err
	}
	if err := apitoken.Fill(ctx, node, r.entries); err != nil {
		return err
	}
	check := func(t rescind.Token) { node.Check(t) }
	revoke := func(id uint64) error { return apitoken.Revoke(ctx, node, apitoken.ID(id)) }
	snapshot := func() error {
		_, err := node.Backup(ctx, io.Discard)
		return err
	}
	g := report.Grid{
		Title: fmt.Sprintf("One check beside %d revocations a second, from %d entries on, in ns",
			writeRate, r.entries),
		Caption: "The tokens are valid, and reading the clock is included. Snapshots, sweeps and comparisons begin " +
			"up to every millisecond, which is far more often than in a node.",
		Prefix: "growth.check.*.",
		Columns: []report.Label{
			{"p99", "p99_ns"}, {"p99.9", "p999_ns"}, {"p50", "p50_ns"}, {"revoked/s", "per_second"},
		},
		Bars: report.Axis{Label: "p99", Unit: "ns"},
	}
	var steps report.Steps
	var written atomic.Uint64
	for _, p := range append([]phase{
		{report.Label{"a node at rest", "rest"}, check, nil, nil},
		{report.Label{"a node that grows", "growth"}, check, revoke, nil},
		{report.Label{"a node that writes snapshots", "snapshot"}, check, revoke, snapshot},
	}, setPhases(r.entries)...) {
		g.Rows = append(g.Rows, p.Label)
		steps.Add(p.Label[0], func() error { return r.timeChecks(ctx, p, &written) })
	}
	err = steps.Rounds(r.rounds).Run(ctx)
	r.Heading("The check path")
	r.Grid(g)
	return err
}

// setPhases returns the phases of a set of n entries.
func setPhases(n int) []phase {
	set, now, turn := filter.New(filter.Options{}), rescind.MillisOf(time.Now()), uint64(0)
	adder := func(expires rescind.Millis) func(uint64) error {
		return func(id uint64) error {
			digest := set.Digest(rescind.Key{Scope: rescind.ScopeJTI, Issuer: apitoken.Issuer, ID: apitoken.ID(id)})
			set.Merge(rescind.Record{Digest: digest, IssuedBefore: rescind.Ever, ExpiresAt: expires})
			return nil
		}
	}
	live, lapsed := adder(now.Add(apitoken.Lifetime)), adder(now.Add(-apitoken.Lifetime))
	for id := range uint64(n) {
		_ = live(id) // never fails
	}
	check := func(t rescind.Token) { set.Revoked(&t) }
	sweep := func() error {
		turn++
		set.Sweep(turn, now)
		return nil
	}
	compare := func() error { // descends to one difference, as set reconciliation does
		for within := (recordfmt.Range{To: recordfmt.End}); ; {
			parts := set.Split(within, 16)
			part := parts[rand.N(len(parts))]
			if within = part.Range; part.Sum.Count <= 64 {
				set.RecordsIn(within, 64)
				return nil
			}
		}
	}
	return []phase{
		{report.Label{"a set that is swept", "sweep"}, check, lapsed, sweep},
		{report.Label{"a set that is compared", "comparison"}, check, live, compare},
	}
}

// timeChecks enters one round of a phase; written counts the revocations of all.
func (r *run) timeChecks(ctx context.Context, p phase, written *atomic.Uint64) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	note := func(err error) {
		if err != nil {
			fail(err)
		}
	}
	if p.chore != nil {
		defer pace.Every(time.Millisecond, func() { note(p.chore()) })()
	}
	var writing sync.WaitGroup
	before, start := written.Load(), time.Now()
	if p.write != nil {
		writing.Go(func() {
			write := func(int, time.Time) { note(p.write(ids.AbsentFrom + written.Add(1))) }
			_, err := pace.Calls(ctx, writeRate, int(writeRate*r.duration.Seconds()), write)
			note(err)
		})
	}
	times, src := stats.NewTimes(), ids.NewSource(1, rand.Uint64())
	for times.TotalCount() == 0 || time.Since(start) < r.duration && ctx.Err() == nil {
		src.Next()
		for _, id := range src.IDs {
			began := time.Now()
			p.check(rescind.Token{Issuer: apitoken.Issuer, ID: id})
			times.Add(time.Since(began))
		}
	}
	writing.Wait()
	prefix := "growth.check." + p.Label[1] + "."
	r.Sample(prefix+"per_second", float64(written.Load()-before)/time.Since(start).Seconds())
	r.Sample(prefix+"p50_ns", times.NS(50))
	r.Sample(prefix+"p99_ns", times.NS(99))
	r.Sample(prefix+"p999_ns", times.NS(99.9))
	return context.Cause(ctx)
}
