package propagation

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
)

// followBench is one run of bench follow.
type followBench struct {
	*report.Result
	followers, whole, rate, records, large, herd, rounds int
	duration, delay, idle                                time.Duration

	lost, understated int
}

// followStep is a measurement that gets a new parent process.
type followStep func(ctx context.Context, f *fixture.Fixture, parent *helperClient) error

// RunFollow runs bench follow. The followers run in this process. Their parent, a feed without a cluster member, runs
// in another process so that its CPU time and memory can be measured separately.
func RunFollow(ctx context.Context, args []string, result *report.Result) error {
	r, fs := &followBench{Result: result}, flag.NewFlagSet("follow", flag.ContinueOnError)
	fs.IntVar(&r.followers, "followers", 500, "nodes that follow one parent")
	fs.IntVar(&r.whole, "whole", 10, "how many of them keep a set; the others only speak the protocol")
	fs.IntVar(&r.rate, "rate", 1000, "revocations a second at the parent")
	fs.DurationVar(&r.duration, "duration", 3*time.Second, "how long each round is")
	fs.IntVar(&r.records, "records", 1_000_000, "live revocations that a new follower is sent")
	fs.IntVar(&r.large, "large", 10_000_000, "the same for a second, large join; 0: none")
	fs.IntVar(&r.herd, "herd", 200, "followers that start at once; 0: none")
	fs.DurationVar(&r.delay, "delay", 80*time.Millisecond, "one-way delay to a relay in another region")
	fs.DurationVar(&r.idle, "idle", 30*time.Second, "how long an idle follower and member are measured; 0 skips that")
	fs.IntVar(&r.rounds, "rounds", 5, "rounds; the tables show medians")
	r.Quick(fs, "short rounds, at full size", func() { r.duration, r.idle = time.Second, 5*time.Second })
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	if min(r.followers, r.rate, r.records, r.rounds, r.count()) < 1 {
		return errors.New("use at least 1 follower, revocation, record and round, and a duration")
	}
	var steps report.Steps
	add := func(name string, wanted bool, records int, measure followStep) {
		if wanted {
			steps.Add(name, func() error { return withParent(ctx, records, measure) })
		}
	}
	add("propagation", true, 0, r.spread("spread", 0, r.follow))
	add("bare TCP", true, 0, r.spread("tcp", 0, addTCPReader))
	add("NATS", true, 0, r.spread("nats", 0, addSubscriber))
	add("another region", r.delay > 0, 0, r.spread("region", r.delay, r.follow))
	steps = steps.Rounds(r.rounds)
	add("join", true, r.records, r.join("join", r.records))
	add("large join", r.large > 0, r.large, r.join("join.large", r.large))
	add("herd", r.herd > 0, r.records, r.joinAtOnce)
	add("rest", r.idle > 0, 0, r.rest)
	if err := steps.Run(ctx); err != nil {
		return err
	}
	if r.show(); r.lost+r.understated > 0 {
		return fmt.Errorf("%d revocations did not arrive, and %d claims were understated", r.lost, r.understated)
	}
	return nil
}

// count returns how many revocations a round has.
func (r *followBench) count() int { return int(r.duration.Seconds() * float64(r.rate)) }

func (r *followBench) show() {
	for _, alternative := range []string{"tcp", "nats"} {
		for _, f := range [][2]string{{"p50", "_ms"}, {"p99", "_ms"}, {"parent", "_us"}} {
			ours := "followers.spread." + f[0]
			r.Ratio(ours+".ratio."+alternative, ours+f[1], "followers."+alternative+"."+f[0]+f[1], report.Lower)
		}
	}
	r.HighlightZero(int(r.Set("followers.lost", float64(r.lost))), "revocations that did not reach a follower")
	r.HighlightZero(int(r.Set("followers.understated", float64(r.understated))), "understated claims of staleness")
	r.Grid(report.Grid{
		Title: fmt.Sprintf("Until all %d have a revocation, at %d a second", r.followers, r.rate),
		Caption: fmt.Sprintf("All share this machine, so only %d followers keep a set; the rest decrypt, decode and "+
			"probe. The parent is a feed without a member: a cluster's own staleness comes on top.", r.whole),
		Prefix: "followers.*.",
		Rows: []report.Label{
			{"Rescind", "spread"}, {"bare TCP", "tcp"}, {"raw NATS", "nats"},
			{fmt.Sprintf("Rescind, by a relay %v away", r.delay), "region"},
		},
		Columns: []report.Label{
			{"p50 ms", "p50_ms"}, {"p99 ms", "p99_ms"}, {"parent's µs per revocation", "parent_us"},
			{"claimed staleness ms", "behind_ms"}, {"long way kB/s", "kilobytes_per_second"},
		},
	})
	r.Grid(report.Grid{
		Title: "Rescind divided by the others", Prefix: "followers.spread.",
		Rows:    []report.Label{{"bare TCP", "tcp"}, {"raw NATS", "nats"}},
		Columns: []report.Label{{"p50", "p50.ratio.*"}, {"p99", "p99.ratio.*"}, {"parent's time", "parent.ratio.*"}},
	})
	r.Grid(report.Grid{
		Title: "Until a new follower is ready", Prefix: "followers.*",
		Caption: "Beyond a million records, the Bloom filter is completed in the seconds after that, " +
			"which is not counted.",
		Rows: []report.Label{{report.Number(float64(r.records)), "join"},
			{report.Number(float64(r.large)), "join.large"}},
		Columns: []report.Label{
			{"ms", "_ms"}, {"its processor ms", ".cpu_ms"}, {"the bytes over TCP, ms", ".tcp_ms"},
			{"ratio", ".ratio.tcp"},
		},
	})
}
