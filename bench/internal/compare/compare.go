package compare

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"sync/atomic"
	"time"

	"rescind/bench/internal/check"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/internal/testing/proc"
)

// settings holds the flags of bench compare.
type settings struct {
	rounds      int
	slice       time.Duration  // the duration of each measurement
	revoked     int            // the number of tokens that are revoked beforehand
	tokens      int            // the number of tokens that are checked in turn
	active      int            // the largest number of active tokens in the curve
	users       report.Numbers // active users of the middleware
	callers     int            // the number of concurrent callers while throughput is measured
	window      time.Duration  // A logout must be in effect everywhere within this time.
	leak        time.Duration  // how long tokens are logged out while checks run
	userTimeout time.Duration  // how long a user waits for an answer while a store is down
	alg         string
	program     string // the path of the program rescind
}

// Run compares ways to refuse logged-out tokens.
func Run(ctx context.Context, args []string, r *report.Result) error {
	fs := flag.NewFlagSet("compare", flag.ContinueOnError)
	s := settings{leak: 5 * time.Second, userTimeout: 8 * time.Second, users: report.Numbers{1000, 100_000}}
	fs.IntVar(&s.rounds, "rounds", 9, "rounds; the tables show the median of each figure")
	fs.DurationVar(&s.slice, "slice", 500*time.Millisecond,
		"how long each alternative is measured, three times in each round")
	fs.IntVar(&s.revoked, "revoked", 100_000, "tokens that are revoked beforehand")
	fs.IntVar(&s.tokens, "tokens", 1000, "tokens that are checked in turn")
	check.ActiveFlag(fs, &s.active)
	fs.Var(&s.users, "users", "`numbers` of active users of the middleware, separated by commas")
	fs.IntVar(&s.callers, "callers", 16, "requests at once, for the throughput")
	fs.DurationVar(&s.window, "window", time.Second,
		"a token counts as leaked if it is accepted this long after its logout")
	fs.StringVar(&s.alg, "alg", "ES256", "how tokens are signed: ES256 or RS256")
	fs.StringVar(&s.program, "node-program", "", fixture.ProgramUsage)
	databaseOnly := fs.Bool("database-only", false, "measure only the checks of a replica with PostgreSQL")
	r.Quick(fs, "5 short rounds, within a minute", func() {
		s.rounds = 5
		s.slice = 60 * time.Millisecond
		s.revoked = 20_000
		s.active = check.QuickActiveTokens
		s.users = report.Numbers{1000, check.QuickActiveTokens}
		s.leak, s.userTimeout = 2*time.Second, 1500*time.Millisecond
	})
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	countsValid := min(s.rounds, s.callers) >= 1 && min(s.revoked, s.tokens) >= 100
	if !countsValid || min(s.slice, s.window) <= 0 {
		return errors.New("use at least 1 round, 100 tokens, 100 revoked ones, 1 caller, a slice and a window")
	}
	if s.alg != "ES256" && s.alg != "RS256" {
		return errors.New("use --alg ES256 or RS256")
	}
	if !s.users.Within(1, 10_000_000) {
		return errors.New("use --users from 1 to 10,000,000")
	}
	c := &comparison{settings: s, r: r}
	if *databaseOnly {
		return c.measureDatabase(ctx)
	}
	curve := check.ActiveCurve{Tokens: s.active, Rounds: s.rounds, Revoked: s.revoked}
	if err := curve.Run(ctx, r); err != nil {
		return err
	}
	return c.run(ctx, "", c.measureMiddleware, c.measureDatabase, c.startRescind, c.startLocal, c.startRedis,
		c.startPostgres, c.measure, c.measureLeaks, c.measureOutages, c.show)
}

// comparison is one run of a command of this package.
type comparison struct {
	settings
	r        *report.Result
	f        *fixture.Fixture
	pool     *fixture.Signer
	subjects []*contender
}

// run takes the stages with one fixture below dir. An alternative whose program is missing is left out and named.
func (c *comparison) run(ctx context.Context, dir string, stages ...func(context.Context) error) (err error) {
	if c.pool, err = fixture.NewSigner(cmp.Or(c.alg, "ES256")); err != nil {
		return err
	}
	return fixture.With(dir, func(f *fixture.Fixture) error {
		c.f = f
		for _, stage := range stages {
			err := stage(ctx)
			if missing, ok := errors.AsType[*proc.Missing](err); ok {
				c.r.Doubt("Left out: " + missing.What)
			} else if err != nil {
				return err
			}
		}
		return nil
	})
}

// loop returns a closed loop of all callers. Its CPU time includes that of the services.
func (c *comparison) loop(services ...*fixture.Service) measure.ClosedLoop {
	l := measure.ClosedLoop{Callers: c.callers, Duration: c.slice}
	for _, s := range services {
		l.Helpers = append(l.Helpers, s.ID())
	}
	return l
}

// contender is a running system that refuses logged-out tokens.
type contender struct {
	key, name string             // These name the contender in figures and in tables.
	setup     string             // how it is configured
	apis      [2]api             // two processes of the API: a logout reaches either
	bytes     float64            // the size of all revocations
	inBytes   string             // what bytes counts
	services  []*fixture.Service // The APIs query these services, if any. The second API queries the last.
	peer      *fixture.Service   // An outage stops this peer if the APIs query no service.
	volatile  bool               // The revocations are lost when the process ends.

	wrong  atomic.Int64 // the number of wrong answers to timed checks
	leaks  leakResult
	outage outageResult
}

// startLocal sets up what lives in the memory of one API process.
func (c *comparison) startLocal(context.Context) error {
	alone := withGolangJWT(c.pool, noDenylist{})
	alone.revoked = nil
	c.subjects = append(c.subjects, &contender{
		key: "golang_jwt", name: "golang-jwt alone", apis: [2]api{alone, alone},
		setup: "jwt.NewParser with valid methods, issuer, audience and expiry; fixed key; no revocation",
	})
	add := func(key, name, setup string, newList func(int) localDenylist) {
		s := &contender{key: key, name: "golang-jwt + " + name, setup: setup, inBytes: "heap", volatile: true}
		before := measure.LiveHeap()
		for k := range s.apis {
			list := newList(c.revoked)
			for i := range c.revoked {
				list.add(fixture.TokenID(uint64(i)))
			}
			s.apis[k] = withGolangJWT(c.pool, list)
		}
		s.bytes = float64(measure.LiveHeap()-before) / 2
		c.subjects = append(c.subjects, s)
	}
	const setup = "each process knows its own logouts"
	add("plain", "Bloom filter, RWMutex and map", "bits-and-blooms at 0.1 %; "+setup, newBloomMapDenylist)
	add("sync_map", "sync.Map", setup, newSyncMapDenylist)
	return nil
}

// store is a denylist in a server.
type store interface {
	denylist

	// fill revokes the identifiers 0 to n-1, and returns the bytes that they take.
	fill(ctx context.Context, n int) (float64, error)
}

// addStore fills a store, of which each API has a client, and adds it as s.
func (c *comparison) addStore(ctx context.Context, server *fixture.Service, a, b store, s *contender) (err error) {
	if s.bytes, err = a.fill(ctx, c.revoked); err != nil {
		return fmt.Errorf("fill %s: %w", s.name, err)
	}
	s.apis, s.services = [2]api{withGolangJWT(c.pool, a), withGolangJWT(c.pool, b)}, []*fixture.Service{server}
	c.subjects = append(c.subjects, s)
	return nil
}
