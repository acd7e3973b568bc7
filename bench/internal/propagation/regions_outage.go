package propagation

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"rescind"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/cluster"
	"rescind/internal/testing/netfault"
)

// linkFailure is a way for a link to fail.
type linkFailure struct {
	name, figure string
	begin        func(*netfault.Link)
}

var linkFailures = []linkFailure{
	{"traffic stops without any error", "silent", (*netfault.Link).Silence},
	{"connections end, and new ones are refused", "broken", (*netfault.Link).Break},
}

const (
	outageBefore = time.Second     // Revocations start this long before the cut.
	outageAfter  = 2 * time.Second // They continue this long after the cut.
	sampleEvery  = 20 * time.Millisecond
	catchUp      = 60 * time.Second // A revocation counts as lost after this time.
)

// stalenessSample holds the staleness that each node reported at one moment.
type stalenessSample struct {
	from, to time.Time // The sample was taken between these times.
	claimed  []float64 // seconds; infinite where no bound can be stated
}

func isUnknown(claimed float64) bool { return math.IsInf(claimed, 1) }

func (r *regionCluster) sample() stalenessSample {
	s := stalenessSample{from: time.Now(), claimed: slices.Repeat([]float64{math.Inf(1)}, len(r.nodes))}
	for i, n := range r.nodes {
		if staleness := n.Staleness(); staleness.Known {
			s.claimed[i] = staleness.Bound.Seconds()
		}
	}
	s.to = time.Now()
	return s
}

// watch takes samples until stop is called.
func (r *regionCluster) watch() (stop func() []stalenessSample) {
	var samples []stalenessSample
	end := measure.Every(sampleEvery, func() { samples = append(samples, r.sample()) })
	return func() []stalenessSample {
		end()
		return samples
	}
}

// isNormal reports whether all nodes report the staleness of a healthy cluster. The limit allows for the heartbeat
// interval, round trips and a busy machine.
func (g geography) isNormal(s stalenessSample) bool {
	return slices.Max(s.claimed) <= 1+4*g.delay.Seconds()
}

// outage records one cut of a link under steady load.
type outage struct {
	*Round
	start, began, ended time.Time // the start of the load, and the start and end of the cut
	samples             []stalenessSample
	carried             float64 // bytes over all links from the end of the cut until the last arrival

	probes              measure.ProbeLog
	claims, understated int // the audited claims of staleness, and those that were too low
}

func (o *outage) now() time.Duration { return time.Since(o.start) }

func (o *outage) acknowledged(t rescind.Token) { o.probes.Add(measure.Probe{Token: t.ID}, o.now) }

// audit judges the claims of all nodes until stop is called.
func (o *outage) audit(nodes []*cluster.Node) (stop func()) {
	var witnesses []*measure.Auditor
	for range nodes {
		witnesses = append(witnesses, measure.NewAuditor(&o.probes))
	}
	return measure.Every(sampleEvery, func() {
		for i, n := range nodes {
			o.judge(witnesses[i], n.Staleness, n.Check)
		}
	})
}

// judge audits one staleness claim against what the node refuses right afterwards. The round's arrival times would not
// do: a watch reports them late, so a true claim could look false on a busy machine.
func (o *outage) judge(
	w *measure.Auditor, staleness func() cluster.Staleness, check func(rescind.Token) rescind.Verdict,
) {
	asked := o.now()
	s := staleness()
	claim := measure.Claim{Known: s.Known, Bound: s.Bound, Asked: asked, Answered: o.now()}
	m, _ := w.Compare(claim, o.now, func(p measure.Probe) measure.ProbeResult { // local nodes always answer
		if check(rescind.Token{Issuer: fixture.Issuer, ID: p.Token}) == rescind.Revoked {
			return measure.ProbeRefused
		}
		return measure.ProbeNotRefused
	})
	if o.claims++; m.Understated() {
		o.understated++
	}
}

// outage cuts the last region's link while revocations go on everywhere.
func (p *regionsBench) outage(ctx context.Context, r *regionCluster, how linkFailure) (err error) {
	o, stop := &outage{start: time.Now()}, r.watch()
	defer stop()
	endAudit := o.audit(r.nodes)
	defer endAudit()
	var revoking sync.WaitGroup
	revoking.Go(func() {
		load := Workload{Rate: p.Rate, Timeout: p.cut + catchUp, Acknowledged: o.acknowledged}
		o.Round, err = load.Revoke(ctx, r.nodes, outageBefore+p.cut+outageAfter)
	})
	last := r.links[len(r.links)-1]
	measure.Sleep(ctx, outageBefore)
	how.begin(last)
	o.began = time.Now()
	measure.Sleep(ctx, p.cut)
	last.Restore()
	o.ended, o.carried = time.Now(), -r.traffic()["link"]
	if revoking.Wait(); err != nil {
		return err
	}
	o.carried += r.traffic()["link"]
	_ = measure.WaitUntil(ctx, func() bool { return p.isNormal(r.sample()) }) // the samples show the delay
	o.samples = stop()
	endAudit()
	return p.showOutage(o, how)
}

// behind returns a node's lag at a moment, in seconds: the age of the oldest acknowledged revocation that the node had
// not received.
func (o *outage) behind(node int, at time.Time) (seconds float64) {
	for _, t := range o.Trips {
		if t.From != node && (t.Took[node] == 0 || t.Called.Add(t.Took[node]).After(at)) {
			seconds = max(seconds, at.Sub(t.Returned).Seconds())
		}
	}
	return seconds
}

// convergence returns how long after the end of the cut every node refused all tokens that were acknowledged before
// that end.
func (o *outage) convergence() (after time.Duration) {
	for _, t := range o.Trips {
		if t.Returned.Before(o.ended) {
			after = max(after, t.Called.Add(slices.Max(t.Took)).Sub(o.ended))
		}
	}
	return after
}

// showOutage records the effects of the cut. It fails if a node understated its staleness or an arrival was lost.
func (p *regionsBench) showOutage(o *outage, how linkFailure) error {
	var plot report.Lines
	var claimed, behind, unusual float64
	since := func(t time.Time) float64 { return t.Sub(o.start).Seconds() }
	for _, s := range o.samples {
		if !p.isNormal(s) {
			unusual = max(unusual, measure.Millis(s.to.Sub(o.ended)))
		}
		for region := range p.regions {
			most, worst := 0.0, 0.0
			for node := region * p.each; node < (region+1)*p.each; node++ {
				most, worst = max(most, s.claimed[node]), max(worst, o.behind(node, s.from))
			}
			if !isUnknown(most) {
				claimed = max(claimed, most)
				plot.Add("claimed in "+regionName(region), since(s.from), most).Points = false
			}
			behind = max(behind, worst)
			truth := plot.Add("true in "+regionName(region), since(s.from), worst)
			truth.Points, truth.Dashed = false, true
		}
	}
	lost := Series{Rounds: []*Round{o.Round}}.Lost()
	title := fmt.Sprintf("The link is cut for %v: %s", p.cut, how.name)
	add := p.r.List(title, "regions.cut."+how.figure+".")
	add("equal again after, ms", "equal_ms", measure.Millis(o.convergence()))
	add("reported staleness normal again after, ms", "claims_usual_ms", unusual)
	add("largest reported staleness, s", "claimed_max_s", claimed)
	add("largest actual lag, s", "behind_max_s", behind)
	add(fmt.Sprint("understated staleness reports, of ", o.claims), "understated", float64(o.understated))
	add("arrivals lost", "lost", float64(lost))
	add("bytes over the links until the last arrival", "catch_up_bytes", o.carried)
	p.r.Timeline(report.Timeline{
		Title: title, Value: report.Axis{Label: "behind", Unit: "s"}, Lines: plot.Lines,
		Periods: []report.Period{{Name: "cut", From: since(o.began), To: since(o.ended)}},
		Caption: "The largest staleness that a node of each region reported, and the largest actual lag.",
	})
	if o.understated > 0 || lost > 0 {
		return fmt.Errorf("a guarantee was broken: %d staleness reports too low, %d arrivals lost", o.understated, lost)
	}
	return nil
}
