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

	maxDevices int // the most sessions that one user has

	tally measure.Tally
	lag   measure.Peak[time.Duration] // how long after its logout a token was still accepted
	stale measure.Peak[time.Duration] // the largest staleness that a node reported
	idle  atomic.Int64                // operations that found nobody to act for

	logouts atomic.Int64 // logouts that were confirmed
	expired atomic.Int64 // refusals that were right only because the token had expired

	isSweepUnanswered bool // The sweep has checked tokens, and no check has got a verdict.
	isInterrupted     bool // A signal has ended the run before the end of the sweep.

	mu     sync.Mutex                   // guards the fields below
	times  map[string]measure.Latencies // by operation, or path of a check, from when it was due
	failed map[string]int
	first  error // the first failure other than errUnavailable or a rate limit
}

func newDriver(s *loadSite, window time.Duration, mix map[string]float64, users int) *driver {
	d := &driver{
		site: s, window: window, mix: mix, clock: measure.NewClock(), tokens: newTokenPool(),
		times: map[string]measure.Latencies{}, failed: map[string]int{},
	}
	d.maxDevices = 3
	if s.api != nil && s.api.hasFewAccounts() {
		d.maxDevices = 1
		users = min(users, max(1, s.api.FileTokens()))
	}
	for i := range users {
		d.users = append(d.users, &user{name: fmt.Sprint("user-", i), number: i + 1, everywhere: new(measure.Logout)})
	}
	return d
}

// logInAll gives every user a session, before the load begins.
func (d *driver) logInAll(ctx context.Context) error {
	return measure.Parallel(ctx, 16, len(d.users), func(i int) error {
		err := d.logIn(ctx, d.users[i], i%d.site.size())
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
	err = measure.OpenLoop(ctx, rate, n, func(_ int, due time.Time) { d.one(ctx, due) })
	return time.Since(began), err
}

// sweep waits until the window has passed, and then checks every token on every node, each time by a random path.
func (d *driver) sweep(ctx context.Context) error {
	measure.Sleep(ctx, d.window+50*time.Millisecond)
	tokens := d.tokens.all()
	judgedBefore := d.tally.Total()
	err := measure.Parallel(ctx, 16, len(tokens), func(i int) error {
		for node := range d.site.size() {
			d.check(ctx, node, d.site.paths[rand.N(len(d.site.paths))], tokens[i])
		}
		return nil
	})
	d.isSweepUnanswered = len(tokens) > 0 && d.tally.Total() == judgedBefore
	return err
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
	op, node := d.pickOp(), rand.N(d.site.size())
	if op == opCheck {
		d.checkAny(ctx, node, due)
		return
	}
	u := d.lockUser(op)
	if u == nil && d.site.api != nil && d.site.api.hasFewAccounts() {
		d.checkAny(ctx, node, due) // Few accounts cannot make all logins and logouts of the mix, but the rate holds.
		return
	}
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
	u.lastActive = time.Now()
	d.took(ctx, op, due, err)
	for i := range d.site.size() { // Check every node at once, because a late node shows right after the logout.
		if len(ended) > 0 {
			d.check(ctx, i, d.site.paths[rand.N(len(d.site.paths))], ended[rand.N(len(ended))])
		}
	}
}

// checkAny checks one of the tokens at a node.
func (d *driver) checkAny(ctx context.Context, node int, due time.Time) {
	t := d.tokens.pick()
	if t == nil {
		d.idle.Add(1)
		return
	}
	path := d.site.paths[rand.N(len(d.site.paths))]
	d.took(ctx, path, due, d.check(ctx, node, path, t))
}

// prepareLogin prepares the locked user u for a login, and returns the node to log in at. After a logout everywhere,
// that is the node that handled the logout, because its issuer dates the login after the logout. The local issuer of a
// remote cluster does not know of the logout and its clock may be behind, so there the user gets a new name.
//
// An application's API must accept the user's next login at any replica, once it has confirmed the logout. A logout
// that it has not confirmed may still take effect, so the user's new tokens remain subject to it.
func (d *driver) prepareLogin(u *user, node int) int {
	if !u.everywhere.Called() {
		return node
	}
	if d.site.api != nil {
		if u.everywhere.Acked() {
			u.everywhere = new(measure.Logout)
		}
		return node
	}

	if d.site.nodes == nil {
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
		if d.applies(op, u) {
			return u
		}
		u.mu.Unlock()
	}
	return nil
}

// applies reports whether the locked user u can make the operation now.
func (d *driver) applies(op string, u *user) bool {
	api := d.site.api
	switch {
	case api != nil && api.HasOneAccount() && time.Since(u.lastActive) < restTime:
		return false
	case op != opLogin:
		return len(u.sessions) > 0
	case api != nil && !api.hasTokensLeft():
		return false
	}
	return len(u.sessions) < d.maxDevices
}

// took records how long an operation took since it was due.
func (d *driver) took(ctx context.Context, what string, due time.Time, err error) {
	if ctx.Err() != nil {
		return // The bench itself may have cancelled the request.
	}
	took := time.Since(due)
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, there := d.times[what]; !there {
		d.times[what] = measure.NewLatencies()
	}
	if err != nil {
		took = measure.MaxLatency // a failed request counts as the maximum
		d.failed[what]++
		_, isRateLimit := errors.AsType[*rateLimitError](err)
		if !errors.Is(err, errUnavailable) && !isRateLimit {
			d.first = cmp.Or(d.first, fmt.Errorf("%s: %w", what, err))
		}
	}
	d.times[what].Add(took)
}
