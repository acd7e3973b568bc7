//go:build unix

package database

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"rescind/internal/retry"
)

// These limits are the documented ones. They are repeated here, so that a change in the store cannot relax them.
const (
	freshFor  = 400 * time.Millisecond
	checkWait = 500 * time.Millisecond // A check waits this long for an overdue read.

	// Both waits are compared with answer.Took, and include a margin for the work around the wait.
	maxCheckWait  = checkWait + 250*time.Millisecond
	maxLogoutWait = 2*time.Second + time.Second + freshFor + time.Second // The storage gets a second beyond the timeout.
)

// browsers is the number of goroutines that make requests in the background.
const browsers = 4

// logout is a confirmed logout.
type logout struct {
	login
	confirmed time.Time

	// oracle.mu guards these fields.
	refusedBy map[*replica]bool
	isGivenUp bool
}

// oracle makes the users' requests to a site, and judges each answer by these rules:
//
//   - A good token gets 200, also one that is older than all replicas.
//   - No check or logout takes longer than its limit.
//   - A replica that has refused a token never accepts it again.
//   - A token gets 401 from the moment that its logout is confirmed. The method excuses has the two exceptions.
//   - A replica that is frozen between its requests has no excuse, unless that very check has waited in vain.
type oracle struct {
	site     *site
	oldLogin login

	underWay sync.RWMutex // Each request for a logout holds this lock for reading, until its result is noted.

	mu         sync.Mutex // mu guards the fields below.
	logouts    []*logout  // The logouts are in the order of their confirmation.
	isRestored bool       // The database may lack confirmed logouts, which the replicas have yet to write back.
	repairedAt time.Time
	violations []string
	tally      struct {
		users, checks, late, waitedInVain, duringRestore, unavailable, givenUp int
		longestCheck                                                           time.Duration
	}
}

func newOracle(s *site) *oracle { return &oracle{site: s, oldLogin: logIn("first", faultsRelease)} }

func (o *oracle) locked(do func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	do()
}

func (o *oracle) violate(format string, args ...any) {
	text := time.Now().Format("15:04:05.000 ") + fmt.Sprintf(format, args...)
	o.locked(func() { o.violations = append(o.violations, text) })
}

func (o *oracle) found() (violations []string) {
	o.locked(func() { violations = slices.Clone(o.violations) })
	return violations
}

// takeFound returns the violations that it has not returned before.
func (o *oracle) takeFound() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	violations := o.violations
	o.violations = nil
	return violations
}

func (o *oracle) confirmed() (logouts []*logout) {
	o.locked(func() { logouts = slices.Clone(o.logouts) })
	return logouts
}

func (o *oracle) newLogin() login {
	var n int
	o.locked(func() { o.tally.users++; n = o.tally.users })
	return logIn(fmt.Sprint("user-", n), faultsRelease)
}

// browse logs users in and out until stop is called.
func (o *oracle) browse() (stop func()) {
	ctx, cancel := context.WithCancel(o.site.t.Context())
	var running sync.WaitGroup
	for range browsers {
		running.Go(func() {
			for retry.Pause(ctx, rand.N(200*time.Millisecond)) {
				o.visit(ctx)
			}
		})
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// visit logs a new user out, and asks all replicas at once. Like a client, it repeats a logout that has failed, at any
// replica. It returns nil if ctx ends first.
func (o *oracle) visit(ctx context.Context) (confirmed *logout) {
	l := o.newLogin()
	for isRepeat := false; confirmed == nil; {
		if isRepeat && !retry.Pause(ctx, 100*time.Millisecond) {
			return nil
		}
		if serving := o.site.servingNow(); len(serving) > 0 {
			r := serving[rand.N(len(serving))]
			o.checkGood(r, o.oldLogin)
			if !isRepeat {
				o.checkGood(r, l)
			}
			confirmed, _ = o.logOut(r, l)
		}
		isRepeat = true
	}
	for _, r := range o.site.servingNow() {
		o.checkEnded(r, confirmed)
		var earlier *logout
		o.locked(func() {
			if len(o.logouts) > 0 {
				earlier = o.logouts[rand.N(len(o.logouts))]
			}
		})
		if earlier != nil {
			o.checkEnded(r, earlier)
		}
	}
	return confirmed
}

// logOut returns nil unless the replica confirms the logout. It does so with 200, or with 401 for a repeat.
func (o *oracle) logOut(r *replica, l login) (confirmed *logout, got answer) {
	o.underWay.RLock()
	defer o.underWay.RUnlock()
	if got = r.send("/logout", l.token); got.Took > maxLogoutWait {
		o.violate("a logout at %v took %v", r, got.Took)
	}
	switch got.Status {
	case http.StatusOK, http.StatusUnauthorized:
		confirmed = &logout{login: l, confirmed: time.Now(), refusedBy: map[*replica]bool{}}
		o.locked(func() { o.logouts = append(o.logouts, confirmed) })
	case 0, http.StatusServiceUnavailable:
		o.locked(func() { o.tally.unavailable++ })
	default:
		o.violate("a logout at %v got %d %s", r, got.Status, got.Body)
	}
	return confirmed, got
}

func (o *oracle) check(r *replica, l login) answer {
	sent := time.Now()
	got := r.send("/hello", l.token)
	if got.Took > maxCheckWait {
		o.violate("a check at %v took %v", r, got.Took)
	}
	o.locked(func() { o.tally.checks, o.tally.longestCheck = o.tally.checks+1, max(o.tally.longestCheck, got.Took) })

	// On a busy machine, a healthy database can miss the wait. Such a check has no verdict, unless it is a refusal.
	hasWaitedInVain := time.Since(sent) >= checkWait && got.Status != http.StatusUnauthorized
	if r.isOnDemand && hasWaitedInVain {
		o.locked(func() { o.tally.waitedInVain++ })
		return answer{}
	}
	return got
}

func (o *oracle) checkGood(r *replica, l login) answer {
	got := o.check(r, l)
	if got.Status != 0 && got.Status != http.StatusOK {
		o.violate("%v answers a good token with %d %s", r, got.Status, got.Body)
	}
	return got
}

const passesAfterLogout = "a logged-out token passes"

// checkEnded reports whether the replica refuses the token.
func (o *oracle) checkEnded(r *replica, l *logout) bool {
	var hasRefused bool
	o.locked(func() { hasRefused = l.refusedBy[r] })
	sent := time.Now()
	switch got := o.check(r, l.login); {
	case got.Status == http.StatusUnauthorized:
		o.locked(func() { l.refusedBy[r] = true })
		return true
	case got.Status == 0:
	case got.Status != http.StatusOK:
		o.violate("%v answers a logged-out token with %d %s", r, got.Status, got.Body)
	case hasRefused:
		o.violate("%v accepts the token of %s, which it has refused before", r, l.user)
	case r.isOnDemand || !o.excuses(l, sent, got):
		o.violate("%s at %v, %v after the logout of %s: %+v", passesAfterLogout, r, sent.Sub(l.confirmed), l.user, got)
	}
	return false
}

// excuses reports whether a token may pass after its logout. That is so after a restore, until the replicas have
// written the logout back. It is also so at a replica that has stopped waiting for a slow database, if the staleness
// that the replica states admits the gap.
func (o *oracle) excuses(l *logout, sent time.Time, got answer) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch admitsGap := !got.Staleness.Known || got.Staleness.Bound > max(freshFor, sent.Sub(l.confirmed)); {
	case l.isGivenUp || o.isRestored || sent.Before(o.repairedAt):
		o.tally.duringRestore++
	case got.HasStoppedWaiting && admitsGap:
		o.tally.late++
	default:
		return false
	}
	return true
}

// awaitLogouts returns when the requests for logouts that are under way have ended.
func (o *oracle) awaitLogouts() []*logout {
	o.underWay.Lock()
	defer o.underWay.Unlock()
	return o.confirmed()
}

// giveUpSince forgets the logouts that were confirmed after the given time. Their tokens may get any answer.
func (o *oracle) giveUpSince(t time.Time) {
	o.awaitLogouts()
	o.locked(func() {
		before := len(o.logouts)
		o.logouts = slices.DeleteFunc(o.logouts, func(l *logout) bool {
			l.isGivenUp = l.confirmed.After(t) // A browser may be about to check the token.
			return l.isGivenUp
		})
		o.tally.givenUp += before - len(o.logouts)
	})
}

func (o *oracle) noteRestore() { o.locked(func() { o.isRestored = true }) }
func (o *oracle) noteRepair()  { o.locked(func() { o.isRestored, o.repairedAt = false, time.Now() }) }
