package database

import (
	"context"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/base/retry"
)

// These limits are the documented ones. They are repeated here, so that a change in the store cannot relax them.
const (
	checkWait = 500 * time.Millisecond // A check waits this long for an overdue read.

	// Both waits are compared with Reply.Took, and include a margin for the work around the wait. The storage gets a
	// second beyond the logout's timeout.
	maxCheckWait  = checkWait + 250*time.Millisecond
	maxLogoutWait = 2*time.Second + time.Second + site.FreshFor + time.Second
)

// browsers is the number of goroutines that make requests in the background.
const browsers = 4

// users makes the users' requests to a fleet. Besides the judge's rules, no check or logout may exceed its wait.
type users struct {
	fleet    *fleet
	oldLogin *judge.Token // This good token is older than all replicas.

	underWay sync.RWMutex // Each request for a logout holds this lock for reading, until its result is noted.

	unavailable  atomic.Int64 // This counts the logouts that have failed.
	waitedInVain atomic.Int64 // This counts the checks that have no verdict.
}

func newUsers(f *fleet) *users { return &users{fleet: f, oldLogin: f.NewToken()} }

// browse logs users in and out until stop is called.
func (u *users) browse() (stop func()) {
	f := u.fleet
	ctx, cancel := context.WithCancel(f.T.Context())
	var running sync.WaitGroup
	for range browsers {
		running.Go(func() {
			for retry.Pause(ctx, rand.N(200*time.Millisecond)) {
				u.visit(ctx)
			}
		})
	}
	return func() {
		cancel()
		running.Wait()
		f.T.Logf("%d replicas, %d confirmed logouts in effect, %d failed, %d checks waited in vain; %+v",
			len(f.Nodes()), len(f.Ended()), u.unavailable.Load(), u.waitedInVain.Load(), f.Judge.Tally())
	}
}

// visit logs a new user out, and asks all replicas at once. Like a client, it repeats a logout that has failed, at any
// replica. It returns nil if ctx ends first.
func (u *users) visit(ctx context.Context) *judge.Token {
	token := u.fleet.NewToken()
	for !u.tryToLogOut(token) {
		if !retry.Pause(ctx, 100*time.Millisecond) {
			return nil
		}
	}

	ended := u.fleet.Ended()
	for _, n := range u.fleet.servingNow() {
		u.check(n, token)
		if len(ended) > 0 {
			u.check(n, ended[rand.N(len(ended))])
		}
	}
	return token
}

func (u *users) tryToLogOut(token *judge.Token) (isConfirmed bool) {
	serving := u.fleet.servingNow()
	if len(serving) == 0 {
		return false
	}
	n := serving[rand.N(len(serving))]
	u.check(n, u.oldLogin)
	if token.IsGood() {
		u.check(n, token)
	}
	return confirms(u.logOut(n, token))
}

// confirms reports whether a reply confirms a logout. A repeat of a confirmed logout gets 401.
func confirms(got site.Reply) bool {
	return got.Status == http.StatusOK || got.Status == http.StatusUnauthorized
}

func (u *users) logOut(n *site.Node, token *judge.Token) site.Reply {
	u.underWay.RLock()
	defer u.underWay.RUnlock()
	got := n.TryLogOut(token, "")
	if got.Took > maxLogoutWait {
		u.fleet.Judge.Violate("a logout at %v took %v", n, got.Took)
	}

	isCutShort := got.Status == 0 && n.Process().IsEnding()
	switch {
	case confirms(got):
		token.Confirm()
	case got.Status == http.StatusServiceUnavailable, isCutShort:
		u.unavailable.Add(1)
	default:
		u.fleet.Judge.Violate("a logout at %v got %d %s", n, got.Status, got.Body)
	}
	return got
}

// check returns the zero Reply if the check has no verdict.
func (u *users) check(n *site.Node, token *judge.Token) site.Reply {
	answer, got := n.Ask(token, token.Raw)
	if got.Took > maxCheckWait {
		u.fleet.Judge.Violate("a check at %v took %v", n, got.Took)
	}

	// On a busy machine, a healthy database can miss the wait. Such a check has no verdict, unless it is a refusal.
	hasWaited := answer.Answered.Sub(answer.Asked) >= checkWait
	isUndecided := got.Status == http.StatusOK || got.Status == http.StatusServiceUnavailable
	if n.IsOnDemand() && hasWaited && isUndecided {
		u.waitedInVain.Add(1)
		return site.Reply{}
	}
	u.fleet.Judge.Hear(answer)
	return got
}

func (u *users) isRefused(n *site.Node, token *judge.Token) bool {
	return u.check(n, token).Status == http.StatusUnauthorized
}

// latest returns the last tokens whose logouts are confirmed, at most count.
func (u *users) latest(count int) []*judge.Token {
	ended := u.fleet.Ended()
	slices.SortFunc(ended, func(a, b *judge.Token) int { return a.ConfirmedAt().Compare(b.ConfirmedAt()) })
	return ended[max(0, len(ended)-count):]
}

// awaitLogouts returns the ended tokens, once the requests for logouts that are under way have ended.
func (u *users) awaitLogouts() []*judge.Token {
	u.underWay.Lock()
	defer u.underWay.Unlock()
	return u.fleet.Ended()
}

// giveUpSince allows any answer to the tokens whose logouts were confirmed after the given time.
func (u *users) giveUpSince(t time.Time) {
	for _, token := range u.awaitLogouts() {
		if token.ConfirmedAt().After(t) {
			token.Release()
		}
	}
}
