package shop

import (
	"context"
	cryptorand "crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/guard/sessions"
)

const (
	// maxOpen bounds the visits and the checks that are open at one node. Further ones are left out, so that a node
	// that hangs does not hold up the traffic to the others.
	maxOpen = 64

	// remembered is how many of the latest ended tokens are tried again later.
	remembered = 5000
)

// traffic is a steady stream of users. After each logout, it sends the next request to all nodes at once. Beside that,
// it tries a good token and an earlier ended one at random nodes. The judge hears every answer.
type traffic struct {
	nodes     []*site.Node // These nodes get the checks.
	perSecond int          // This many users end their token in a second, half of them at each login replica.
	bans      bool         // Some users are banned, which leaves a record for good.

	// With isSparse, the next request goes to one random node instead of all, and the other checks are five times
	// rarer. That saves about half a processor.
	isSparse bool

	// The judge excuses a token that passes within excusedLag of its logout. counts.passed still counts it.
	excusedLag time.Duration

	shop           *shop
	running        sync.WaitGroup
	visits, checks map[*site.Node]chan struct{} // Each channel has an element for each open request.
	honest         atomic.Pointer[judge.Token]

	mu     sync.Mutex // mu guards the fields below.
	ended  []*judge.Token
	counts counts
}

// counts describes the traffic of a period.
type counts struct {
	logouts, failedLogouts int
	logins, next, good     statuses       // logins includes the refreshes.
	passed                 map[string]int // This counts, by node, the logged-out tokens that have passed.
}

// statuses counts answers by their status. A request that has failed has the status 0.
type statuses map[int]int

func (s statuses) answered() int {
	return s[http.StatusOK] + s[http.StatusUnauthorized] + s[http.StatusServiceUnavailable]
}

func newCounts() counts {
	return counts{logins: statuses{}, next: statuses{}, good: statuses{}, passed: map[string]int{}}
}

func (c counts) String() string {
	refused := float64(c.good[http.StatusServiceUnavailable]) / float64(max(1, c.good.answered()))
	return fmt.Sprintf("logins %v; %d logouts, and %d that failed; %d next requests %v; passed: %v; "+
		"%d good requests %v, of which %.2f %% got 503",
		c.logins, c.logouts, c.failedLogouts, c.next.answered(), c.next, c.passed, c.good.answered(), c.good, 100*refused)
}

// send starts the traffic, which lasts until the test ends.
func (s *shop) send(u *traffic) *traffic {
	u.shop = s
	u.counts = newCounts()
	u.visits = slotsFor(s.logins)
	u.checks = slotsFor(u.nodes)
	s.T.Cleanup(func() {
		for _, n := range s.services() {
			n.Thaw()
		}
		u.running.Wait()
		s.ReportViolations()
	})
	s.Await("a user stays logged in", func() bool { return u.stay(s.logins[0]) })

	ctx := s.T.Context()
	interval := time.Second / time.Duration(u.perSecond)
	for _, login := range s.logins {
		u.repeat(ctx, 2*interval, func() { u.ifFree(u.visits[login], func() { u.visit(login) }) })
		u.repeat(ctx, 20*interval, func() { u.ifFree(u.visits[login], func() { u.stay(login) }) })
	}
	if u.isSparse {
		interval *= 5
	}
	u.repeat(ctx, interval, u.checkAtRandom)
	return u
}

func slotsFor(nodes []*site.Node) map[*site.Node]chan struct{} {
	slots := map[*site.Node]chan struct{}{}
	for _, n := range nodes {
		slots[n] = make(chan struct{}, maxOpen)
	}
	return slots
}

func (u *traffic) repeat(ctx context.Context, interval time.Duration, do func()) {
	u.running.Go(func() {
		ticks := time.Tick(interval)
		for {
			select {
			case <-ticks:
				do()
			case <-ctx.Done():
				return
			}
		}
	})
}

// ifFree calls do in the background, unless all slots are taken.
func (u *traffic) ifFree(slots chan struct{}, do func()) {
	select {
	case slots <- struct{}{}:
		u.running.Go(func() {
			do()
			<-slots
		})
	default:
	}
}

// requestTokens posts a form, and returns the tokens in the answer. A replica may fail, but must not refuse the user.
func (u *traffic) requestTokens(login *site.Node, path string, form url.Values) (tokens sessions.Tokens, ok bool) {
	got := login.SendBody("POST "+path, "", []byte(form.Encode()), "Content-Type", "application/x-www-form-urlencoded")
	u.count(func(c *counts) { c.logins[got.Status]++ })
	switch got.Status {
	case http.StatusOK:
		err := json.Unmarshal([]byte(got.Body), &tokens)
		return tokens, err == nil
	case 0, http.StatusServiceUnavailable:
	default:
		u.shop.Judge.Violate("%v answers an honest user's %s with %d %s", login, path, got.Status, got.Body)
	}
	return tokens, false
}

func (u *traffic) logIn(login *site.Node, user string) (tokens sessions.Tokens, ok bool) {
	return u.requestTokens(login, "/login", url.Values{"user": {user}, "password": {site.Password}})
}

// stay lets a user log in and refresh. The new token is the good one from now on.
func (u *traffic) stay(login *site.Node) (ok bool) {
	user := cryptorand.Text()
	tokens, ok := u.logIn(login, user)
	if ok {
		tokens, ok = u.requestTokens(login, "/auth/refresh", url.Values{"refresh_token": {tokens.RefreshToken}})
	}
	if ok {
		u.honest.Store(u.shop.Judge.NewToken(user, tokens.AccessToken, time.Time{}))
	}
	return ok
}

// visit lets a user log in, ends the token, and sends the next requests.
func (u *traffic) visit(login *site.Node) {
	user := cryptorand.Text()
	asked := time.Now().Truncate(time.Second) // The exp claim is rounded down to a whole second.
	tokens, ok := u.logIn(login, user)
	if !ok {
		return
	}
	expires := asked.Add(time.Duration(tokens.ExpiresIn) * time.Second)
	token := u.shop.Judge.NewToken(user, tokens.AccessToken, expires)

	token.Begin()
	if got := u.end(login, user, token); got.Status != http.StatusOK && got.Status != http.StatusNoContent {
		u.count(func(c *counts) { c.failedLogouts++ })
		return
	}
	token.Confirm()
	for _, n := range u.nextNodes() {
		u.check(n, token, func(c *counts, status int) { c.next[status]++ })
	}

	u.mu.Lock()
	defer u.mu.Unlock()
	u.counts.logouts++
	u.ended = append(u.ended[max(0, len(u.ended)-remembered):], token)
}

// nextNodes returns the nodes that get the next request after a logout.
func (u *traffic) nextNodes() []*site.Node {
	if u.isSparse {
		return []*site.Node{u.randomNode()}
	}
	return u.nodes
}

func (u *traffic) randomNode() *site.Node { return u.nodes[rand.N(len(u.nodes))] }

// end usually logs the session out. Some users log out everywhere, or are banned.
func (u *traffic) end(login *site.Node, user string, token *judge.Token) site.Reply {
	switch draw := rand.N(20); {
	case draw == 0:
		return login.Send("POST /auth/logout-everywhere", token.Raw)
	case draw == 1 && u.bans:
		admin, _ := u.logIn(login, "ada")
		return login.Send("POST /users/"+user+"/ban", admin.AccessToken)
	}
	return login.Send("POST /auth/logout", token.Raw)
}

func (u *traffic) checkAtRandom() {
	n := u.randomNode()
	u.check(n, u.honest.Load(), func(c *counts, status int) { c.good[status]++ })

	if ended := u.latestEnded(); len(ended) > 0 {
		u.check(n, ended[rand.N(len(ended))], func(*counts, int) {})
	}
}

func (u *traffic) latestEnded() []*judge.Token {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.ended
}

// check asks a node in the background, and passes the status to note.
func (u *traffic) check(n *site.Node, token *judge.Token, note func(c *counts, status int)) {
	u.ifFree(u.checks[n], func() {
		hadEnded := token.IsEnded()
		answer, _ := n.Ask(token, token.Raw)
		answer.Lag = max(answer.Lag, u.excusedLag)
		u.shop.Judge.Hear(answer)

		u.count(func(c *counts) {
			note(c, answer.Status)
			if hadEnded && answer.Status == http.StatusOK {
				c.passed[n.Name]++
			}
		})
	})
}

func (u *traffic) count(change func(*counts)) {
	u.mu.Lock()
	defer u.mu.Unlock()
	change(&u.counts)
}

// peek returns the counts of the present period.
func (u *traffic) peek() (c counts) {
	u.count(func(present *counts) {
		c = *present
		c.logins = maps.Clone(c.logins)
		c.next = maps.Clone(c.next)
		c.good = maps.Clone(c.good)
		c.passed = maps.Clone(c.passed)
	})
	return c
}

// report logs and returns the counts of the present period, and begins the next one.
func (u *traffic) report(period string) (c counts) {
	u.shop.T.Helper()
	u.count(func(present *counts) { c, *present = *present, newCounts() })
	u.shop.Note("%s: %v", period, c)
	return c
}

// awaitLogouts waits until that many further logouts have succeeded.
func (u *traffic) awaitLogouts(count int) {
	u.shop.T.Helper()
	enough := u.peek().logouts + count
	u.shop.Await("more users have logged out", func() bool { return u.peek().logouts >= enough })
}

// audit asks each node about each ended token. A token that passes fails the test, however recent its logout. An
// expired token gets 401 even if its logout was lost, so audit does not count that answer.
func (s *shop) audit(ended []*judge.Token, nodes ...*site.Node) {
	audited := 0
	for _, token := range ended {
		for _, n := range nodes {
			answer, _ := n.Ask(token, token.Raw)
			answer.IsAudit = !token.IsExpiredAt(answer.Answered)
			s.Judge.Hear(answer)
			if answer.IsAudit {
				audited++
			}
		}
	}

	s.Note("audited %d answers about %d logouts at %v", audited, len(ended), nodes)
	if audited == 0 && len(ended) > 0 {
		s.T.Errorf("all %d tokens had expired before their audit at %v", len(ended), nodes)
	}
}
