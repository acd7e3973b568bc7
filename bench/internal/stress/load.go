package stress

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"rescind/bench/internal/apiclient"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/token/signing"
)

const loadUsage = `usage: bench load [flags]

It logs users in and out at a fixed rate, checks their tokens, and judges every answer. The last line is the verdict.

    --api URLS     an HTTP API that you run, with bearer tokens or cookies
    --nodes URLS   a cluster of "rescind serve" that you run
    (neither)      nodes that it starts in this process

For an API with a JSON login, and the accounts test1 to test50:

    bench load --api http://localhost:8000 --rate 100 --users 50 \
      --login 'POST /api/login' --login-body '{"name":"test{n}","password":"secret"}' \
      --check 'GET /api/me' --logout 'POST /api/logout' --logout-everywhere none

` + apiclient.Help + `
Flags:
`

// loadSettings holds the flags of bench load.
type loadSettings struct {
	rate       int
	duration   time.Duration
	window     time.Duration
	users      int
	mix        map[string]float64
	nodes      string // a number, or URLs
	transports string
	access     fixture.RemoteAccess
	api        apiclient.Description
	isAPI      bool // --api is given
}

const (
	standardMix = "check=95,login=1.4,refresh=2,logout=1.2,everywhere=0.4"
	apiMix      = "check=96.4,login=2,logout=1.2,everywhere=0.4" // An application's API has no refresh route.
)

// RunLoad runs bench load. It puts an API under load and verifies every response.
func RunLoad(ctx context.Context, args []string, r *report.Result) error {
	s := loadSettings{access: fixture.RemoteAccess{Issuer: fixture.DemoIssuer}, api: apiclient.Defaults()}
	if err := s.parse(args, r); err != nil {
		return err
	}
	if s.isAPI || strings.Contains(s.nodes, "://") {
		r.MeasuresUsersServers()
	}

	return fixture.With("", func(f *fixture.Fixture) error {
		site, err := s.site(ctx, f)
		if err != nil {
			return err
		}
		if site.api != nil && !site.api.HasEverywhere() {
			delete(s.mix, opEverywhere)
		}
		return s.drive(ctx, newDriver(site, s.window, s.mix, s.users), r)
	})
}

func (s *loadSettings) parse(args []string, r *report.Result) (err error) {
	fs := flag.NewFlagSet("load", flag.ContinueOnError)
	fs.Usage = func() {
		fmt.Fprint(fs.Output(), loadUsage)
		fs.PrintDefaults()
	}
	fs.StringVar(&s.nodes, "nodes", "3",
		"how many nodes in this process, or the URLs of a cluster, separated by commas")
	fs.IntVar(&s.rate, "rate", 1000, "requests per second in all, sent when they are due")
	fs.DurationVar(&s.duration, "duration", time.Minute, "how long")
	fs.DurationVar(&s.window, "window", time.Second, "accepting a token this long after its logout is a violation")
	fs.IntVar(&s.users, "users", 500, "users, each on up to 3 devices")
	mix := fs.String("mix", standardMix,
		"percent of checks, logins, refreshes, logouts, and logouts everywhere; --api has no refreshes")
	fs.StringVar(&s.transports, "carriers", "both", "of nodes in this process: gossip, nats or both")
	s.access.Flags(fs)
	s.api.Flags(fs)
	s.api.EverywhereFlag(fs)
	r.Quick(fs, "15 seconds", func() { s.duration = 15 * time.Second })

	r.Redact = apiclient.Redact
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	if err := apiclient.CheckFlags(fs, "nodes"); err != nil {
		return err
	}

	s.isAPI = r.IsGiven("api")
	s.api.CAFile = s.access.CAFile
	s.api.Insecure = s.access.Insecure
	if s.api.TokensFile != "" && !r.IsGiven("logout-everywhere") {
		s.api.Everywhere = apiclient.NoRoute // Several of the tokens may belong to one account.
	}
	if s.isAPI && !r.IsGiven("mix") {
		*mix = apiMix
	}
	if s.mix, err = parseLoadMix(*mix); err != nil {
		return err
	}

	if s.isAPI && s.mix[opRefresh] > 0 {
		return errors.New("--api uses no refresh route: remove refresh from --mix")
	}
	if min(s.rate, s.users) < 1 || min(s.duration, s.window) <= 0 {
		return errors.New("--rate, --users, --duration and --window must each be above 0")
	}
	return nil
}

func (s loadSettings) site(ctx context.Context, f *fixture.Fixture) (*loadSite, error) {
	if s.isAPI {
		client, err := s.api.Open(ctx)
		if err != nil {
			return nil, err
		}
		f.Defer(client.Close)
		return apiSite(client), nil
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
	if d.site.api != nil {
		if err := report.Step(ctx, "try the API's routes", func() error { return d.tryRoutes(ctx) }); err != nil {
			return err
		}
	}
	if err := report.Step(ctx, "log in", func() error { return d.logInAll(ctx) }); err != nil {
		return err
	}

	stop := measure.ShowProgress(s.duration, func() string {
		return fmt.Sprintf("requests for %v: %d judged", s.duration, d.tally.Total())
	})
	took, err := d.run(ctx, s.rate, int(float64(s.rate)*s.duration.Seconds()))
	stop()
	if err == nil {
		err = report.Step(ctx, "check every token again", func() error { return d.sweep(ctx) })
	}

	d.isInterrupted = ctx.Err() != nil
	if err != nil && !d.isInterrupted {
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
