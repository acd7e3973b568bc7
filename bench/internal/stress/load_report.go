package stress

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// requestLabels has the labels of the requests that are not shown under their own name.
var requestLabels = map[string]report.Label{
	checkPath:      {"GET " + checkPath + ", the HTTP interface", "face"},
	middlewarePath: {"GET " + middlewarePath + ", a handler behind the middleware", "middleware"},
	opLogout:       {"log out this device", opLogout},
	opEverywhere:   {"log out everywhere", opEverywhere},
}

func (s *loadSite) labelOf(request string) report.Label {
	if s.api != nil && slices.Contains(s.paths, request) {
		return report.Label{s.api.Check.String() + ", a protected route", "api"}
	}
	return cmp.Or(requestLabels[request], report.Label{request, request})
}

// show records the figures, makes the tables and gives the verdict. It returns an error if the run has failed.
func (s loadSettings) show(d *driver, took time.Duration, r *report.Result) error {
	answered := s.showLatencies(d, r)
	r.Set("load.rps", float64(answered)/took.Seconds())
	s.showVerdicts(d, r)
	if d.site.api != nil {
		r.Evidence = d.site.api.Evidence()
	}

	if err := d.failure(answered); err != nil {
		return r.Fail(err)
	}
	r.Conclusion = fmt.Sprintf("passed: all %d answers were right, with %d logouts", d.tally.Total(), d.logouts.Load())
	if d.logouts.Load() == 0 {
		r.Conclusion += ", so the run says nothing about logouts"
	}
	if d.site.api != nil {
		if description, _ := d.site.api.withoutVerdict(); description != "" {
			r.Conclusion += ", but " + description
		}
		r.Conclusion += ". This covers only " + d.site.api.Check.String()
		if caveat := d.site.api.RefreshCaveat(); caveat != "" {
			r.Conclusion += ", and " + caveat + "; see bench propagation --refresh"
		}
	}
	if expired := d.expired.Load(); expired > 0 {
		r.Conclusion += fmt.Sprintf(". %d of the answers refused an expired token, and say nothing about logouts; "+
			"shorten --duration to avoid them", expired)
	}
	return nil
}

// showLatencies shows the times of each kind of request, and returns how many requests have succeeded.
func (s loadSettings) showLatencies(d *driver, r *report.Result) (answered int64) {
	target := fmt.Sprint(d.site.size(), " nodes")
	if d.site.api != nil {
		target = d.site.api.String()
	}
	t := report.Table{
		Title:   fmt.Sprintf("An API under load: %s, %d requests per second asked for", target, s.rate),
		Columns: []string{"", "requests", "p50 ms", "p99 ms", "p99.9 ms", "max ms", "failed"},
		Caption: "Times count from when a request was due. " +
			"A failed request ranks as the slowest, and as a minute in --json.",
	}
	plot := report.Percentiles{Title: "Latency of requests, from when they were due", Unit: "ms"}

	checks := measure.NewLatencies()
	for _, what := range slices.Concat(d.site.paths, ops) {
		times, there := d.times[what]
		if !there {
			continue
		}
		if slices.Contains(d.site.paths, what) {
			checks.Merge(times.Histogram)
		}

		label := d.site.labelOf(what)
		failed := int64(d.failed[what])
		prefix := "load." + label[1] + "."
		r.Set(prefix+"p50_ms", times.MS(50))
		r.Set(prefix+"p99_ms", times.MS(99))
		r.Set(prefix+"failed", float64(failed))

		all := report.FromHistogram(label[0], times.Histogram, 1e6, failed, int64(measure.MaxLatency))
		t.Row(label[0], all.Total(), timeAt(all, 0.5), timeAt(all, 0.99), timeAt(all, 0.999), timeAt(all, 1), failed)
		plot.Distributions = append(plot.Distributions, all)
		answered += all.Total() - failed
	}

	r.Set("load.p50_ms", checks.MS(50))
	r.Set("load.p99_ms", checks.MS(99))
	r.Table(t)
	r.Percentiles(plot)
	return answered
}

// timeAt returns a percentile for the table. A failed request has no time that was measured.
func timeAt(d report.Distribution, share float64) string {
	ms, hasFailed := d.At(share)
	if hasFailed {
		return "failed"
	}
	return report.Number(ms)
}

// showVerdicts shows the verdicts on all responses.
func (s loadSettings) showVerdicts(d *driver, r *report.Result) {
	t := report.Table{
		Title:   "Correct and wrong answers",
		Columns: []string{"", "answers"},
		Caption: fmt.Sprintf("A token must be accepted until its logout or its exp, and refused from %v after the "+
			"logout's answer (--window).", s.window),
	}
	if !d.isInterrupted {
		t.Caption += " At the end, every token was checked again at each URL."
	}
	for v := measure.Correct; v <= measure.Unanswered; v++ {
		if d.site.judges(v) {
			t.Row(v.String(), d.tally.Of(v))
		}
	}
	if d.site.api != nil {
		d.site.api.addRows(&t, r)
	}

	t.Row("latest acceptance after a logout, ms", r.Set("load.accepted_after_max_ms", measure.Millis(d.lag.Get())))
	if maxima := d.stale.Get(); maxima > 0 {
		t.Row("largest reported staleness, ms", r.Set("load.stated_staleness_max_ms", measure.Millis(maxima)))
	}
	if idle := r.Set("load.skipped", float64(d.idle.Load())); idle > 0 {
		t.Row("requests that found no user or token to act for", idle)
	}
	r.Table(t)

	r.Set("load.violations", float64(d.tally.Wrong()))
	r.Set("load.answers", float64(d.tally.Total()))
	if examples := d.tally.Examples(); len(examples) > 0 {
		r.Note("The first wrong answer: " + examples[0])
	}
}
