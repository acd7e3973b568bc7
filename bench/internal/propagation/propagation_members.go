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

// These constants describe the large cluster without a broker.
const (
	largeNodes = 20
	largeRate  = 1000
	// plainRate is the rate for plain memberlist, whose queues grow without bound at largeRate.
	plainRate = 20
	// plainTimeout is shorter than Rescind's timeout, because plain memberlist never repairs a loss.
	plainTimeout = 3 * time.Second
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
	sizes, rates []int         // The window is also measured at these cluster sizes and rates.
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
	"gossip":           {"memberlist", nil},
	"nats":             {"NATS", nil},
	"both":             {"memberlist and NATS", nil},
	"raw_nats":         {"raw NATS without Rescind", rawNATS},
	"bare_udp":         {"bare UDP without Rescind", bareUDP},
	"synced_nats":      {"raw NATS with fsync", alternative(rawNATS).synced},
	"synced_udp":       {"bare UDP with fsync", alternative(bareUDP).synced},
	"plain_memberlist": {"plain memberlist without Rescind", plainMemberlist},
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

// lineup has the subjects that take turns in the rounds.
type lineup struct {
	ours, alternatives []*subject // These have the number of nodes that the flags ask for.

	// The large clusters use gossip. slow and plain run at plainRate, and the others at largeRate.
	fast, bareUDP, syncedUDP, slow, plain *subject
}

func (p *localBench) newLineup() (l lineup) {
	for _, transport := range p.transports {
		l.ours = append(l.ours, newSubject(transport, p.nodes, p.Workload))
	}
	if !p.alternatives {
		return l
	}
	for _, key := range []string{"raw_nats", "synced_nats"} {
		l.alternatives = append(l.alternatives, newSubject(key, p.nodes, p.Workload))
	}

	fast := p.Workload
	fast.Rate = largeRate
	l.fast = newSubject("gossip", largeNodes, fast)
	l.bareUDP = newSubject("bare_udp", largeNodes, fast)
	l.syncedUDP = newSubject("synced_udp", largeNodes, fast)

	slow := p.Workload
	slow.Rate = plainRate
	l.slow = newSubject("gossip", largeNodes, slow)
	l.slow.Prefix += fmt.Sprintf("r%d.", plainRate)
	slow.WarmUp = 0
	slow.Timeout = min(p.Timeout, plainTimeout)
	l.plain = newSubject("plain_memberlist", largeNodes, slow)

	for _, s := range l.large() {
		s.Name += fmt.Sprintf(", %d/s", s.load.Rate)
	}
	return l
}

func (l lineup) small() []*subject { return slices.Concat(l.ours, l.alternatives) }

func (l lineup) large() []*subject {
	if l.fast == nil {
		return nil
	}
	return []*subject{l.fast, l.bareUDP, l.syncedUDP, l.slow, l.plain}
}

// withRounds returns the subjects that have finished a round.
func withRounds(subjects []*subject) []*subject {
	return slices.DeleteFunc(slices.Clone(subjects), func(s *subject) bool { return len(s.Rounds) == 0 })
}

// all measures the rounds, and then the scenarios that run only once. On a busy machine a large cluster may not form,
// so a failure ends only its own subject or scenario.
func (p *localBench) all(ctx context.Context) error {
	fixture.ShareRuntime(p.nodes)
	l := p.newLineup()

	var failures []error
	var steps report.Steps
	for _, s := range slices.Concat(l.small(), l.large()) {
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

	ours := withRounds(l.ours)
	if len(ours) > 0 {
		main := ours[len(ours)-1]
		p.show(main, l)
		failures = append(failures, p.scenarios(ctx, main).RunAll(ctx))
	}
	return errors.Join(failures...)
}

func (p *localBench) scenarios(ctx context.Context, main *subject) (steps report.Steps) {
	steps.Add("by acknowledgement and by refusal", func() error { return p.twoClocks(ctx, main.key) })
	for _, transport := range p.transports {
		steps.Add("where the time goes, "+transport, func() error { return p.trace(ctx, transport) })
	}
	if p.alternatives {
		steps.Add("other sizes and rates", func() error { return p.scaling(ctx, main) })
		steps.Add("messages lost on purpose", func() error { return p.measureRepair(ctx) })
		steps.Add("a burst over NATS", func() error { return p.measureBurst(ctx, "nats") })
		steps.Add("a burst over memberlist", func() error { return p.measureBurst(ctx, "gossip") })
	}
	return steps
}

// show records and displays the results of the rounds.
func (p *localBench) show(main *subject, l lineup) {
	var ours []*Round
	for _, s := range withRounds(slices.Concat(l.small(), l.large())) {
		if kinds[s.key].alternative != nil {
			p.r.Set(s.Prefix+"lost", float64(s.Lost()))
		} else {
			ours = append(ours, s.Rounds...)
		}
	}
	showMethod(p.r, p.Workload, main.Series, ours)

	for _, group := range [][]*subject{withRounds(l.small()), withRounds(l.large())} {
		var all []Series
		for _, s := range group {
			all = append(all, s.Series)
		}
		if len(group) > 0 {
			showWindows(p.r, fmt.Sprint(group[0].nodes, " nodes"), all...)
		}
	}
	for _, s := range withRounds(l.ours) {
		if s.key == "both" {
			showFirsts(p.r, s.Series)
		}
	}
	if p.alternatives {
		p.showAlternatives(l)
	}

	names := make([]string, p.nodes)
	for i := range names {
		names[i] = fmt.Sprint("n", i)
	}
	showPairs(p.r, main.Series, names, p.nodes)
}

// showAlternatives compares Rescind with each alternative, at the same rate.
func (p *localBench) showAlternatives(l lineup) {
	for _, s := range l.ours {
		for _, alternative := range l.alternatives {
			if s.key == "nats" {
				p.ratios(s, alternative, s.Series, report.Lower)
			}
		}
	}
	p.ratios(l.slow, l.plain, l.fast.Series, report.Higher)
	p.ratios(l.fast, l.bareUDP, l.fast.Series, report.Lower)
	p.ratios(l.fast, l.syncedUDP, l.fast.Series, report.Lower)
	p.r.Notef("The alternatives carry %d bytes from one process to itself, without encryption or repairs, "+
		"and without a disk unless their name says so. They are the floor, not a denylist. "+
		"Plain memberlist is compared at %d a second, because its queues would grow for ever at %d.",
		alternativeMessage, plainRate, largeRate)
}

// ratios compares Rescind with an alternative within each round, and records the ratios among the figures of owner. If
// lower is better, the ratio is Rescind's delay divided by the alternative's. Otherwise it is the inverse.
func (p *localBench) ratios(ours, alternative *subject, owner Series, better report.Better) {
	if min(len(ours.Rounds), len(alternative.Rounds)) < p.Rounds {
		return
	}
	a, b := ours, alternative
	if better == report.Higher {
		a, b = b, a
	}
	g := report.Grid{Title: a.Name + ", divided by " + b.Name, Prefix: "*"}
	for _, q := range comparedPercentiles {
		g.Columns = append(g.Columns, report.Label{q.Name, "ratio_" + q.Name + "." + alternative.key})
	}
	for _, to := range []To{ToEach, ToLast} {
		g.Row(string(to), owner.Figure(to, ""))
		above, below := a.ByRound(to), b.ByRound(to)
		for i, q := range comparedPercentiles {
			figure := owner.Figure(to, g.Columns[i][1])
			p.r.Rounds(figure, measure.Ratios(q.Of(above...), q.Of(below...)))
			p.r.Better[figure] = better
		}
	}
	p.r.Grid(g)
	p.r.Highlight(p.r.Number(owner.Prefix+g.Columns[0][1])+" ×", g.Title+", at p50")
}
