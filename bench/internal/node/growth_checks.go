package node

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
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/cluster"
	"rescind/filter"
	"rescind/internal/protocol/recordfmt"
)

// writeRate is how many revocations a second are made while checks are timed.
const writeRate = 20_000

// checkPhase describes the background work during which checks are timed.
type checkPhase struct {
	report.Label
	check func(rescind.Token)
	write func(id uint64) error // write runs at writeRate. It may be nil.
	chore func() error          // chore runs up to once a millisecond. It may be nil.
}

// checks times single checks on a node. Sweeps and anti-entropy are timed on a bare set, because a node schedules those
// itself.
func (r *growthBench) checks(ctx context.Context, f *fixture.Fixture) error {
	fixture.ShareRuntime(1)
	node, err := f.OpenNode(ctx, func(cfg *cluster.Config) { cfg.MaxRevocations = math.MaxInt32 })
	if err != nil {
		return err
	}
	if err := fixture.RevokeMany(ctx, node, r.entries); err != nil {
		return err
	}
	check := func(t rescind.Token) { node.Check(t) }
	revoke := func(id uint64) error { return fixture.Revoke(ctx, node, fixture.TokenID(id)) }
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
	}
	var steps report.Steps
	var written atomic.Uint64
	for _, p := range append([]checkPhase{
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
func setPhases(n int) []checkPhase {
	set, now, turn := filter.New(filter.Options{}), rescind.MillisOf(time.Now()), uint64(0)
	adder := func(expires rescind.Millis) func(uint64) error {
		return func(id uint64) error {
			digest := set.Digest(rescind.Key{Scope: rescind.ScopeJTI, Issuer: fixture.Issuer, ID: fixture.TokenID(id)})
			set.Merge(rescind.Record{Digest: digest, IssuedBefore: rescind.Ever, ExpiresAt: expires})
			return nil
		}
	}
	live, expired := adder(now.Add(fixture.TokenLifetime)), adder(now.Add(-fixture.TokenLifetime))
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
	return []checkPhase{
		{report.Label{"a set that is swept", "sweep"}, check, expired, sweep},
		{report.Label{"a set that is compared", "comparison"}, check, live, compare},
	}
}

// timeChecks records one round of a phase. written counts the revocations of all phases.
func (r *growthBench) timeChecks(ctx context.Context, p checkPhase, written *atomic.Uint64) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	note := func(err error) {
		if err != nil {
			fail(err)
		}
	}
	if p.chore != nil {
		defer measure.Every(time.Millisecond, func() { note(p.chore()) })()
	}
	var writing sync.WaitGroup
	before, start := written.Load(), time.Now()
	if p.write != nil {
		writing.Go(func() {
			write := func(int, time.Time) { note(p.write(measure.FirstUnrevokedID + written.Add(1))) }
			_, err := measure.OpenLoop(ctx, writeRate, int(writeRate*r.duration.Seconds()), write)
			note(err)
		})
	}
	times, src := measure.NewLatencies(), measure.NewIDSource(1, rand.Uint64())
	for times.TotalCount() == 0 || time.Since(start) < r.duration && ctx.Err() == nil {
		src.Next()
		for _, id := range src.IDs {
			began := time.Now()
			p.check(rescind.Token{Issuer: fixture.Issuer, ID: id})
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
