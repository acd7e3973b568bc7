package propagation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// localBench is one run of bench propagation, unless that measures a running cluster.
type localBench struct {
	Workload
	network      fixture.Network // Only the API replicas of --quick have one.
	nodes        int
	transports   []string
	alternatives bool
	burst        time.Duration // the duration of the burst of 20,000 revocations a second
	drops        int           // messages lost on purpose
	r            *report.Result
}

// subject is a transport or an alternative whose delay is measured in each round.
type subject struct {
	Series
	key   string // a transport of ours, or an alternative
	nodes int
	load  Workload

	failed error // This error has ended the subject's rounds.
}

// kinds are the subjects by key.
var kinds = map[string]struct {
	name        string
	alternative alternative // nil: Rescind
}{
	"gossip":      {"memberlist", nil},
	"nats":        {"NATS", nil},
	"both":        {"memberlist and NATS", nil},
	"raw_nats":    {"raw NATS without Rescind", rawNATS},
	"bare_udp":    {"bare UDP without Rescind", bareUDP},
	"synced_nats": {"raw NATS with fsync", alternative(rawNATS).synced},
	"synced_udp":  {"bare UDP with fsync", alternative(bareUDP).synced},
}

func newSubject(key string, nodes int, l Workload) *subject {
	s := &subject{key: key, nodes: nodes, load: l}
	s.Name, s.Prefix = fmt.Sprintf("%s, %d nodes", kinds[key].name, nodes), fmt.Sprintf("window.%s.n%d.", key, nodes)
	if kinds[key].alternative != nil {
		s.Prefix = fmt.Sprintf("rival.%s.n%d.", key, nodes)
	}
	return s
}

// measure adds a round.
func (s *subject) measure(ctx context.Context) (err error) {
	var c *Round
	if alternative := kinds[s.key].alternative; alternative != nil {
		c, err = alternative.measure(ctx, s.nodes, s.load)
	} else {
		c, err = s.load.Measure(ctx, fixture.ClusterConfig{Transports: s.key, Nodes: s.nodes})
	}
	if err == nil {
		s.Rounds = append(s.Rounds, c)
	}
	return err
}

// floors are the alternatives that each transport is compared with.
var floors = map[string][]string{"nats": {"raw_nats", "synced_nats"}, "gossip": {"bare_udp", "synced_udp"}}

// lineup returns the subjects that take turns in the rounds.
func (p *localBench) lineup() (ours, alternatives []*subject) {
	for _, transport := range p.transports {
		ours = append(ours, newSubject(transport, p.nodes, p.Workload))
	}
	if !p.alternatives {
		return ours, nil
	}
	for _, key := range slices.Concat(floors["nats"], floors["gossip"]) {
		alternatives = append(alternatives, newSubject(key, p.nodes, p.Workload))
	}
	return ours, alternatives
}

// withRounds returns the subjects that have finished a round.
func withRounds(subjects []*subject) []*subject {
	return slices.DeleteFunc(slices.Clone(subjects), func(s *subject) bool { return len(s.Rounds) == 0 })
}

// all measures the rounds, and then the scenarios that run only once. On a busy machine a large cluster may not form,
// so a failure ends only its own subject or scenario.
func (p *localBench) all(ctx context.Context) error {
	fixture.ShareRuntime(p.nodes)
	ours, alternatives := p.lineup()

	var failures []error
	var steps report.Steps
	for _, s := range slices.Concat(ours, alternatives) {
		steps.Add(s.Name, func() error {
			if s.failed != nil {
				return nil
			}
			if s.failed = s.measure(ctx); s.failed != nil {
				failures = append(failures, fmt.Errorf("%s: %w", s.Name, s.failed))
			}
			return nil
		})
	}
	interrupted := steps.Rounds(p.Rounds).Run(ctx)
	failures = append(failures, interrupted)

	ours = withRounds(ours)
	if len(ours) > 0 {
		main := ours[len(ours)-1]
		p.show(main, ours, withRounds(alternatives))
		failures = append(failures, p.scenarios(ctx, main).RunAll(ctx))
	}
	return errors.Join(failures...)
}

func (p *localBench) scenarios(ctx context.Context, main *subject) (steps report.Steps) {
	steps.Add("by acknowledgement and by refusal", func() error { return p.twoClocks(ctx, main.key) })
	if p.alternatives {
		steps.Add("messages lost on purpose", func() error { return p.measureRepair(ctx) })
		steps.Add("a burst over NATS", func() error { return p.measureBurst(ctx, "nats") })
		steps.Add("a burst over memberlist", func() error { return p.measureBurst(ctx, "gossip") })
	}
	return steps
}

// show records and displays the results of the rounds.
func (p *localBench) show(main *subject, ours, alternatives []*subject) {
	var rounds []*Round
	var all []Series
	for _, s := range ours {
		rounds = append(rounds, s.Rounds...)
		all = append(all, s.Series)
	}
	for _, s := range alternatives {
		p.r.Set(s.Prefix+"lost", float64(s.Lost()))
		all = append(all, s.Series)
	}
	showMethod(p.r, p.Workload, main.Series, rounds)
	showWindows(p.r, fmt.Sprint(p.nodes, " nodes"), all...)
	for _, s := range ours {
		if s.key == "both" {
			showFirsts(p.r, s.Series)
		}
	}
	if p.alternatives {
		p.showAlternatives(ours, alternatives)
	}

	names := make([]string, p.nodes)
	for i := range names {
		names[i] = fmt.Sprint("n", i)
	}
	showPairs(p.r, main.Series, names, p.nodes)
}

// showAlternatives compares each transport with its floors.
func (p *localBench) showAlternatives(ours, alternatives []*subject) {
	for _, s := range ours {
		for _, alternative := range alternatives {
			if slices.Contains(floors[s.key], alternative.key) {
				p.ratios(s, alternative)
			}
		}
	}
	p.r.Notef("The alternatives carry %d bytes from one process to itself, without encryption or repairs, "+
		"and without a disk unless their name says so. They are the floor, not a denylist.", alternativeMessage)
}

// ratios divides Rescind's delays by those of an alternative, within each round.
func (p *localBench) ratios(ours, alternative *subject) {
	if min(len(ours.Rounds), len(alternative.Rounds)) < p.Rounds {
		return
	}
	g := report.Grid{Title: ours.Name + ", divided by " + alternative.Name, Prefix: "*"}
	for _, q := range comparedPercentiles {
		g.Columns = append(g.Columns, report.Label{q.Name, "ratio_" + q.Name + "." + alternative.key})
	}
	for _, to := range []To{ToEach, ToLast} {
		g.Row(string(to), ours.Figure(to, ""))
		above, below := ours.ByRound(to), alternative.ByRound(to)
		for i, q := range comparedPercentiles {
			figure := ours.Figure(to, g.Columns[i][1])
			p.r.Rounds(figure, measure.Ratios(q.Of(above...), q.Of(below...)))
		}
	}
	p.r.Grid(g)
	p.r.Highlight(p.r.Number(ours.Prefix+g.Columns[0][1])+" ×", g.Title+", at p50")
}
