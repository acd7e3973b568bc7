package compare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"rescind/bench/internal/report"
)

// show fills the page. It fails if Rescind has given a wrong answer.
func (c *comparison) show(context.Context) (err error) {
	c.r.Notef("%d tokens (%s) are checked in turn, 1 in %d revoked, in %d interleaved rounds of %v. The time is the "+
		"median of one request at a time, or of batches of %d where reading the clock would count; p50 and p99 "+
		"include reading it. Per core means %d requests at once, divided by the processor time of the API and of "+
		"all that it asks. Rescind in process remembers the tokens that it has verified, which makes most of the "+
		"difference in a whole check.",
		c.tokens, c.alg, oneIn, c.rounds, c.slice, batch, c.callers)
	c.speed("A whole check: signature, claims and revocation", ".")
	c.speed("The revocation check alone, of a token that has been verified", ".revocation.")
	c.truth()
	c.outages()
	c.r.Heading("How each is set up")
	for _, s := range c.subjects {
		c.r.Note(s.name + ": " + s.setup)
		wrong := s.leaks.leaked + s.leaks.refused + s.leaks.withheld + int(s.wrong.Load()) + s.outage.lost
		if wrong > 0 && strings.HasPrefix(s.name, "Rescind") {
			err = errors.Join(err, fmt.Errorf("%s: %d answers were wrong or missing; the tables say which",
				s.name, wrong))
		}
	}
	return err
}

// speed shows the times of one question, and records each contender's ratio to each of Rescind's set-ups.
func (c *comparison) speed(title, part string) {
	g := report.Grid{Title: title, Prefix: "compare."}
	g.Columns = []report.Label{
		{"ns", "*" + part + "ns"}, {"p50 ns", "*" + part + "p50_ns"}, {"p99 ns", "*" + part + "p99_ns"},
		{"per core and second", "*" + part + "per_core_per_second"}, {"times ours", "inprocess" + part + "ratio.*"},
	}
	for _, s := range c.subjects {
		g.Row(s.name, s.key)
		for _, key := range []string{"inprocess", "inprocess_first", "sidecar"} {
			if ours := "compare." + key + part; key != s.key {
				c.r.Ratio(ours+"ratio."+s.key, "compare."+s.key+part+"ns", ours+"ns", report.Unknown)
			}
		}
	}
	c.r.Grid(g)
}

// truth shows whether each contender enforces its logouts, and how much space a logout takes.
func (c *comparison) truth() {
	t := report.Table{
		Title: "Whether logouts take effect, and the space that each takes",
		Columns: []string{
			"", "logged out", "got through", "live", "of them refused", "no answer", "wrong while timed", "bytes each",
			"of what",
		},
		Caption: fmt.Sprintf("The API has two processes. A logout goes to one of them, and checks go to both. A "+
			"token got through if a process accepted it more than %v after its logout was acknowledged. A process "+
			"with a set of its own never learns of the other's logouts. Wrong while timed counts the wrong answers "+
			"behind the two tables above.", c.window),
	}
	for _, s := range c.subjects {
		name, l := "compare."+s.key+".", s.leaks
		if s.bytes > 0 {
			c.r.Set(name+"bytes_per_revocation", s.bytes/float64(c.revoked))
		}
		t.Row(s.name, l.tokens, c.r.Set(name+"leaked", float64(l.leaked)),
			l.live, c.r.Set(name+"refused_live", float64(l.refused)), l.withheld,
			c.r.Set(name+"wrong", float64(s.wrong.Load())), c.r.Number(name+"bytes_per_revocation"), s.inBytes)
	}
	c.r.Table(t)
}

// outages shows what is answered without the store.
func (c *comparison) outages() {
	t := report.Table{
		Title: "The store is down",
		Columns: []string{
			"", "what", "revoked: refused", "revoked: accepted", "errors", "after ms", "no answer",
			"fail open lets through", "lost for good",
		},
		Caption: fmt.Sprintf("%d revoked and %d live tokens are checked at once. The API's own code must handle an "+
			"error: failing closed answers 503 to everybody, and failing open lets revoked tokens pass too. No "+
			"answer means none within %v. A logout is lost for good if its token is accepted after the killed "+
			"process has restarted, as happens if only that process's memory held it.",
			outageTokens, outageTokens, c.userTimeout),
	}
	for _, s := range c.subjects {
		switch {
		case s.volatile:
			t.Row(s.name, "asks nobody", "-", "-", "-", "-", "-", "-", "all, at every restart of the API")
			continue
		case s.dependency() == nil:
			continue
		}
		for _, mode := range []struct {
			what string
			a    outageAnswers
			lost any
		}{{"paused", s.outage.paused, "-"}, {"killed", s.outage.killed, s.outage.lost}} {
			what := mode.what
			if s.peer != nil {
				what = "a peer " + what
			}
			after := "-"
			if len(mode.a.times) > 0 {
				after = report.Number(report.Median(mode.a.times)) + " - " + report.Number(slices.Max(mode.a.times))
			}
			open := outageTokens - mode.a.refused
			t.Row(s.name, what, mode.a.refused, mode.a.accepted, mode.a.unsure, after, mode.a.late, open, mode.lost)
			c.r.Set("compare."+s.key+"."+mode.what+".open_leaked", float64(open))
			c.r.Set("compare."+s.key+"."+mode.what+".unanswered", float64(mode.a.unsure+mode.a.late))
		}
		c.r.Set("compare."+s.key+".restart_lost", float64(s.outage.lost))
	}
	c.r.Table(t)
}
