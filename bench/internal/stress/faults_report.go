package stress

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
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
	r.showAnswers(out, false)
	r.showAnswers(out, true)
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

// answers lists the columns of the tables that count the answers to checks.
var answers = []struct {
	name   string
	status int
}{
	{"200 accepted", http.StatusOK}, {"401 refused", http.StatusUnauthorized},
	{"503 cannot know", http.StatusServiceUnavailable}, {"no answer", 0},
}

// counts returns what was answered, in the order of answers.
func (r *faultRun) counts(phase string, revoked bool, nodes ...int) []float64 {
	r.observer.mu.Lock()
	defer r.observer.mu.Unlock()
	counts := make([]float64, len(answers))
	for i, a := range answers {
		for _, n := range nodes {
			counts[i] += float64(r.observer.answers[answerKey{phase, n, revoked, a.status}])
		}
	}
	return counts
}

// roleNames groups the nodes by how they answer while stale.
var roleNames = []struct {
	key, name string
	nodes     []int
}{
	{"serve", "n1, serve", []int{serving}}, {"reject", "n2, reject", []int{rejecting}}, {
		"others", "n3 and n4, serve", []int{2, 3},
	},
}

// showAnswers tabulates the responses to live tokens or to revoked tokens. It records the harmful response as a figure:
// 503 for a live token, 200 for a revoked one.
func (r *faultRun) showAnswers(out *report.Result, revoked bool) {
	t := report.Table{Title: "Answers to checks of a live token", Columns: []string{"", "node"}}
	figure, harmful := ".live_withheld", 2
	if revoked {
		t.Title = fmt.Sprintf("Answers to checks of a token that another node had revoked in the last %v", recentLogout)
		figure, harmful = ".revoked_accepted", 0
	}
	for _, a := range answers {
		t.Columns = append(t.Columns, a.name)
	}
	t.Caption = fmt.Sprintf("While a node is behind, serve accepts and reject answers 503. Users wait for %v.",
		userTimeout)
	for _, p := range append([]period{{fault: fault{key: phaseCalm, name: "calm"}}}, r.periods...) {
		for _, role := range roleNames {
			counts := r.counts(p.key, revoked, role.nodes...)
			out.Set("faults."+p.key+"."+role.key+figure, counts[harmful])
			t.Row(p.name, role.name, counts[0], counts[1], counts[2], counts[3])
		}
	}
	out.Table(t)
}
