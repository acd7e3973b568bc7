package propagation

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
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

// localBench is one run of bench propagation on in-process clusters.
type localBench struct {
	Workload
	nodes        int
	transports   []string
	alternatives bool
	burst        time.Duration // of 20,000 revocations a second
	drops        int           // messages lost on purpose
	sizes, rates []int         // at which the window is measured once more
	r            *report.Result
}

// RunPropagation runs bench propagation. It measures in-process clusters, or a running cluster if --nodes has URLs.
func RunPropagation(ctx context.Context, args []string, r *report.Result) (err error) {
	fs := flag.NewFlagSet("propagation", flag.ContinueOnError)
	p := &localBench{r: r, burst: 10 * time.Second, drops: 40}
	p.sizes, p.rates = []int{2, 5, 10, 20, 40}, []int{50, 200, 1000, 5000}
	var access fixture.RemoteAccess
	access.Flags(fs)
	p.Flags(fs)
	nodes := fs.String("nodes", "5", "how many nodes in this process, or the URLs of a cluster, separated by commas")
	fs.IntVar(&p.IDBytes, "id-bytes", 0, "in this process: length of the identifiers; 0: as short as they come")
	scopes := fs.String("scopes", "jti=1", "by which scopes tokens are revoked, with weights: jti=8,sid=1,sub=1")
	fs.BoolVar(&p.alternatives, "rivals", true,
		"in this process: also rivals, bursts, lost messages, other sizes and rates")
	transports := fs.String("carriers", "gossip,nats,both", "in this process: which transports to measure")
	r.Quick(fs, "five short rounds", func() {
		p.Rounds = 5
		p.Duration = 700 * time.Millisecond
		p.WarmUp = 200 * time.Millisecond
		p.burst = 2 * time.Second
		p.drops = 8
		p.sizes = []int{10}
		p.rates = []int{1000}
	})
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	r.Title, p.transports = "The window", strings.Split(*transports, ",")
	p.Scopes, err = ParseScopeMix(*scopes)
	if err := cmp.Or(err, p.Validate()); err != nil {
		return err
	}
	running := strings.Contains(*nodes, "://")
	idBytesValid := p.IDBytes >= 0 && p.IDBytes <= 500
	if !idBytesValid || running && p.IDBytes > 0 {
		return errors.New("use --id-bytes up to 500, and not with URLs, where the issuer makes the identifiers")
	}
	if running {
		err = measureRemote(ctx, access, *nodes, p.Workload, r)
	} else if p.nodes, err = strconv.Atoi(*nodes); err != nil || p.nodes < 2 || p.nodes > 200 {
		return fmt.Errorf("nodes: %q is neither a number from 2 to 200 nor a list of URLs", *nodes)
	} else {
		err = p.all(ctx)
	}
	lost := int(r.Figures["window.lost"])
	if err == nil {
		r.HighlightZero(lost, "revocations that did not arrive within "+p.Timeout.String())
	}
	if lost > 0 {
		return errors.Join(err, fmt.Errorf("%d revocations did not arrive within %v", lost, p.Timeout))
	}
	return err
}

// subject is a transport or an alternative whose delay is measured in each round.
type subject struct {
	Series
	key   string // a transport of ours, or an alternative
	nodes int
	load  Workload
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
	s.Rounds = append(s.Rounds, c)
	return err
}

// all measures the rounds, and then the scenarios that run only once.
func (p *localBench) all(ctx context.Context) error {
	fixture.ShareRuntime(p.nodes)
	var small, large []*subject
	for _, transport := range p.transports {
		small = append(small, newSubject(transport, p.nodes, p.Workload))
	}
	main := small[len(small)-1]
	if p.alternatives {
		fast, plain := p.Workload, p.Workload
		fast.Rate = largeRate
		plain.Rate = plainRate
		plain.WarmUp = 0
		plain.Timeout = min(p.Timeout, plainTimeout)
		small = append(small, newSubject("raw_nats", p.nodes, p.Workload),
			newSubject("synced_nats", p.nodes, p.Workload))
		large = append(large, newSubject("gossip", largeNodes, fast), newSubject("plain_memberlist", largeNodes, plain),
			newSubject("bare_udp", largeNodes, fast), newSubject("synced_udp", largeNodes, fast))
	}
	var steps report.Steps
	for _, s := range slices.Concat(small, large) {
		steps.Add(s.Name, func() error { return s.measure(ctx) })
	}
	steps = steps.Rounds(p.Rounds)
	steps.Add("by acknowledgement and by refusal", func() error {
		p.show(main, small, large)
		return p.twoClocks(ctx, main.key)
	})
	for _, transport := range p.transports {
		steps.Add("where the time goes, "+transport, func() error { return p.trace(ctx, transport) })
	}
	if p.alternatives {
		steps.Add("other sizes and rates", func() error { return p.scaling(ctx, main) })
		steps.Add("messages lost on purpose", func() error { return p.measureRepair(ctx) })
		steps.Add("a burst over NATS", func() error { return p.measureBurst(ctx, "nats") })
		steps.Add("a burst over memberlist", func() error { return p.measureBurst(ctx, "gossip") })
	}
	return steps.Run(ctx)
}

// show records and displays the results of the rounds.
func (p *localBench) show(main *subject, small, large []*subject) {
	var ours []*Round
	for _, s := range slices.Concat(small, large) {
		if kinds[s.key].alternative != nil {
			p.r.Set(s.Prefix+"lost", float64(s.Lost()))
		} else {
			ours = append(ours, s.Rounds...)
		}
	}
	showMethod(p.r, p.Workload, main.Series, ours)
	for _, group := range [][]*subject{small, large} {
		var all []Series
		for _, s := range group {
			all = append(all, s.Series)
		}
		if len(group) > 0 {
			showWindows(p.r, fmt.Sprint(group[0].nodes, " nodes"), all...)
		}
	}
	for _, s := range small {
		if s.key == "both" {
			showFirsts(p.r, s.Series)
		} else if s.key == "nats" && p.alternatives {
			for _, alternative := range small[len(p.transports):] {
				p.ratios(s, alternative, report.Lower)
			}
		}
	}
	if p.alternatives {
		p.ratios(large[0], large[1], report.Higher)
		p.ratios(large[0], large[2], report.Lower)
		p.ratios(large[0], large[3], report.Lower)
		p.r.Notef("The rivals carry %d bytes from one process to itself, without encryption or repairs, "+
			"and without a disk unless their name says so. "+
			"They are the floor, not a denylist. At %d nodes the rate is %d a second, but only %d for plain "+
			"memberlist, whose queues would grow for ever.",
			alternativeMessage, largeNodes, largeRate, plainRate)
	}
	names := make([]string, p.nodes)
	for i := range names {
		names[i] = fmt.Sprint("n", i)
	}
	showPairs(p.r, main.Series, names, p.nodes)
}

// ratios compares Rescind with an alternative within each round. If lower is better, the ratio is Rescind's delay
// divided by the alternative's. Otherwise it is the inverse.
func (p *localBench) ratios(ours, alternative *subject, better report.Better) {
	a, b := ours, alternative
	if better == report.Higher {
		a, b = b, a
	}
	g := report.Grid{Title: a.Name + ", divided by " + b.Name, Prefix: "*"}
	for _, q := range comparedPercentiles {
		g.Columns = append(g.Columns, report.Label{q.Name, "ratio_" + q.Name + "." + alternative.key})
	}
	for _, to := range []To{ToEach, ToLast} {
		g.Row(string(to), ours.Figure(to, ""))
		above, below := a.ByRound(to), b.ByRound(to)
		for i, q := range comparedPercentiles {
			figure := ours.Figure(to, g.Columns[i][1])
			p.r.Rounds(figure, measure.Ratios(q.Of(above...), q.Of(below...)))
			p.r.Better[figure] = better
		}
	}
	p.r.Grid(g)
	p.r.Highlight(p.r.Number(ours.Prefix+g.Columns[0][1])+" ×", g.Title+", at p50")
}
