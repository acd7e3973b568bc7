package propagation

import (
	"fmt"
	"time"

	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// comparedPercentiles are the percentiles that are compared with alternatives.
var comparedPercentiles = Percentiles[:3]

// maxLateMS is how late calls may be, at p99, before the run is marked as noisy.
const maxLateMS = 5

// recordLateness records and returns how late the benchmark made its calls, at p99. The delays do not include that.
func recordLateness(r *report.Result, rounds []*Round) float64 {
	var behind []float64
	for _, c := range rounds {
		for _, t := range c.Trips {
			behind = append(behind, max(0, measure.Millis(t.Called.Sub(t.Due))))
		}
	}
	late := r.Set("window.called_late_p99_ms", report.Quantile(behind, 0.99))
	if late > maxLateMS {
		r.Doubt(fmt.Sprintf("The bench was too busy to call on time: 1 call in 100 was over %.1f ms late.", late))
	}
	return late
}

// recordLost records and returns how many arrivals Rescind has lost in the rounds.
func recordLost(r *report.Result, rounds []*Round) int {
	return int(r.Set("window.lost", float64(Series{Rounds: rounds}.Lost())))
}

// lostError returns nil if no arrival was lost.
func lostError(lost int, timeout time.Duration) error {
	if lost == 0 {
		return nil
	}
	return report.Violationf("%d revocations did not arrive within %v", lost, timeout)
}

// showMethod begins the page, and concludes with the window of main.
func showMethod(r *report.Result, l Workload, main Series, ours []*Round) {
	late := recordLateness(r, ours)
	recordLost(r, ours)
	last := main.Distribution(ToLast)
	r.Highlight(P50.Text(last)+" ms", "half of the revocations are applied on all nodes within this: "+main.Name)
	r.Conclusion = fmt.Sprintf(
		"After a revocation, the token still worked for %s ms at the slowest node (median of %d; %s).",
		P50.Text(last), last.Total(), main.Name)
	r.Highlight(P99.Text(last)+" ms", "99 of 100 are")
	r.Notef("The window is the time from the call of Revoke on one node to the refusal of the token on another. "+
		"There are %d calls a second, on one node after the other, whether or not earlier ones have returned (open "+
		"loop); 99 of 100 were made within %.2f ms of when they were due. What did not arrive within %v counts with "+
		"that time and is drawn dashed.",
		l.Rate, late, l.Timeout)
}

// showWindows records, lists and draws the windows of subjects.
func showWindows(r *report.Result, what string, subjects ...Series) {
	r.Heading("The window, " + what)
	r.Table(delayTable("Window in ms", subjects, ToEach, ToLast))
	for _, to := range []To{ToLast, ToEach} {
		plot := report.Percentiles{Title: fmt.Sprintf("Window by percentile (%s node)", to), Unit: "ms"}
		for _, s := range subjects {
			plot.Distributions = append(plot.Distributions, s.Distribution(to))
		}
		plot.Caption = "Lower is better. At 99, one in a hundred takes longer than this. Both axes are logarithmic."
		r.Percentiles(plot)
	}
	spread := report.Lines{
		Title:   "Share of the other nodes that know, against time",
		Caption: "The line is the median of all revocations, and 90 of 100 run within the band.",
		X:       report.Axis{Label: "Time since the call", Unit: "ms", Log: true},
		Y:       report.Axis{Label: "Nodes that know", Unit: "%"},
	}
	for _, s := range subjects {
		s.Record(r)
		spread.Lines = append(spread.Lines, s.Spread())
	}
	r.Lines(spread)
}

// showPairs lists the delays of every pair of nodes. Only the first origins nodes made revocations.
func showPairs(r *report.Result, s Series, names []string, origins int) {
	var pairs []Series
	for from := range origins {
		for to := range names {
			if to != from {
				pair := s.Between(from, to)
				pair.Name = names[from] + ", " + names[to]
				pairs = append(pairs, pair)
			}
		}
	}
	t := delayTable("All pairs of nodes, "+s.Name+", in ms", pairs, ToEach)
	t.Folded = true
	r.Table(t)
}

// showFirsts shows how often each transport delivered a revocation first.
func showFirsts(r *report.Result, s Series) {
	var byGossip, byNATS float64
	for _, c := range s.Rounds {
		byGossip, byNATS = byGossip+c.FirstBy[0], byNATS+c.FirstBy[1]
	}
	if byGossip+byNATS == 0 {
		return
	}
	r.Set(s.Prefix+"first_by_gossip_share", byGossip/(byGossip+byNATS))
	t := report.Table{
		Title:   "Which transport was first",
		Columns: []string{"", "memberlist", "NATS"},
		Caption: "NATS is the standby for revocations that gossip has not delivered within 20 ms. What only a repair " +
			"brought counts for neither.",
	}
	t.Row(s.Name, int(byGossip), int(byNATS))
	r.Table(t)
}

// bothClocks returns the same revocations by their acknowledgements and by their refusals.
func bothClocks(prefix string, rounds ...*Round) (acked, refused Series) {
	acked = Series{Name: "by acknowledgement", Prefix: prefix + "acknowledged."}
	for _, c := range rounds {
		acked.Rounds = append(acked.Rounds, c.Acked)
	}
	return acked, Series{Name: "by the first refusal", Prefix: prefix + "refused.", Rounds: rounds}
}

// showClocks shows the same revocations by both clocks.
func showClocks(r *report.Result, rounds ...*Round) {
	acked, refused := bothClocks("window.", rounds...)
	r.Heading("Two ways to measure the same window")
	r.Note("The time until the other node's acknowledgement is back needs only the origin's clock, so it works " +
		"between machines, and it is what receipts and the dashboard state. The time until the first refusal is " +
		"what a thief would notice, and needs one clock for both ends. A node refuses as soon as the message has " +
		"arrived, and acknowledges only after its fsync.")
	r.Table(delayTable("The same revocations, in ms", []Series{acked, refused}, ToEach, ToLast))
	plot := report.Percentiles{Title: "Window to the last node, by both", Unit: "ms"}
	for _, s := range []Series{acked, refused} {
		last := s.Distribution(ToLast)
		plot.Distributions = append(plot.Distributions, last)
		for _, q := range comparedPercentiles {
			r.Set(s.Prefix+q.Name+"_ms", q.Of(last)[0])
		}
	}
	r.Percentiles(plot)
}
