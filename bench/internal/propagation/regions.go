package propagation

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// regionsBench is one run of bench regions.
type regionsBench struct {
	Workload
	geography
	rest time.Duration // how long the idle traffic is measured
	cut  time.Duration // how long the link is cut

	r      *report.Result
	curves []*Round // by round
}

// deployed has the NATS server settings of deploy/regions.
var deployed = geography{ping: 2 * time.Second, redial: time.Second}

// RunRegions runs bench regions.
func RunRegions(ctx context.Context, args []string, r *report.Result) error {
	fs := flag.NewFlagSet("regions", flag.ContinueOnError)
	p := &regionsBench{r: r, geography: deployed}
	fs.IntVar(&p.regions, "regions", 2, "how many regions; the NATS server of the first is the hub of the others")
	fs.IntVar(&p.each, "nodes-per-region", 3, "gossiping nodes in each region")
	fs.DurationVar(&p.delay, "delay", 80*time.Millisecond, "one-way delay of the link between two regions")
	p.Flags(fs)
	fs.DurationVar(&p.rest, "rest", 45*time.Second,
		"how long idle traffic is measured; anti-entropy runs every 30 to 40 s")
	fs.DurationVar(&p.cut, "cut", 10*time.Second, "how long the link is cut, once silently and once with a reset")
	r.Quick(fs, "three short rounds, a short rest and short cuts", func() {
		p.Rounds = 3
		p.Duration = time.Second
		p.WarmUp = 300 * time.Millisecond
		p.rest, p.cut = 3*time.Second, 3*time.Second
	})
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	r.Title = "Several regions"
	if err := p.check(); err != nil {
		return err
	}
	fixture.ShareRuntime(p.regions * p.each)
	return p.all(ctx)
}

func (p *regionsBench) check() error {
	regionsValid := p.regions >= 2 && p.regions <= 8
	switch {
	case !regionsValid || p.each < 1 || p.regions*p.each > 100:
		return errors.New("use 2 to 8 regions of at least 1 node, and at most 100 nodes in all")
	case p.delay < 0 || p.delay > time.Second || p.Timeout <= p.delay:
		return errors.New("use a delay of up to 1 s, and a time-out above it")
	case p.rest <= 0 || p.cut < 0 || p.cut > 10*time.Minute:
		return errors.New("use a rest, and a cut of up to 10 minutes")
	}
	return p.Validate()
}

// all measures each round and each cut on a fresh cluster.
func (p *regionsBench) all(ctx context.Context) error {
	var steps report.Steps
	add := func(name string, measure func(*regionCluster) error) {
		steps.Add(name, func() error { return withRegions(ctx, p.geography, measure) })
	}
	add("the window", func(r *regionCluster) error { return p.round(ctx, r) })
	steps = steps.Rounds(p.Rounds)
	for _, how := range linkFailures {
		if p.cut > 0 {
			add("the link is cut: "+how.name, func(r *regionCluster) error { return p.outage(ctx, r, how) })
		}
	}
	return steps.Run(ctx)
}

// round measures the delay once. The last round goes on to measure the idle cluster.
func (p *regionsBench) round(ctx context.Context, r *regionCluster) error {
	if _, err := p.Revoke(ctx, r.nodes, p.WarmUp); err != nil {
		return err
	}
	record := p.meter(r, "load")
	c, err := p.Revoke(ctx, r.nodes, p.Duration)
	record()
	if p.curves = append(p.curves, c); err == nil && len(p.curves) == p.Rounds {
		p.showWindows()
		p.atRest(ctx, r)
	}
	return err
}

// meter measures the traffic in bytes per second, from now until record is called.
func (p *regionsBench) meter(r *regionCluster, phase string) (record func()) {
	began, before := time.Now(), r.traffic()
	return func() {
		for name, bytes := range r.traffic() {
			p.r.Sample("regions."+phase+"."+name+"_bytes", (bytes-before[name])/time.Since(began).Seconds())
		}
	}
}

// showWindows records the delays, grouped by the number of links that they span.
func (p *regionsBench) showWindows() {
	t := report.Table{
		Title: fmt.Sprintf("Window in ms: %d regions of %d nodes, %v apart, %d/s",
			p.regions, p.each, p.delay, p.Rate),
		Columns: []string{"where", "to", "p50", "p99", "max", "of which on links", "samples", "lost"},
		Caption: "Medians of the rounds. “Last” is the slowest node at that distance, which matters for security.",
	}
	for hops, where := range []string{"inside", "one_link", "two_links"} {
		s := Series{Rounds: p.curves, Only: func(from, to int) bool { return p.hops(from, to) == hops }}
		for _, to := range []To{ToEach, ToLast} {
			all, row := s.Distribution(to), []any{where, to}
			if all.Total() == 0 {
				continue // no two nodes are that far apart
			}
			for _, q := range []Percentile{P50, P99, Max} {
				figure := fmt.Sprintf("regions.%s.%s.%s_ms", where, to, q.Name)
				p.r.Rounds(figure, q.Of(s.ByRound(to)...))
				row = append(row, p.r.Number(figure))
			}
			t.Row(append(row, measure.Millis(p.delay)*float64(hops), all.Total(), all.Lost)...)
		}
	}
	p.r.Table(t)
	lost := Series{Rounds: p.curves}.Lost()
	p.r.Set("regions.lost", float64(lost))
	p.r.HighlightZero(lost, "revocations that did not arrive")
	p.r.Highlight(p.r.Number("regions.one_link.last.p99_ms")+" ms", "p99 beyond a link of "+p.delay.String())
}

// atRest measures the traffic and the staleness while nobody revokes.
func (p *regionsBench) atRest(ctx context.Context, r *regionCluster) {
	record, stop := p.meter(r, "rest"), r.watch()
	measure.Sleep(ctx, p.rest)
	record()
	var staleness []float64
	for _, s := range stop() {
		staleness = append(staleness, slices.DeleteFunc(s.claimed, isUnknown)...)
	}
	p.r.Grid(report.Grid{
		Title: "Bytes a second",
		Caption: "Links count what TCP carries both ways, without its headers. Nodes count what all of them hand to " +
			"memberlist and NATS, near and far; comparisons are part of that, and are counted before encryption.",
		Prefix:  "regions.*.",
		Rows:    []report.Label{{"at rest", "rest"}, {fmt.Sprint("at ", p.Rate, " revocations a second"), "load"}},
		Columns: []report.Label{{"links", "link_bytes"}, {"nodes", "sent_bytes"}, {"comparisons", "compare_bytes"}},
	})
	if len(staleness) > 0 {
		add := p.r.List("The staleness that nodes claim at rest, in ms", "regions.rest.staleness_")
		add("median", "p50_ms", 1000*report.Median(staleness))
		add("at most", "max_ms", 1000*slices.Max(staleness))
	}
}
