package outages

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/site"
)

// At each node, users send a good token and an ended one, and log out. These are their pauses in a fleet of up to three
// nodes. In a larger fleet the pauses grow, so that the load on the machine stays the same.
const (
	betweenChecks  = 50 * time.Millisecond
	betweenLogouts = time.Second
)

// rush divides the pauses in a busy fleet.
const rush = 4

// tally is what the users have seen.
type tally struct {
	checks, refused int       // These count the requests with a good token, and those that did not get 200.
	firstRefusal    string    // This describes the first of the refused requests.
	lastRefusal     time.Time // The last of the refused requests was sent at this time.

	logouts, failedLogouts int           // These count the logouts that got 200, and the others.
	firstFailure           string        // This describes the first of the failed logouts.
	longestPass            time.Duration // A request with an ended token passed this long after the logout's 200.

	// These fields describe the failures that the scenario allows. No field above includes them.
	excused        int       // This counts the good requests that got 503.
	firstExcused   time.Time // The first of them was sent at this time.
	excusedLogouts int       // This counts the logouts that did not get 200.
}

func (t tally) String() string {
	text := fmt.Sprintf("an ended token passed for %.2f s; %d of %d good requests were refused; %d of %d logouts got 200",
		t.longestPass.Seconds(), t.refused, t.checks, t.logouts, t.logouts+t.failedLogouts)
	if t.excused+t.excusedLogouts > 0 {
		text += fmt.Sprintf("; as the fault allows, %d more requests got 503, and %d more logouts did not get 200",
			t.excused, t.excusedLogouts)
	}
	return text
}

// logout is a logout that got 200.
type logout struct {
	token *judge.Token
	at    time.Time
}

// users keep nodes busy, and measure their answers. The site's judge does not hear those answers.
type users struct {
	*site.Site
	good   *judge.Token
	visits map[*site.Node]func()

	checkPause, logoutPause time.Duration

	mu       sync.Mutex // mu guards the fields below.
	seen     tally
	ended    []logout
	progress map[*site.Node]*progress
	excuses  map[*site.Node]time.Time // A node may be out of touch until this time.

	mayGet202Until time.Time // A logout that was sent before this time may remain unconfirmed, at any node.
}

// progress is how far one node has come. The node has refused the tokens of users.ended[earlier:next].
type progress struct {
	earlier, next int
	acceptedAt    time.Time // The latest good request that passed was sent at this time.
}

func (f *fleet) newUsers(nodes ...*site.Node) *users {
	slowdown := time.Duration(max(1, len(nodes)/3))
	u := &users{
		Site:        f.Site,
		good:        f.NewToken(),
		checkPause:  slowdown * betweenChecks,
		logoutPause: slowdown * betweenLogouts,
		visits:      map[*site.Node]func(){},
		progress:    map[*site.Node]*progress{},
		excuses:     map[*site.Node]time.Time{},
	}
	if f.isBusy {
		u.checkPause /= rush
		u.logoutPause /= rush
	}

	f.T.Cleanup(func() {
		u.leave(f.Nodes()...)
		if f.T.Failed() {
			f.T.Logf("measured: %s, until it failed: %v", f.T.Name(), u.soFar())
		}
	})
	for _, n := range nodes {
		u.visit(n)
	}
	return u
}

// visit sends requests to a node until leave.
func (u *users) visit(n *site.Node) {
	u.mu.Lock()
	u.progress[n] = &progress{earlier: len(u.ended), next: len(u.ended)}
	u.mu.Unlock()

	ctx, cancel := context.WithCancel(u.T.Context())
	var running sync.WaitGroup
	every := func(pause time.Duration, send func(*site.Node)) {
		running.Go(func() { repeat(ctx, pause, func() { send(n) }) })
	}
	every(u.checkPause, u.checkGood)
	every(u.checkPause, u.checkEnded)
	every(u.logoutPause, u.logOut)
	every(u.logoutPause, u.checkEarlier)
	every(u.logoutPause, u.checkEnforced)
	u.visits[n] = func() {
		cancel()
		n.Thaw() // After a failure, a request may be waiting for a frozen node.
		running.Wait()
	}
}

// visitServing visits each node as soon as it serves, as a load balancer does. Pass it to Observe.
func (u *users) visitServing() {
	for _, n := range u.Running() {
		if _, isVisited := u.visits[n]; !isVisited && n.IsServing() {
			u.visit(n)
		}
	}
}

// excuse lets the nodes answer 503, and leave logouts unconfirmed, for the duration d from now. It replaces their
// earlier excuses. Ended tokens are judged as before.
func (u *users) excuse(d time.Duration, nodes ...*site.Node) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, n := range nodes {
		u.excuses[n] = time.Now().Add(d)
	}
}

// allow202 lets the logouts that are under way, or are sent within the duration d, remain unconfirmed.
func (u *users) allow202(d time.Duration) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.mayGet202Until = time.Now().Add(d)
}

// isLostToStop reports whether a request has failed because the test is ending the node's process.
func isLostToStop(n *site.Node, status int) bool { return status == 0 && n.Process().IsEnding() }

func repeat(ctx context.Context, pause time.Duration, do func()) {
	ticker := time.NewTicker(pause)
	defer ticker.Stop()
	for {
		do()
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// leave sends the nodes no more requests, and waits for those that are under way.
func (u *users) leave(nodes ...*site.Node) {
	for _, n := range nodes {
		if end, isVisited := u.visits[n]; isVisited {
			end()
			delete(u.visits, n)
		}
	}
}

func (u *users) checkGood(n *site.Node) {
	answer, _ := n.Ask(u.good, u.good.Raw)
	if isLostToStop(n, answer.Status) {
		return
	}

	u.mu.Lock()
	defer u.mu.Unlock()
	if answer.Status == http.StatusServiceUnavailable && answer.Asked.Before(u.excuses[n]) {
		if u.seen.excused == 0 {
			u.seen.firstExcused = answer.Asked
		}
		u.seen.excused++
		return
	}

	u.seen.checks++
	if answer.Status == http.StatusOK {
		u.progress[n].acceptedAt = answer.Asked
		return
	}
	if u.seen.refused == 0 {
		u.seen.firstRefusal = describe(answer.Asked, n, answer.Status, answer.Body)
	}
	u.seen.refused++
	if answer.Asked.After(u.seen.lastRefusal) {
		u.seen.lastRefusal = answer.Asked
	}
}

func describe(sent time.Time, n *site.Node, status int, body string) string {
	return fmt.Sprintf("%s at %v: %d %s", sent.Format("15:04:05.000"), n, status, body)
}

// checkEnded sends the tokens that have ended during the visit and that the node has not refused yet, until one does
// not get 401. That one is the oldest that the node may lack, so it shows the node's lag.
func (u *users) checkEnded(n *site.Node) {
	for {
		p, ended := u.progressOf(n)
		if p.next == len(ended) || !u.isRefused(n, ended[p.next]) {
			return
		}
		u.advance(n, func(p *progress) { p.next++ })
	}
}

// checkEarlier is like checkEnded for the tokens that had ended before the visit, newest first. They can be thousands,
// so in the same loop they would hide the node's lag.
func (u *users) checkEarlier(n *site.Node) {
	for {
		p, ended := u.progressOf(n)
		if p.earlier == 0 || !u.isRefused(n, ended[p.earlier-1]) {
			return
		}
		u.advance(n, func(p *progress) { p.earlier-- })
	}
}

// checkEnforced sends a random token that the node has refused before, and must never accept again.
func (u *users) checkEnforced(n *site.Node) {
	p, ended := u.progressOf(n)
	enforced := ended[p.earlier:p.next]
	if len(enforced) == 0 {
		return
	}

	token := enforced[rand.IntN(len(enforced))].token
	if answer, _ := n.Ask(token, token.Raw); answer.Status == http.StatusOK {
		u.Judge.Violate("%v accepts %v, which it has refused before", n, token)
	}
}

// isRefused sends an ended token, and reports whether it gets 401. If it passes, the tally notes how late.
func (u *users) isRefused(n *site.Node, ended logout) bool {
	answer, _ := n.Ask(ended.token, ended.token.Raw)
	if answer.Status == http.StatusOK {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.seen.longestPass = max(u.seen.longestPass, answer.Asked.Sub(ended.at))
	}
	return answer.Status == http.StatusUnauthorized
}

// progressOf returns a node's progress, and the logouts to which it refers.
func (u *users) progressOf(n *site.Node) (progress, []logout) {
	u.mu.Lock()
	defer u.mu.Unlock()
	return *u.progress[n], u.ended
}

func (u *users) advance(n *site.Node, step func(*progress)) {
	u.mu.Lock()
	defer u.mu.Unlock()
	step(u.progress[n])
}

// logOut logs a new user out at a node. Any goroutine may call it.
func (u *users) logOut(n *site.Node) {
	token := u.NewToken()
	token.Release()
	sent := time.Now()
	reply := n.TryLogOut(token, "")

	u.mu.Lock()
	defer u.mu.Unlock()
	switch {
	case reply.Status == http.StatusOK:
		u.seen.logouts++
		u.ended = append(u.ended, logout{token: token, at: time.Now()})
	case isLostToStop(n, reply.Status):
	case sent.Before(u.excuses[n]), reply.Status == http.StatusAccepted && sent.Before(u.mayGet202Until):
		u.seen.excusedLogouts++
	default:
		if u.seen.failedLogouts == 0 {
			u.seen.firstFailure = describe(sent, n, reply.Status, reply.Body)
		}
		u.seen.failedLogouts++
	}
}

// soFar returns the present tally.
func (u *users) soFar() tally {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.seen
}

// finish waits until every visited node has accepted another good request, and has refused all tokens that have ended
// so far. It then ends the visits, and returns the tally.
func (u *users) finish() tally {
	u.T.Helper()
	began := time.Now()
	logouts := u.soFar().logouts

	u.Await("all nodes serve, and enforce every logout", func() bool {
		u.mu.Lock()
		defer u.mu.Unlock()
		for n := range u.visits {
			if p := u.progress[n]; p.acceptedAt.Before(began) || p.earlier > 0 || p.next < logouts {
				return false
			}
		}
		return true
	})
	u.leave(u.Nodes()...)
	return u.soFar()
}
