package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"rescind/cmd/node/internal/client"
	"rescind/gossip"
	"rescind/httpapi/admin"
	"rescind/internal/testing/fixtures"
)

// drillLoad logs tokens out and checks tokens at every node, and fails the test on a wrong answer.
type drillLoad struct {
	*site
	admin, valid string       // tokens; valid is never logged out
	serving      []sync.Mutex // by node: held to send it requests, or to take it out of service
	end          func()

	mu      sync.Mutex      // guards the rest
	logouts []drillLogout   // that were confirmed, by time
	bounds  []time.Duration // that members have stated
	checks  int
}

type drillLogout struct {
	token string
	node  int
	at    time.Time // after it was confirmed
}

func startLoad(s *site) *drillLoad {
	admin, err := os.ReadFile(filepath.Join(s.dir, "keys", "admin.token"))
	if err != nil {
		s.t.Fatal(err)
	}
	l := &drillLoad{site: s, admin: strings.TrimSpace(string(admin)), valid: s.mint("alice", "phone")}
	l.serving = make([]sync.Mutex, len(s.http))
	ctx, cancel := context.WithCancel(s.t.Context())
	var clients sync.WaitGroup
	l.end = func() { cancel(); clients.Wait() }
	s.t.Cleanup(l.end)
	for i := range s.http {
		clients.Go(func() {
			pace := time.Tick(20 * time.Millisecond)
			for n := 0; ctx.Err() == nil && !s.t.Failed(); n++ {
				<-pace
				l.without(i, func() { l.check(i); l.logOut(i, fmt.Sprint("user-", i, "-", n)) })
			}
		})
	}
	return l
}

// stop ends the load and returns all confirmed logouts.
func (l *drillLoad) stop() []drillLogout {
	l.end()
	l.t.Logf("%d checks", l.checks)
	return l.logouts
}

// without keeps other requests from node i while do runs, as a load balancer would.
func (l *drillLoad) without(i int, do func()) {
	l.serving[i].Lock()
	defer l.serving[i].Unlock()
	do()
}

func (l *drillLoad) logOut(i int, user string) {
	var minted strings.Builder
	err := printToken(l.t.Context(), client.Env{Stdout: &minted}, filepath.Join(l.dir, "keys"), user, "", time.Hour)
	if err != nil {
		l.t.Error(err)
	}
	token := strings.TrimSpace(minted.String())
	code, body := request(l.t, "DELETE", "http://"+l.http[i]+"/v1/session", token)
	l.mu.Lock()
	defer l.mu.Unlock()
	if code == 200 {
		l.logouts = append(l.logouts, drillLogout{token, i, time.Now()})
	} else if code != 202 && i < drillMembers { // a follower may be between two parents
		l.t.Errorf("a logout at node %d: %d %s", i, code, body)
	}
}

// check asks node i for a valid token, and for the latest ones that it claims to know of.
func (l *drillLoad) check(i int) {
	want, held := map[string]int{l.valid: 200}, l.heldBy(i)
	for _, out := range held[max(0, len(held)-len(l.http)):] {
		want[out.token] = 401
	}
	for token, status := range want {
		if code, body := request(l.t, "GET", "http://"+l.http[i]+"/v1/check", token); code != status {
			l.t.Errorf("node %d answers %d instead of %d: %s", i, code, status, body)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.checks += len(want)
}

func (l *drillLoad) view(i int) (v admin.ClusterStatus) {
	code, body := request(l.t, "GET", "http://"+l.http[i]+"/v1/cluster", l.admin)
	if err := json.Unmarshal([]byte(body), &v); code != 200 || err != nil {
		l.t.Errorf("the state of node %d: %d %s", i, code, body)
	}
	return v
}

// heldBy returns the logouts that node i must hold, by the staleness that it states now.
func (l *drillLoad) heldBy(i int) []drillLogout {
	asked, bound := time.Now(), unknownBound
	if ms := l.view(i).StalenessMS; ms != nil {
		bound = time.Duration(*ms * float64(time.Millisecond))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if i < drillMembers {
		l.bounds = append(l.bounds, bound)
	}
	return l.logouts[:sort.Search(len(l.logouts), func(k int) bool { return asked.Sub(l.logouts[k].at) < bound })]
}

// unknownBound stands for a bound that a node does not state.
const unknownBound = time.Hour

// awaitProgress waits until each node holds logouts that each has confirmed since the call.
func (l *drillLoad) awaitProgress() {
	began := time.Now()
	for i := range l.http {
		fixtures.Eventually(l.t, fmt.Sprintf("node %d learns of logouts at all nodes", i), func() bool {
			from := map[int]bool{}
			for _, out := range l.heldBy(i) {
				if out.at.After(began) {
					from[out.node] = true
				}
			}
			return len(from) == len(l.http)
		})
	}
}

// awaitFresh waits until each member has stated, for four heartbeats on end, a bound of at most
// three. A busy machine only delays that, while heartbeats that are not understood prevent it.
func (l *drillLoad) awaitFresh() {
	for i := range drillMembers {
		since := time.Now()
		fixtures.Eventually(l.t, fmt.Sprintf("member %d stays fresh", i), func() bool {
			if ms := l.view(i).StalenessMS; ms == nil || int64(*ms) > 3*gossip.HeartbeatEvery.Milliseconds() {
				since = time.Now()
			}
			return time.Since(since) > 4*gossip.HeartbeatEvery
		})
	}
}

// logStaleness logs the bounds that members have stated since the last call. They depend too
// much on how busy the machine is to be compared.
func (l *drillLoad) logStaleness(phase string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := slices.Sorted(slices.Values(l.bounds))
	known, _ := slices.BinarySearch(all, unknownBound)
	l.bounds = nil
	p90 := all[len(all)*9/10]
	l.t.Logf("%s: staleness p90 %d ms, at most %d ms, unknown in %d of %d samples",
		phase, p90.Milliseconds(), all[known-1].Milliseconds(), len(all)-known, len(all))
}
