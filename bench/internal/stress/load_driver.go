package stress

import (
	"cmp"
	"context"
	"errors"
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
	tokens *tokenPool

	tally measure.Tally
	lag   measure.Peak[time.Duration] // how long after its logout a token was still accepted
	stale measure.Peak[time.Duration] // the largest staleness that a node reported
	idle  atomic.Int64                // operations that found nobody to act for

	mu     sync.Mutex                   // guards the fields below
	times  map[string]measure.Latencies // by operation, or path of a check, from when it was due
	failed map[string]int
	first  error // the first failure other than errUnavailable
}

func newDriver(s *loadSite, window time.Duration, mix map[string]float64, users int) *driver {
	d := &driver{
		site: s, window: window, mix: mix, clock: measure.NewClock(), tokens: newTokenPool(),
		times: map[string]measure.Latencies{}, failed: map[string]int{},
	}
	prefix := "user-"
	if s.api != nil { // An API has users of its own, and perhaps another run's.
		prefix = fmt.Sprintf("load-%08x-", rand.Uint32())
	}
	for i := range users {
		d.users = append(d.users, &user{name: fmt.Sprint(prefix, i), everywhere: new(measure.Logout)})
	}
	return d
}

// maxDevices is the most sessions that one user has.
const maxDevices = 3

// logInAll gives every user a session, before the load begins.
func (d *driver) logInAll(ctx context.Context) error {
	return measure.Parallel(ctx, 16, len(d.users), func(i int) error {
		err := d.logIn(ctx, d.users[i], i%len(d.site.remotes))
		if errors.Is(err, errUnavailable) {
			return nil // The user logs in later, as part of the mix.
		}
		return err
	})
}

// run sends n requests at the given rate in an open loop.
func (d *driver) run(ctx context.Context, rate, n int) (took time.Duration, err error) {
	defer measure.Every(20*time.Millisecond, func() {
		for _, node := range d.site.nodes {
			if s := node.Staleness(); s.Known {
				d.stale.Observe(s.Bound)
			}
		}
	})()
	began := time.Now()
	_, err = measure.OpenLoop(ctx, rate, n, func(_ int, due time.Time) { d.one(ctx, due) })
	return time.Since(began), err
}

// sweep waits until the window has passed, and then checks every token on every node, each time by a random path.
func (d *driver) sweep(ctx context.Context) error {
	measure.Sleep(ctx, d.window+50*time.Millisecond)
	tokens := d.tokens.all()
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

// one performs one operation of the mix, which was due at the given time.
func (d *driver) one(ctx context.Context, due time.Time) {
	op, node := d.pickOp(), rand.N(len(d.site.remotes))
	if op == opCheck {
		t := d.tokens.pick()
		if t == nil {
			d.idle.Add(1)
			return
		}
		path := d.site.paths[rand.N(len(d.site.paths))]
		d.took(path, due, d.check(ctx, node, path, t))
		return
	}
	u := d.lockUser(op)
	if u == nil {
		d.idle.Add(1)
		return
	}
	defer u.mu.Unlock()
	var err error
	var ended []*accessToken
	switch op {
	case opLogin:
		node = d.prepareLogin(u, node)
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

// prepareLogin prepares the locked user u for a login, and returns the node to log in at. After a logout everywhere,
// that is the node that handled the logout, because its issuer dates the login after the logout. The local issuer of a
// remote cluster does not know of the logout and its clock may be behind, so there the user gets a new name. An
// application's API must accept the user's next login at any replica, once it has acknowledged the logout.
func (d *driver) prepareLogin(u *user, node int) int {
	if !u.everywhere.Called() {
		return node
	}
	keepsName := d.site.nodes != nil || d.site.api != nil && u.everywhere.Acked()
	if !keepsName {
		u.name += "+"
	}
	u.everywhere = new(measure.Logout)
	return u.home
}

// lockUser returns a locked user to which op applies, or nil if a few random tries find none.
func (d *driver) lockUser(op string) *user {
	for range 20 {
		u := d.users[rand.N(len(d.users))]
		if !u.mu.TryLock() {
			continue
		}
		applies := len(u.sessions) > 0
		if op == opLogin {
			applies = len(u.sessions) < maxDevices
		}
		if applies {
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
		took = measure.MaxLatency // a failed request counts as the maximum
		d.failed[what]++
		if !errors.Is(err, errUnavailable) {
			d.first = cmp.Or(d.first, fmt.Errorf("%s: %w", what, err))
		}
	}
	d.times[what].Add(took)
}
