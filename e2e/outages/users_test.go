package outages

import (
	"context"
	"fmt"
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

// tally is what the users have seen.
type tally struct {
	checks, refused int       // These count the requests with a good token, and those that did not get 200.
	firstRefusal    string    // This describes the first of the refused requests.
	lastRefusal     time.Time // The last of the refused requests was sent at this time.

	logouts, failedLogouts int           // These count the logouts that got 200, and the others.
	longestPass            time.Duration // A request with an ended token passed this long after the logout's 200.
}

func (t tally) String() string {
	return fmt.Sprintf("an ended token passed for %.2f s; %d of %d good requests were refused; %d of %d logouts got 200",
		t.longestPass.Seconds(), t.refused, t.checks, t.logouts, t.logouts+t.failedLogouts)
}

// logout is a logout that got 200.
type logout struct {
	token *judge.Token
	at    time.Time
}

// users keep nodes busy, and measure their answers. The site's judge does not hear those answers.
type users struct {
	*site.Site
	good     *judge.Token
	slowdown time.Duration // The pauses are multiplied by this factor.
	visits   map[*site.Node]func()

	mu       sync.Mutex // mu guards the fields below.
	seen     tally
	ended    []logout
	progress map[*site.Node]progress
}

// progress is how far one node has come.
type progress struct {
	enforced   int       // The node has refused this many of users.ended, which it is asked about in their order.
	acceptedAt time.Time // The latest good request that passed was sent at this time.
}

func (f *fleet) newUsers(nodes ...*site.Node) *users {
	u := &users{
		Site:     f.Site,
		good:     f.NewToken(),
		slowdown: time.Duration(max(1, len(nodes)/3)),
		visits:   map[*site.Node]func(){},
		progress: map[*site.Node]progress{},
	}
	f.T.Cleanup(func() { u.leave(f.Nodes()...) })
	for _, n := range nodes {
		u.visit(n)
	}
	return u
}

// visit sends requests to a node until leave.
func (u *users) visit(n *site.Node) {
	ctx, cancel := context.WithCancel(u.T.Context())
	var running sync.WaitGroup
	running.Go(func() { repeat(ctx, u.slowdown*betweenChecks, func() { u.checkGood(n); u.checkEnded(n) }) })
	running.Go(func() { repeat(ctx, u.slowdown*betweenLogouts, func() { u.logOut(n) }) })
	u.visits[n] = func() {
		cancel()
		n.Thaw() // After a failure, a request may be waiting for a frozen node.
		running.Wait()
	}
}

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

	u.mu.Lock()
	defer u.mu.Unlock()
	u.seen.checks++
	if answer.Status == http.StatusOK {
		u.progress[n] = progress{enforced: u.progress[n].enforced, acceptedAt: answer.Asked}
		return
	}
	if u.seen.refused == 0 {
		u.seen.firstRefusal = fmt.Sprintf("%s at %v: %d %s",
			answer.Asked.Format("15:04:05.000"), n, answer.Status, answer.Body)
	}
	u.seen.refused++
	if answer.Asked.After(u.seen.lastRefusal) {
		u.seen.lastRefusal = answer.Asked
	}
}

// checkEnded sends the ended tokens that the node has not refused yet, until one does not get 401. That one is the
// oldest that the node may lack, so it shows the node's lag.
func (u *users) checkEnded(n *site.Node) {
	for {
		next, exists := u.oldestUnenforced(n)
		if !exists {
			return
		}
		answer, _ := n.Ask(next.token, next.token.Raw)
		u.noteEnded(n, answer.Status, answer.Asked.Sub(next.at))
		if answer.Status != http.StatusUnauthorized {
			return
		}
	}
}

func (u *users) oldestUnenforced(n *site.Node) (_ logout, exists bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if next := u.progress[n].enforced; next < len(u.ended) {
		return u.ended[next], true
	}
	return logout{}, false
}

func (u *users) noteEnded(n *site.Node, status int, age time.Duration) {
	u.mu.Lock()
	defer u.mu.Unlock()
	switch status {
	case http.StatusOK:
		u.seen.longestPass = max(u.seen.longestPass, age)
	case http.StatusUnauthorized:
		p := u.progress[n]
		p.enforced++
		u.progress[n] = p
	}
}

// logOut logs a new user out at a node. Any goroutine may call it.
func (u *users) logOut(n *site.Node) {
	token := u.NewToken()
	token.Release()
	status := n.TryLogOut(token, "").Status

	u.mu.Lock()
	defer u.mu.Unlock()
	if status != http.StatusOK {
		u.seen.failedLogouts++
		return
	}
	u.seen.logouts++
	u.ended = append(u.ended, logout{token: token, at: time.Now()})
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
			if p := u.progress[n]; p.acceptedAt.Before(began) || p.enforced < logouts {
				return false
			}
		}
		return true
	})
	u.leave(u.Nodes()...)
	return u.soFar()
}
