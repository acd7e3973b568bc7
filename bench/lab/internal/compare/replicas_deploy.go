package compare

// This file replaces the replicas of a large fleet while users log out.

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

const (
	deployUsers = 4                      // This many users log out at once.
	deployPause = 200 * time.Millisecond // A user waits this long between two logouts.

	// askedReplicas is how many replicas get the next request after a logout, besides all that are starting.
	askedReplicas = 5
)

// rollout is the load balancer and the users of a fleet, which a deploy may be replacing.
type rollout struct {
	client *appClient

	// A user holds the read lock for a whole visit, so that a replica stops only after its requests have ended.
	mu                sync.RWMutex
	serving, starting []string

	logouts, failed  atomic.Int64
	requests, passed atomic.Int64 // These count the next requests after the logouts that have succeeded.
	errors           atomic.Int64 // These requests got no answer, or a status that their token does not explain.

	delaysMu sync.Mutex      // delaysMu guards delays.
	delays   []time.Duration // This is how long each logout has taken. A failed one counts as delayTimeout or more.
}

func newRollout(client *appClient) *rollout {
	return &rollout{client: client, serving: slices.Clone(client.addrs)}
}

// replaceFleet kills one replica, and replaces all a tenth at a time, while users log out.
func (b *replicasBench) replaceFleet(ctx context.Context, prefix string, d *deployment, client *appClient) error {
	r := newRollout(client)
	var users errgroup.Group
	var isOver atomic.Bool
	for range deployUsers {
		users.Go(func() (err error) {
			for err == nil && !isOver.Load() {
				err = r.visit(ctx)
				measure.Sleep(ctx, deployPause)
			}
			return err
		})
	}
	began := time.Now()
	err := r.replaceAll(ctx, d)
	isOver.Store(true)
	err = errors.Join(err, users.Wait())

	b.r.Set(prefix+"s", time.Since(began).Seconds())
	return errors.Join(err, r.record(b.r, prefix))
}

// record records the counts and the times of all visits, which must have ended.
func (r *rollout) record(result *report.Result, prefix string) error {
	if r.failed.Load() == r.logouts.Load() {
		return fmt.Errorf("cannot measure: none of %d logouts has succeeded", r.logouts.Load())
	}
	result.Set(prefix+"calls", float64(r.logouts.Load()))
	result.Set(prefix+"failed", float64(r.failed.Load()))
	result.Set(prefix+"requests", float64(r.requests.Load()))
	result.Set(prefix+"passed", float64(r.passed.Load()))
	result.Set(prefix+"errors", float64(r.errors.Load()))
	result.Set(prefix+"p50_ms", measure.Millis(report.Quantile(r.delays, 0.5)))
	result.Set(prefix+"p99_ms", measure.Millis(report.Quantile(r.delays, 0.99)))
	return nil
}

func (r *rollout) replaceAll(ctx context.Context, d *deployment) error {
	mustKill := true
	for old := range slices.Chunk(d.replicas, max(1, len(d.replicas)/10)) {
		args, err := d.argsOf(len(old))
		if err != nil {
			return err
		}
		r.mu.Lock()
		r.starting = r.client.addrs[len(r.client.addrs)-len(old):]
		r.mu.Unlock()
		if _, err := startReplicas(ctx, d.f, args); err != nil {
			return err
		}

		r.mu.Lock()
		r.serving = slices.Concat(r.serving[len(old):], r.starting)
		r.mu.Unlock()
		if mustKill {
			old[0].Crash()
			old = old[1:]
			mustKill = false
		}
		for _, p := range old {
			p.client.Close() // The replica closes its guard, and exits.
		}
		for _, p := range old {
			<-p.Done()
		}
	}
	return nil
}

// visit logs a new user out at one replica, and at once asks others about the token.
func (r *rollout) visit(ctx context.Context) error {
	r.mu.RLock()
	defer r.mu.RUnlock()
	c := r.client
	raw, err := c.logIn()
	if err != nil {
		return err
	}
	asked := slices.Clone(r.serving)
	rand.Shuffle(len(asked), func(i, j int) { asked[i], asked[j] = asked[j], asked[i] })
	if !r.logOut(ctx, asked[0], raw) {
		return ctx.Err()
	}

	asked = slices.Concat(r.starting, asked[1:min(len(asked), 1+askedReplicas)])
	return measure.Parallel(ctx, len(asked), len(asked), func(i int) error {
		passed, err := c.ask(ctx, asked[i:i+1], "/hello", raw)
		if i < len(r.starting) && errors.Is(err, syscall.ECONNREFUSED) {
			return nil // A replica listens only once it is ready.
		}
		r.countRequest(passed, err)
		return nil
	})
}

// countRequest counts a next request by the results of [appClient.ask].
func (r *rollout) countRequest(passed int, err error) {
	r.requests.Add(1)
	r.passed.Add(int64(passed))
	if err != nil {
		r.errors.Add(1)
	}
}

// logOut counts and times one logout, and reports whether it has succeeded.
func (r *rollout) logOut(ctx context.Context, addr, raw string) bool {
	r.logouts.Add(1)
	began := time.Now()
	err := r.client.mustPass(ctx, []string{addr}, "/logout", raw)
	took := time.Since(began)
	if err != nil {
		r.failed.Add(1)
		took = max(took, delayTimeout)
	}

	r.delaysMu.Lock()
	defer r.delaysMu.Unlock()
	r.delays = append(r.delays, took)
	return err == nil
}
