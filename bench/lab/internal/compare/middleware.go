package compare

// This file has the table of lab compare that times a whole request to the README's application.

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/guard/auto"
	"rescind/internal/testing/proc"
)

// loggedOutUsers is how many further users have logged out, so that no list is empty.
const loggedOutUsers = 100

func (c *comparison) measureMiddleware(ctx context.Context) error {
	grid := report.Grid{
		Title: "Middleware and a handler that reads the claims, in ns", Prefix: "*",
		Columns: []report.Label{
			{"Rescind", "rescind.ns"}, {"golang-jwt alone", "golang_jwt.ns"}, {"with a Redis look-up", "redis.ns"},
			{"with client-side caching", "redis_cached.ns"}, {"times as fast as golang-jwt", "ratio.golang_jwt"},
			{"Rescind's caches, MB", "rescind.heap_mb"},
		},
		Caption: "Rescind is auto.Open, Protect and ClaimsFrom. Each cache has seen all users. " +
			"The handlers are called directly, one request at a time. Each time is a mean.",
	}
	for _, row := range c.middlewareRows() {
		if err := fixture.With("", func(f *fixture.Fixture) error { return c.timeApps(ctx, f, row) }); err != nil {
			return err
		}
		prefix := row.prefix()
		c.r.Ratio(prefix+"ratio.golang_jwt", prefix+"golang_jwt.ns", prefix+"rescind.ns")
		grid.Row(row.title(), prefix)
	}
	c.r.Grid(grid)
	return nil
}

// middlewareRow is one row of the table.
type middlewareRow struct {
	alg       string
	users     int
	cachesAll bool // The guard's cache has space for the tokens of all users.
}

// middlewareRows returns a row for each algorithm and number of users, and one with a cache for the most users.
func (c *comparison) middlewareRows() (rows []middlewareRow) {
	for _, alg := range []string{"HS256", "ES256"} {
		for _, users := range c.users {
			rows = append(rows, middlewareRow{alg: alg, users: users})
		}
	}
	return append(rows, middlewareRow{alg: "HS256", users: slices.Max(c.users), cachesAll: true})
}

// prefix returns how the names of the row's figures begin.
func (row middlewareRow) prefix() string {
	prefix := fmt.Sprintf("compare.middleware.%s.%d.", strings.ToLower(row.alg), row.users)
	if row.cachesAll {
		return prefix + "all_cached."
	}
	return prefix
}

func (row middlewareRow) title() string {
	if row.cachesAll {
		return fmt.Sprintf("%s, %d users, a cache for all", row.alg, row.users)
	}
	return fmt.Sprintf("%s, %d users at random", row.alg, row.users)
}

// environ returns the variables of the row's guard.
func (row middlewareRow) environ() []string {
	environ := []string{"RESCIND_CLUSTER_ALONE=true"}
	if row.cachesAll {
		return append(environ, fmt.Sprint("RESCIND_TOKENS_CACHE_SIZE=", row.users))
	}
	return environ
}

// timeApps records the figures of one row.
func (c *comparison) timeApps(ctx context.Context, f *fixture.Fixture, row middlewareRow) error {
	users, prefix := row.users, row.prefix()
	signer, err := fixture.NewSigner(row.alg)
	if err != nil {
		return err
	}
	ours, err := guardedApp(ctx, f, auto.Open, signer, row.environ())
	if err != nil {
		return err
	}
	tokens := make([]string, users+loggedOutUsers)
	err = measure.Parallel(ctx, runtime.GOMAXPROCS(0), len(tokens), func(i int) (err error) {
		tokens[i], err = logIn(signer, i)
		return err
	})
	if err != nil {
		return err
	}

	coldHeap := measure.LiveHeap()
	err = measure.Parallel(ctx, runtime.GOMAXPROCS(0), len(tokens), func(i int) error {
		handler := ours.hello
		if i >= users {
			handler = ours.logout
		}
		_, err := timeRequests(handler, tokens[i:i+1], 1)
		return err
	})
	if err != nil {
		return err
	}
	c.r.Set(prefix+"rescind.heap_mb", float64(measure.LiveHeap()-coldHeap)/1e6)

	lists, err := warmDenylists(ctx, f, users)
	if err != nil {
		return err
	}
	var steps report.Steps
	add := func(key string, a app) {
		steps.Add(prefix+key, func() error { return c.sampleApp(prefix+key+".ns", a, tokens[:users]) })
	}
	add("rescind", ours)
	for key, list := range lists {
		add(key, denylistApp(signer, list))
	}
	return c.r.Interleave(ctx, c.rounds, steps)
}

// warmDenylists returns the alternatives' lists by their keys in figures. The client-side cache has seen every user.
func warmDenylists(ctx context.Context, f *fixture.Fixture, users int) (map[string]denylist, error) {
	lists := map[string]denylist{"golang_jwt": noDenylist{}}
	server, err := newRedisWith(ctx, f, volatileRedisConfig)
	if _, missing := errors.AsType[*proc.Missing](err); missing {
		return lists, nil // startRedis reports that Redis is left out.
	} else if err != nil {
		return nil, err
	}
	cached, err := newCachedRedisKeys(f, server.Addr)
	if err != nil {
		return nil, err
	}
	lists["redis"], lists["redis_cached"] = redisKeys{newRedisClient(f, server.Addr)}, cached
	return lists, measure.Parallel(ctx, 64, users+loggedOutUsers, func(i int) error {
		if i >= users {
			return cached.revoke(ctx, sessionOf(i))
		}
		_, err := cached.revoked(ctx, sessionOf(i))
		return err
	})
}

// sampleApp records one round of the mean time of a request.
func (c *comparison) sampleApp(figure string, a app, tokens []string) error {
	const atOnce = 200
	runtime.GC() // Otherwise one application would pay for another's garbage.
	var total time.Duration
	requests := 0
	for ; total < c.slice; requests += atOnce {
		took, err := timeRequests(a.hello, tokens, atOnce)
		if err != nil {
			return err
		}
		total += took
	}
	c.r.Sample(figure, float64(total)/float64(requests))
	return nil
}

// timeRequests calls handler with n random tokens, each of which must get 200.
func timeRequests(handler http.HandlerFunc, tokens []string, n int) (time.Duration, error) {
	headers := make([]string, n)
	for i := range headers {
		headers[i] = "Bearer " + tokens[rand.IntN(len(tokens))] // #nosec G404 -- it only spreads the load
	}
	w, r := &statusWriter{status: http.StatusOK}, httptest.NewRequest(http.MethodPost, "/", nil)
	began := time.Now()
	for i := range headers {
		r.Header["Authorization"] = headers[i : i+1]
		if handler(w, r); w.status != http.StatusOK {
			return 0, fmt.Errorf("a valid token got the status %d", w.status)
		}
	}
	return time.Since(began), nil
}

// statusWriter discards the bodies of any number of responses, and keeps the latest status.
type statusWriter struct {
	httptest.ResponseRecorder
	status int
}

func (w *statusWriter) WriteHeader(status int) { w.status = status }
