package compare

// This file has the trial of lab services that sends the next requests right after each logout, over HTTP.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"rescind"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// checksPerLogout is how many checks the follower in this process makes for each logout. They are evenly spaced.
const checksPerLogout = 5

// settleFor is how long new login replicas get to meet each other. A parent answers no logout in its first second.
const settleFor = 3 * time.Second

// serviceLoad is what happens while the next requests are counted.
type serviceLoad struct {
	key, name string
	rate      int
	isBusy    bool // One service also has busyClients.
}

func (b *servicesBench) loads() []serviceLoad {
	return []serviceLoad{
		{key: "idle", name: "idle", rate: b.rate / 2},
		{key: "busy", name: "one service busy", rate: b.rate / 2, isBusy: true},
		{key: "peak", name: fmt.Sprintf("%d a second", b.rate), rate: b.rate},
	}
}

var nextColumns = []report.Label{
	{"requests", "requests"}, {"passed", "passed"}, {"logout p50, ms", "p50_ms"}, {"p99", "p99_ms"},
	{"further checks", "checks"}, {"waited for a lease", "waits"},
}

func (b *servicesBench) measureLoads(ctx context.Context) error {
	grid := report.Grid{
		Title:   "Requests to other services, right after a logout's 200",
		Prefix:  "services.rescind.*.",
		Columns: nextColumns,
		Caption: fmt.Sprintf("%d login replicas take %d logouts a second, unless the row says otherwise. After each, "+
			"the user asks %d other processes at once. A busy service also serves %d clients with %v of work for each "+
			"request. The login replicas have PostgreSQL and gossip. One more follower, in the benchmark's process, "+
			"makes the further checks.",
			loginReplicas, b.rate/2, serviceReplicas, busyClients, busyWork),
	}

	var steps report.Steps
	for _, load := range b.loads() {
		grid.Row(load.name, load.key)
		steps.Add(load.name, func() error { return b.measureNext(ctx, b.system, load) })
	}
	measure.Sleep(ctx, settleFor)
	err := steps.Run(ctx)
	b.r.Grid(grid)
	return err
}

func (b *servicesBench) measureNext(ctx context.Context, s *serviceSystem, load serviceLoad) (err error) {
	c := b.client
	prefix := "services.rescind." + load.key + "."
	logouts := (b.requests + serviceReplicas - 1) / serviceReplicas
	c.addrs = s.services
	if load.isBusy {
		stop := c.keepBusy(ctx)
		defer func() { err = errors.Join(err, stop()) }()
	}

	var checking errgroup.Group
	var waits uint64
	if s.waits != nil {
		checking.Go(func() (err error) {
			waits, err = s.countWaits(ctx, checksPerLogout*load.rate, checksPerLogout*logouts)
			return err
		})
	}

	var passed atomic.Int64
	answers := make([]float64, logouts)
	errs := make([]error, logouts)
	_, err = measure.OpenLoop(ctx, load.rate, logouts, func(i int, _ time.Time) {
		took, late, err := c.logOutAndAsk(ctx, s, int(c.users.Add(1)))
		answers[i] = measure.Millis(took)
		passed.Add(int64(late))
		errs[i] = err
	})
	if err := cmp.Or(checking.Wait(), err, cmp.Or(errs...)); err != nil {
		return err
	}

	b.r.Set(prefix+"calls", float64(logouts))
	b.r.Set(prefix+"requests", float64(logouts*(len(s.services)+len(s.crowd))))
	b.r.Set(prefix+"passed", float64(passed.Load()))
	b.r.Set(prefix+"p50_ms", report.Median(answers))
	b.r.Set(prefix+"p99_ms", report.Quantile(answers, 0.99))
	if s.waits != nil {
		b.r.Set(prefix+"checks", float64(checksPerLogout*logouts))
		b.r.Set(prefix+"waits", float64(waits))
	}
	return nil
}

// countWaits makes checks at the given rate, and returns how many have waited for a lease.
func (s *serviceSystem) countWaits(ctx context.Context, rate, checks int) (uint64, error) {
	before := s.waits()
	_, err := measure.OpenLoop(ctx, rate, checks, func(int, time.Time) {
		_, _ = s.isRevoked(ctx, "live") // Only the wait matters.
	})
	return s.waits() - before, err
}

// logOutAndAsk lets a new user visit one service, log out, and ask all services at once. It returns how long the logout
// took, and how many of the services still accepted the token.
func (c *appClient) logOutAndAsk(ctx context.Context, s *serviceSystem, user int) (time.Duration, int, error) {
	raw, err := logIn(c.signer, user)
	if err != nil {
		return 0, 0, err
	}
	if len(s.services) > 0 {
		if err := c.mustPass(ctx, []string{s.services[user%serviceReplicas]}, "/hello", raw); err != nil {
			return 0, 0, err
		}
	}

	began := time.Now()
	if err := c.mustPass(ctx, []string{s.logins[user%loginReplicas]}, "/logout", raw); err != nil {
		return 0, 0, err
	}
	took := time.Since(began)

	crowdPassed := 0
	for _, node := range s.crowd {
		if node.Check(tokenOfSession(sessionOf(user))) == rescind.Valid {
			crowdPassed++
		}
	}
	passed, err := c.ask(ctx, s.services, "/hello", raw)
	return took, passed + crowdPassed, err
}
