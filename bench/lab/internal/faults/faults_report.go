package faults

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"rescind/bench/internal/report"
)

// show records the figures and adds the tables. It fails if a node understated its staleness, or if no claim
// could be audited.
func (r *faultRun) show(out *report.Result) error {
	slices.SortFunc(r.samples, func(a, b observation) int { return cmp.Compare(a.all.Asked, b.all.Asked) })
	if r.whyNoNetwork != "" {
		out.Note("All nodes are on loopback, not on hosts of their own, and nothing was cut: " + r.whyNoNetwork + ".")
	}
	out.Notef("%d nodes and a NATS server run as processes. n1 and n2 are killed, paused and cut off; n1 serves, "+
		"and n2 rejects once it may be more than %v behind. %d tokens a second are revoked at each node. Every %v "+
		"each node is asked how far it may be behind each other, and then about the oldest token that the other had "+
		"acknowledged and that it is not known to refuse.",
		faultNodes, r.reject, r.probes, r.every)
	r.whatFaultsDid(out)
	add := out.List("Claims of staleness, compared with the actual lag", "faults.")
	add("claims", "moments", float64(r.audits))
	add("claims below the actual lag", "understated", float64(r.numUnderstated))
	add("understatement that could go unnoticed, p50, ms", "slack_p50_ms", report.Quantile(r.slack, 0.5))
	add("p99, ms", "slack_p99_ms", report.Quantile(r.slack, 0.99))
	add(fmt.Sprintf("tokens revoked (%d more calls failed)", r.failed), "probes", float64(r.probesAcked()))
	add("faults that cannot be injected here", "skipped", float64(len(faultScript)-len(r.periods)))
	if len(r.slack) == 0 {
		return errors.New("no claim of staleness could be audited")
	}
	for _, u := range r.understated {
		out.Note("UNDERSTATED " + u)
	}
	if r.numUnderstated > 0 {
		return fmt.Errorf("%d of %d claims of staleness were below the actual lag", r.numUnderstated, r.audits)
	}
	for _, p := range r.periods {
		if r.auditsDuring(p) == 0 {
			return fmt.Errorf("no claim of staleness could be audited during: %s", p.name)
		}
	}
	return nil
}

func (r *faultRun) probesAcked() (n int) {
	for _, s := range r.observer.probes {
		n += s.Before(r.observer.clock.Now())
	}
	return n
}

// auditsDuring returns how many claims were audited between the start of a fault and the cluster's recovery.
func (r *faultRun) auditsDuring(p period) (n int) {
	for _, s := range r.samples {
		if s.all.Answered >= p.from && s.all.Answered <= max(p.converged, p.reportedFresh) {
			n += len(s.audits)
		}
	}
	return n
}

// maxima returns the largest reported staleness and the largest real lag of a node between from and to.
func (r *faultRun) maxima(node int, from, to time.Duration) (claimed, truth time.Duration) {
	for _, s := range r.samples {
		if s.node != node || s.all.Answered < from || s.all.Answered > to {
			continue
		}
		if s.all.Known {
			claimed = max(claimed, s.all.Bound)
		}
		truth = max(truth, s.all.True)
	}
	return claimed, truth
}

func (r *faultRun) whatFaultsDid(out *report.Result) {
	t := report.Table{
		Title: "What each fault did",
		Columns: []string{
			"", "lasted s", "n1 claims at most s", "n1 is behind s", "n4 claims at most s", "n4 is behind s",
			"recovered after s", "reported fresh after s",
		},
		Caption: "Recovery counts from the end of the fault until every node refuses all tokens whose revocation was " +
			"acknowledged by then. It includes the restart of a killed node. A node that does not know its " +
			"staleness, as after its start, claims nothing.",
	}
	for _, p := range r.periods {
		until := max(p.converged, p.reportedFresh)
		c1, t1 := r.maxima(serving, p.from, until)
		c4, t4 := r.maxima(faultNodes-1, p.from, until)
		converged, reportedFresh := (p.converged - p.to).Seconds(), (p.reportedFresh - p.to).Seconds()
		t.Row(p.name, (p.to - p.from).Seconds(), c1.Seconds(), t1.Seconds(), c4.Seconds(), t4.Seconds(), converged,
			reportedFresh)
		name := "faults." + p.key + "."
		out.Set(name+"claimed_max_s", max(c1, c4).Seconds())
		out.Set(name+"true_max_s", max(t1, t4).Seconds())
		out.Set(name+"equal_after_s", converged)
		out.Set(name+"fresh_after_s", reportedFresh)
	}
	out.Table(t)
}
