package compare

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"sync/atomic"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
	"rescind/bench/lab/internal/check"
	"rescind/internal/testing/proc"
)

// settings holds the flags of lab compare.
type settings struct {
	rounds  int
	slice   time.Duration  // the duration of each measurement
	revoked int            // the number of tokens that are revoked beforehand
	tokens  int            // the number of tokens that are checked in turn
	active  int            // the largest number of active tokens in the curve
	users   report.Numbers // active users of the middleware
	window  time.Duration  // A logout must be in effect everywhere within this time.
	leak    time.Duration  // how long tokens are logged out while checks run
}

// Run compares ways to refuse logged-out tokens.
func Run(ctx context.Context, args []string, r *report.Result) error {
	fs := flag.NewFlagSet("compare", flag.ContinueOnError)
	s := settings{leak: 5 * time.Second, users: report.Numbers{1000, 100_000}}
	fs.IntVar(&s.rounds, "rounds", 9, "rounds; the tables show the median of each figure")
	fs.DurationVar(&s.slice, "slice", 500*time.Millisecond,
		"how long each alternative is measured in a round")
	fs.IntVar(&s.revoked, "revoked", 100_000, "tokens that are revoked beforehand")
	fs.IntVar(&s.tokens, "tokens", 1000, "tokens that are checked in turn")
	fs.IntVar(&s.active, "active", 1_000_000, "the most active tokens to measure; 0 skips that table")
	fs.Var(&s.users, "users", "`numbers` of active users of the middleware, separated by commas")
	fs.DurationVar(&s.window, "window", time.Second,
		"a token counts as leaked if it is accepted this long after its logout")
	r.Quick(fs, "5 short rounds, within a minute", func() {
		s.rounds = 5
		s.slice = 60 * time.Millisecond
		s.revoked = 20_000
		s.active = 20_000
		s.users = report.Numbers{1000, 20_000}
		s.leak = 2 * time.Second
	})
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	countsValid := s.rounds >= 1 && min(s.revoked, s.tokens) >= 100
	if !countsValid || min(s.slice, s.window) <= 0 {
		return errors.New("use at least 1 round, 100 tokens, 100 revoked ones, a slice and a window")
	}
	if !s.users.Within(1, 10_000_000) {
		return errors.New("use --users from 1 to 10,000,000")
	}
	c := &comparison{settings: s, r: r}
	curve := check.ActiveCurve{Tokens: s.active, Rounds: s.rounds, Revoked: s.revoked}
	if err := curve.Run(ctx, r); err != nil {
		return err
	}
	return c.run(ctx, c.measureMiddleware, c.startRescind, c.startRedis, c.startPostgres,
		c.measure, c.measureLeaks, c.show)
}

// comparison is one run of the command compare.
type comparison struct {
	settings
	r        *report.Result
	f        *fixture.Fixture
	pool     *fixture.Signer
	subjects []*contender
}

// run takes the stages with one fixture. An alternative whose program is missing is left out and named.
func (c *comparison) run(ctx context.Context, stages ...func(context.Context) error) (err error) {
	if c.pool, err = fixture.NewSigner("ES256"); err != nil {
		return err
	}
	return fixture.With("", func(f *fixture.Fixture) error {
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

// contender is a running system that refuses logged-out tokens.
type contender struct {
	key, name string // These name the contender in figures and in tables.
	setup     string // how it is configured
	apis      [2]api // two processes of the API: a logout reaches either

	wrong atomic.Int64 // the number of wrong answers to timed checks
	leaks leakResult
}

// store is a denylist in a server.
type store interface {
	denylist

	// fill revokes the identifiers 0 to n-1.
	fill(ctx context.Context, n int) error
}

// addStore fills a store, of which each API has a client, and adds it as s.
func (c *comparison) addStore(ctx context.Context, a, b store, s *contender) error {
	if err := a.fill(ctx, c.revoked); err != nil {
		return fmt.Errorf("fill %s: %w", s.name, err)
	}
	s.apis = [2]api{withGolangJWT(c.pool, a), withGolangJWT(c.pool, b)}
	c.subjects = append(c.subjects, s)
	return nil
}
