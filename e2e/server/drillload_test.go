package server

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sort"
	"sync"
	"time"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/gossip"
	"rescind/internal/server/admin"
)

// drillLoad logs tokens out and checks tokens at every node. The judge hears each check together with the staleness
// that the node states. The site's spot checks know no staleness, so they do not get these tokens.
type drillLoad struct {
	*cluster
	valid   *judge.Token // Nobody logs this token out.
	serving []sync.Mutex // A node's mutex is held to send it requests, or to take it out of service.
	end     func()

	mu      sync.Mutex      // mu guards the fields below.
	logouts []drillLogout   // These are the confirmed logouts, oldest first.
	bounds  []time.Duration // The members have stated these bounds.
}

type drillLogout struct {
	token *judge.Token
	node  int
}

func startLoad(c *cluster) *drillLoad {
	l := &drillLoad{cluster: c, serving: make([]sync.Mutex, len(c.nodes))}
	l.valid = l.newToken("alice")

	ctx, cancel := context.WithCancel(c.T.Context())
	var clients sync.WaitGroup
	l.end = func() {
		cancel()
		clients.Wait()
	}
	c.T.Cleanup(l.end)
	for i := range c.nodes {
		clients.Go(func() { l.use(ctx, i) })
	}
	return l
}

func (l *drillLoad) newToken(user string) *judge.Token {
	return l.Judge.NewToken("the token of "+user, l.mint(user), time.Time{})
}

// use is the client of node i.
func (l *drillLoad) use(ctx context.Context, i int) {
	pace := time.Tick(20 * time.Millisecond)
	for count := 0; ctx.Err() == nil; count++ {
		<-pace
		l.without(i, func() {
			l.check(i)
			l.logOut(i, fmt.Sprint("user-", i, "-", count))
		})
	}
}

// stop ends the load, and returns all confirmed logouts.
func (l *drillLoad) stop() []drillLogout {
	l.end()
	l.StopAtViolation()
	tally := l.Judge.Tally()
	l.Note("%d checks; a stated staleness excuses %d of them", tally.Answers, tally.Excused)
	return l.logouts
}

// without keeps other requests from node i while do runs, as a load balancer would.
func (l *drillLoad) without(i int, do func()) {
	l.serving[i].Lock()
	defer l.serving[i].Unlock()
	do()
}

func (l *drillLoad) logOut(i int, user string) {
	token := l.newToken(user)
	got := l.nodes[i].TryLogOut(token, "")
	isMember := i < drillMembers // A follower may be between two parents.
	switch {
	case got.Status == http.StatusOK:
		l.mu.Lock()
		defer l.mu.Unlock()
		token.Confirm()
		l.logouts = append(l.logouts, drillLogout{token: token, node: i})
	case got.Status != http.StatusAccepted && isMember:
		l.Judge.Violate("a logout at %v gets %d %s", l.nodes[i], got.Status, got.Body)
	}
}

// check asks node i about the valid token, and about the latest logouts that the node claims to hold.
func (l *drillLoad) check(i int) {
	claim := l.claimOf(i)
	tokens := []*judge.Token{l.valid}
	for _, logout := range claim.held[max(0, len(claim.held)-len(l.nodes)):] {
		tokens = append(tokens, logout.token)
	}
	for _, token := range tokens {
		answer, _ := l.nodes[i].Ask(token, token.Raw)
		answer.Asked = claim.asked // The stated staleness refers to this time.
		answer.Lag = claim.staleness
		answer.MustKnow = true
		l.Judge.Hear(answer)
	}
}

func (l *drillLoad) view(i int) (v admin.ClusterStatus) {
	got := l.nodes[i].Send("GET /v1/cluster", site.AdminToken)
	if err := json.Unmarshal([]byte(got.Body), &v); got.Status != http.StatusOK || err != nil {
		l.Judge.Violate("the status of %v is %d %s", l.nodes[i], got.Status, got.Body)
	}
	return v
}

// claim is what a node promises by the staleness that it states.
type claim struct {
	asked     time.Time
	staleness time.Duration // This is judge.AnyLag if the node states none.
	held      []drillLogout
}

func (l *drillLoad) claimOf(i int) claim {
	c := claim{asked: time.Now(), staleness: judge.AnyLag}
	if ms := l.view(i).StalenessMS; ms != nil {
		c.staleness = time.Duration(*ms * float64(time.Millisecond))
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if i < drillMembers {
		l.bounds = append(l.bounds, c.staleness)
	}
	isTooRecent := func(k int) bool { return c.asked.Sub(l.logouts[k].token.ConfirmedAt()) <= c.staleness }
	c.held = l.logouts[:sort.Search(len(l.logouts), isTooRecent)]
	return c
}

// heldBy returns the logouts that node i must hold now.
func (l *drillLoad) heldBy(i int) []drillLogout { return l.claimOf(i).held }

// awaitProgress waits until each node holds logouts that each has confirmed since the call.
func (l *drillLoad) awaitProgress() {
	began := time.Now()
	for i, n := range l.nodes {
		l.Await(fmt.Sprint(n, " learns of logouts at all nodes"), func() bool {
			from := map[int]bool{}
			for _, logout := range slices.Backward(l.heldBy(i)) {
				if !logout.token.ConfirmedAt().After(began) {
					break
				}
				from[logout.node] = true
			}
			return len(from) == len(l.nodes)
		})
	}
}

// awaitFresh waits until each member has stated, for four heartbeats on end, a bound of at most three. A busy machine
// only delays that, while heartbeats that are not understood prevent it.
func (l *drillLoad) awaitFresh() {
	for i, n := range l.nodes[:drillMembers] {
		since := time.Now()
		l.Await(fmt.Sprint(n, " stays fresh"), func() bool {
			if ms := l.view(i).StalenessMS; ms == nil || int64(*ms) > 3*gossip.HeartbeatEvery.Milliseconds() {
				since = time.Now()
			}
			return time.Since(since) > 4*gossip.HeartbeatEvery
		})
	}
}

// logStaleness logs the bounds that members have stated since the last call. They depend too much on how busy the
// machine is to be compared.
func (l *drillLoad) logStaleness(phase string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := slices.Sorted(slices.Values(l.bounds))
	l.bounds = nil
	known, _ := slices.BinarySearch(all, judge.AnyLag)
	l.Note("%s: the known staleness has a p90 of %d ms and a maximum of %d ms; it is unknown in %d of %d samples",
		phase, all[known*9/10].Milliseconds(), all[known-1].Milliseconds(), len(all)-known, len(all))
}
