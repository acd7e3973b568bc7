package stress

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
	"rescind/token/signing"
)

// loadSettings holds the flags of bench load.
type loadSettings struct {
	rate       int
	duration   time.Duration
	window     time.Duration
	users      int
	mix        map[string]float64
	nodes      string // a number, or URLs
	api        string // the URL of an application's API; empty: load the nodes
	transports string
	access     fixture.RemoteAccess
}

const (
	standardMix = "check=95,login=1.4,refresh=2,logout=1.2,everywhere=0.4"
	apiMix      = "check=96.4,login=2,logout=1.2,everywhere=0.4" // An application's API has no refresh route.
)

// RunLoad runs bench load. It puts an API under load and verifies every response.
func RunLoad(ctx context.Context, args []string, r *report.Result) (err error) {
	fs := flag.NewFlagSet("load", flag.ContinueOnError)
	s := loadSettings{access: fixture.RemoteAccess{Issuer: demoIssuer}}
	fs.StringVar(&s.nodes, "nodes", "3",
		"how many nodes in this process, or the URLs of a cluster, separated by commas")
	fs.StringVar(&s.api, "api", "",
		"instead of nodes, the `URL` of an API with the routes of examples/replicas; the default mix then has no refreshes")
	fs.IntVar(&s.rate, "rate", 1000, "requests per second in all, sent when they are due")
	fs.DurationVar(&s.duration, "duration", time.Minute, "how long")
	fs.DurationVar(&s.window, "window", time.Second, "what is accepted this long after its logout is a violation")
	fs.IntVar(&s.users, "users", 500, "users, each on up to 3 devices")
	mix := fs.String("mix", standardMix, "percent of checks, logins, refreshes, logouts, and logouts everywhere")
	fs.StringVar(&s.transports, "carriers", "both", "of nodes in this process: gossip, nats or both")
	s.access.Flags(fs)
	r.Quick(fs, "15 seconds", func() { s.duration = 15 * time.Second })
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	given := map[string]bool{}
	fs.Visit(func(f *flag.Flag) { given[f.Name] = true })
	if given["api"] && (s.api == "" || given["nodes"]) {
		return errors.New("give --api with a URL, or --nodes, but not both")
	}
	if s.api != "" && !given["mix"] {
		*mix = apiMix
	}
	if s.mix, err = parseLoadMix(*mix); err != nil {
		return err
	}
	if s.api != "" && s.mix[opRefresh] > 0 {
		return errors.New("--api uses no refresh route: remove refresh from --mix")
	}
	if min(s.rate, s.users) < 1 || min(s.duration, s.window) <= 0 {
		return errors.New("use at least 1 request a second, 1 user, a duration and a window")
	}
	return fixture.With("", func(f *fixture.Fixture) error {
		site, err := s.site(ctx, f)
		if err != nil {
			return err
		}
		return s.drive(ctx, newDriver(site, s.window, s.mix, s.users), r)
	})
}

func (s loadSettings) site(ctx context.Context, f *fixture.Fixture) (*loadSite, error) {
	if s.api != "" {
		return apiSite(ctx, f, s.access, s.api)
	}
	n, err := strconv.Atoi(s.nodes)
	if err != nil {
		return runningSite(ctx, f, s.access, s.nodes)
	}
	if n < 2 {
		return nil, errors.New("use at least 2 nodes")
	}
	fixture.ShareRuntime(n)
	keys, err := signing.Generate()
	if err != nil {
		return nil, err
	}
	cfg := fixture.ClusterConfig{Transports: s.transports, Nodes: n}
	return localCluster{ClusterConfig: cfg, keys: keys}.site(ctx, f)
}

func (s loadSettings) drive(ctx context.Context, d *driver, r *report.Result) error {
	var took time.Duration
	var steps report.Steps
	steps.Add("log in", func() error { return d.logInAll(ctx) })
	steps.Add(fmt.Sprint("requests for ", s.duration), func() (err error) {
		took, err = d.run(ctx, s.rate, int(float64(s.rate)*s.duration.Seconds()))
		return err
	})
	steps.Add("ask every node about every token", func() error { return d.sweep(ctx) })
	if err := steps.Run(ctx); err != nil {
		return err
	}
	return s.show(d, took, r)
}

// parseLoadMix reads percentages; what is left of 100 is checks.
func parseLoadMix(text string) (map[string]float64, error) {
	mix, sum := map[string]float64{}, 0.0
	for part := range strings.SplitSeq(text, ",") {
		name, number, _ := strings.Cut(strings.TrimSpace(part), "=")
		percent, err := strconv.ParseFloat(number, 64)
		isPercentage := err == nil && percent >= 0 && percent <= 100
		if !isPercentage || !slices.Contains(ops, name) {
			return nil, fmt.Errorf("--mix: %q is not a percentage of one of %s", part, strings.Join(ops, ", "))
		}
		if _, twice := mix[name]; twice {
			return nil, fmt.Errorf("--mix: %s is there twice", name)
		}
		mix[name] = percent / 100
		sum += percent
	}
	if sum > 100.001 {
		return nil, fmt.Errorf("--mix: the percentages sum up to %g", sum)
	}
	return mix, nil
}

// requestLabels has the labels of the requests that are not shown under their own name.
var requestLabels = map[string]report.Label{
	checkPath:      {"GET " + checkPath + ", the HTTP interface", "face"},
	middlewarePath: {"GET " + middlewarePath + ", a handler behind the middleware", "middleware"},
	apiCheckPath:   {"GET " + apiCheckPath + ", a protected route", "api"},
	opLogout:       {"log out this device", opLogout},
	opEverywhere:   {"log out everywhere", opEverywhere},
}

// show records figures and makes tables. It returns an error if an answer was
// wrong.
func (s loadSettings) show(d *driver, took time.Duration, r *report.Result) error {
	target := fmt.Sprint(len(d.site.remotes), " nodes")
	if d.site.api != nil {
		target = d.site.api.URL
	}
	t := report.Table{
		Title:   fmt.Sprintf("An API under load: %s, %d requests per second asked for", target, s.rate),
		Columns: []string{"", "requests", "p50 ms", "p99 ms", "p99.9 ms", "max ms", "failed"},
		Caption: "Times from when a request was due, so that a slow answer delays none that comes after it. One " +
			"that failed counts as a minute.",
	}
	p := report.Percentiles{Title: "Latency of requests, from when they were due", Unit: "ms"}
	checks, requests := measure.NewLatencies(), int64(0)
	for _, what := range slices.Concat(d.site.paths, ops) {
		times, there := d.times[what]
		if !there {
			continue
		}
		if slices.Contains(d.site.paths, what) {
			checks.Merge(times.Histogram)
		}
		label, failed := cmp.Or(requestLabels[what], report.Label{what, what}), int64(d.failed[what])
		name, prefix := label[0], "load."+label[1]+"."
		t.Row(name, times.TotalCount(), r.Set(prefix+"p50_ms", times.MS(50)), r.Set(prefix+"p99_ms", times.MS(99)),
			times.MS(99.9), times.MS(100), r.Set(prefix+"failed", float64(failed)))
		all := report.FromHistogram(name, times.Histogram, 1e6, failed, int64(measure.MaxLatency))
		p.Distributions = append(p.Distributions, all)
		requests += times.TotalCount() - failed
	}
	r.Set("load.rps", float64(requests)/took.Seconds())
	r.Set("load.p50_ms", checks.MS(50))
	r.Set("load.p99_ms", checks.MS(99))
	r.Table(t)
	r.Percentiles(p)
	s.showTruth(d, r)
	var unavailable error
	if d.site.api != nil {
		unavailable = d.site.api.show(r)
	}
	if n := d.tally.Wrong(); n > 0 {
		return fmt.Errorf("%d of %d answers were wrong", n, d.tally.Total())
	}
	if d.first != nil {
		return fmt.Errorf("not all requests succeeded, the first: %w", d.first)
	}
	if unavailable != nil {
		return unavailable
	}
	if idle := d.idle.Load(); idle*100 > requests {
		return fmt.Errorf("%d requests of %d found no user or token to act for, so the load was less than it says: "+
			"raise --users", idle, requests)
	}
	return nil
}

// showTruth shows the verdicts on all responses.
func (s loadSettings) showTruth(d *driver, r *report.Result) {
	sweep := "every node was asked about every token"
	if d.site.api != nil {
		sweep = "every token was checked once more"
	}
	t := report.Table{
		Title:   "Every answer, held against what must be true",
		Columns: []string{"", "answers"},
		Caption: fmt.Sprintf("A token whose logout was acknowledged more than %v before the request must be refused "+
			"by every node, one that nobody logged out must be accepted, "+
			"and in between both are right. At the end %s.", s.window, sweep),
	}
	for v := measure.Correct; v <= measure.Unanswered; v++ {
		t.Row(v.String(), d.tally.Of(v))
	}
	t.Row("latest acceptance after a logout, ms", r.Set("load.accepted_after_max_ms", measure.Millis(d.lag.Get())))
	if maxima := d.stale.Get(); maxima > 0 {
		t.Row("staleness that a node stated at most, ms", r.Set("load.stated_staleness_max_ms", measure.Millis(maxima)))
	}
	t.Row("requests that found no user or token to act for", r.Set("load.skipped", float64(d.idle.Load())))
	r.Table(t)
	r.Set("load.violations", float64(d.tally.Wrong()))
	r.Set("load.answers", float64(d.tally.Total()))
	for _, e := range d.tally.Examples() {
		r.Note("WRONG: " + e)
	}
}
