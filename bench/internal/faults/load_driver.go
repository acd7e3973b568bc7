package faults

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"rescind/bench/internal/measure"
)

// The operations of the mix.
const (
	opCheck      = "check"
	opLogin      = "login"
	opRefresh    = "refresh"
	opLogout     = "logout"
	opEverywhere = "everywhere" // log out everywhere
)

var ops = []string{opCheck, opLogin, opRefresh, opLogout, opEverywhere}

// driver puts load on a site and judges every answer.
type driver struct {
	site   *loadSite
	window time.Duration
	mix    map[string]float64 // shares
	users  []*user
	clock  measure.Clock
	book   *tokenPool

	tally measure.Tally
	lag   measure.Peak[time.Duration] // how long after its logout a token was still accepted
	stale measure.Peak[time.Duration] // what the nodes stated at most
	idle  atomic.Int64                // operations that found nobody to act for

	mu     sync.Mutex                   // guards the fields below
	times  map[string]measure.Latencies // by operation, or path of a check, from when it was due
	failed map[string]int
	first  error // of the failures
}

func newDriver(s *loadSite, window time.Duration, mix map[string]float64, users int) *driver {
	d := &driver{
		site: s, window: window, mix: mix, clock: measure.NewClock(), book: newTokenPool(),
		times: map[string]measure.Latencies{}, failed: map[string]int{},
	}
	for i := range users {
		d.users = append(d.users, &user{name: fmt.Sprint("user-", i), everywhere: new(measure.Logout)})
	}
	return d
}

// maxDevices is how many devices a user is logged in on at the most.
const maxDevices = 3

// logInAll gives every user a session, before the load begins.
func (d *driver) logInAll(ctx context.Context) error {
	return measure.Parallel(ctx, 16, len(d.users), func(i int) error {
		return d.logIn(ctx, d.users[i], i%len(d.site.remotes))
	})
}

// run sends n requests at a rate, each when it is due, whatever the answers take.
func (d *driver) run(ctx context.Context, rate, n int) (took time.Duration, err error) {
	defer measure.Every(20*time.Millisecond, func() {
		for _, node := range d.site.nodes {
			if s := node.Staleness(); s.Known {
				d.stale.See(s.Bound)
			}
		}
	})()
	began := time.Now()
	_, err = measure.OpenLoop(ctx, rate, n, func(_ int, due time.Time) { d.one(ctx, due) })
	return time.Since(began), err
}

// sweep asks every node, by every path, about every token, once all of it is older
// than the window.
func (d *driver) sweep(ctx context.Context) error {
	measure.Sleep(ctx, d.window+50*time.Millisecond)
	tokens := d.book.all()
	return measure.Parallel(ctx, 16, len(tokens), func(i int) error {
		for node := range d.site.remotes {
			d.check(ctx, node, d.site.paths[rand.N(len(d.site.paths))], tokens[i])
		}
		return nil
	})
}

func (d *driver) pickOp() string {
	x := rand.Float64()
	for _, op := range ops {
		if x -= d.mix[op]; x < 0 {
			return op
		}
	}
	return opCheck
}

// one does one operation that was due then.
func (d *driver) one(ctx context.Context, due time.Time) {
	op, node := d.pickOp(), rand.N(len(d.site.remotes))
	if op == opCheck {
		t := d.book.pick()
		if t == nil {
			d.idle.Add(1)
			return
		}
		path := d.site.paths[rand.N(len(d.site.paths))]
		d.took(path, due, d.check(ctx, node, path, t))
		return
	}
	u := d.free(op)
	if u == nil {
		d.idle.Add(1)
		return
	}
	defer u.mu.Unlock()
	var err error
	var ended []*accessToken
	switch op {
	case opLogin:
		node = d.afresh(u, node)
		err = d.logIn(ctx, u, node)
	case opRefresh:
		err = d.refresh(ctx, u.sessions[rand.N(len(u.sessions))], node)
	case opLogout:
		ended, err = d.logOut(ctx, u, node)
	case opEverywhere:
		ended, err = d.logOutEverywhere(ctx, u, node)
	}
	d.took(op, due, err)
	for i := range d.site.remotes { // at once, which is when a node may be late
		if len(ended) > 0 {
			d.check(ctx, i, d.site.paths[rand.N(len(d.site.paths))], ended[rand.N(len(ended))])
		}
	}
}

// afresh prepares u, which is locked, for a login, and returns the node for it.
// After a logout everywhere that is the one that logged out, whose issuer dates
// the login later than that. An issuer here knows nothing of it, and its clock may
// be behind: there it is somebody else who logs in.
func (d *driver) afresh(u *user, node int) int {
	if !u.everywhere.Called() {
		return node
	}
	u.everywhere = new(measure.Logout)
	if d.site.nodes == nil {
		u.name += "+"
	}
	return u.home
}

// free returns a user that op makes sense for, locked; nil if none is found soon.
func (d *driver) free(op string) *user {
	for range 20 {
		u := d.users[rand.N(len(d.users))]
		if !u.mu.TryLock() {
			continue
		}
		if n := len(u.sessions); op == opLogin && n < maxDevices || op != opLogin && n > 0 {
			return u
		}
		u.mu.Unlock()
	}
	return nil
}

// took records how long an operation took since it was due.
func (d *driver) took(what string, due time.Time, err error) {
	took := time.Since(due)
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, there := d.times[what]; !there {
		d.times[what] = measure.NewLatencies()
	}
	if err != nil {
		took = measure.MaxLatency // it never came: drawn as such, and not left out
		d.failed[what]++
		d.first = cmp.Or(d.first, fmt.Errorf("%s: %w", what, err))
	}
	d.times[what].Add(took)
}
