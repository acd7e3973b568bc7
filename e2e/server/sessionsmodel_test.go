package server

import (
	"encoding/base64"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/fixtures"
)

var (
	sessionSteps = flag.Int("sessions.steps", 120, "steps of TestSessionsOfACluster")
	sessionSeed  = flag.Uint64("sessions.seed", 1, "what they are drawn from")
)

// TestSessionsOfACluster logs people in, refreshes, retries, steals and logs out by HTTP at
// three processes, while nodes are killed and NATS is down, and keeps the table of sessions
// that they do not:
//
//   - whatever is presented where and how often, a refresh token has one successor;
//   - a stolen one ends its session on every node, once both copies are used;
//   - nobody else is logged out.
func TestSessionsOfACluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, site.Config{Gossip: true, NATS: true})
	c.NameMembers(c.nodes...)
	for _, n := range c.nodes {
		n.Args = c.issuing()
	}
	c.Run(c.nodes...)
	m := &sessionModel{cluster: c, random: rand.New(rand.NewPCG(*sessionSeed, 0)), live: map[string]*httpSession{}}
	steps := []struct {
		name   string
		weight int
		do     func()
	}{
		{"login", 6, m.login},
		{"refresh", 12, m.refresh},
		{"retry", 5, m.retry},
		{"two tabs", 5, m.twoTabs},
		{"theft", 4, m.theft},
		{"logout", 2, m.logout},
		{"new password", 1, m.newPassword},
		{"a node is killed", 1, m.killNode},
		{"NATS is down or up", 1, m.toggleNATS},
	}
	var all []int
	for i, step := range steps {
		all = append(all, slices.Repeat([]int{i}, step.weight)...)
	}
	done := map[string]int{}
	for n := range *sessionSteps {
		step := steps[all[m.random.IntN(len(all))]]
		if len(m.live) == 0 {
			step = steps[0]
		}
		m.step = fmt.Sprintf("seed %d, step %d, %s", *sessionSeed, n, step.name)
		step.do()
		done[step.name]++
	}
	m.step = "at the end"
	m.checkAll()
	t.Logf("%v; %d sessions live", done, len(m.live))
}

// sessionModel is what a server with a database would know.
type sessionModel struct {
	*cluster
	random *rand.Rand
	step   string
	live   map[string]*httpSession // by session_id
}

type httpSession struct {
	id, user string
	used     string // the refresh token before the latest; "" at first
	latest   grant
}

// post sends a request to a node, and to the next one if that node is dead or cannot know, as a proxy does. Any
// goroutine may call it.
func (m *sessionModel) post(node int, r request) (got grant) {
	m.T.Helper()
	fixtures.Eventually(m.T, m.step, func() bool {
		r.addr = m.nodes[node%len(m.nodes)].Addr()
		node++
		got = r.obtain(m.T)
		return got.status != 0 && got.status < http.StatusInternalServerError
	})
	return got
}

func (m *sessionModel) node() int { return m.random.IntN(len(m.nodes)) }

// present shows a refresh token at a node.
func (m *sessionModel) present(node int, raw string) grant {
	return m.post(node, refreshRequest("", raw))
}

func (m *sessionModel) any() *httpSession {
	ids := slices.Sorted(maps.Keys(m.live))
	byUser := func(a, b string) int { return strings.Compare(m.live[a].user, m.live[b].user) }
	slices.SortFunc(ids, byUser) // A session_id is random.
	return m.live[ids[m.random.IntN(len(ids))]]
}

func (m *sessionModel) login() {
	user := fmt.Sprint("user", m.random.IntN(20))
	got := m.post(m.node(), loginRequest("", site.AdminToken, user))
	if got.status != http.StatusOK {
		m.T.Fatalf("%s: %d %s", m.step, got.status, got.Error)
	}
	m.live[got.Session] = &httpSession{id: got.Session, user: user, latest: got}
}

// next is a refresh by the latest token, which nobody may be refused.
func (m *sessionModel) next(s *httpSession, node int) {
	m.T.Helper()
	got := m.present(node, s.latest.Refresh)
	if got.status != http.StatusOK {
		m.T.Fatalf("%s: %s is logged out: %d %s", m.step, s.user, got.status, got.Error)
	}
	s.used = s.latest.Refresh
	s.latest = got
}

func (m *sessionModel) refresh() { m.next(m.any(), m.node()) }

// retry presents the token again whose answer was lost.
func (m *sessionModel) retry() {
	s := m.any()
	m.next(s, m.node())
	for range 1 + m.random.IntN(2) {
		m.wantSuccessor(s, m.present(m.node(), s.used))
	}
}

// twoTabs refresh at once, at any two nodes.
func (m *sessionModel) twoTabs() {
	s := m.any()
	s.used = s.latest.Refresh
	var answers [2]grant
	var tabs sync.WaitGroup
	for i := range answers {
		node := m.node()
		tabs.Go(func() { answers[i] = m.present(node, s.used) })
	}
	tabs.Wait()
	s.latest = answers[0]
	for _, got := range answers {
		m.wantSuccessor(s, got)
	}
}

// wantSuccessor fails if the used token of s has had another successor than the latest one.
func (m *sessionModel) wantSuccessor(s *httpSession, got grant) {
	m.T.Helper()
	if got.status != http.StatusOK {
		m.T.Fatalf("%s: %s is logged out by a retry: %d %s", m.step, s.user, got.status, got.Error)
	}
	if m.nameOf(got.Refresh) != m.nameOf(s.latest.Refresh) {
		m.T.Fatalf("%s: a refresh token has two successors", m.step)
	}
}

func (m *sessionModel) nameOf(raw string) string {
	m.T.Helper()
	var claims struct {
		ID string `json:"jti"`
	}
	payload, err := base64.RawURLEncoding.DecodeString(strings.Split(raw+"..", ".")[1])
	if err != nil || json.Unmarshal(payload, &claims) != nil || claims.ID == "" {
		m.T.Fatalf("%s: not a token", m.step)
	}
	return claims.ID
}

// theft: a copy is presented after the user has refreshed twice. A node that has not learned of that yet takes it for a
// retry.
func (m *sessionModel) theft() {
	s := m.any()
	stolen := s.latest.Refresh
	m.next(s, m.node())
	m.next(s, m.node())
	m.Await(m.step+": the theft is noticed", func() bool {
		got := m.present(m.node(), stolen)
		return got.status == http.StatusBadRequest && got.Error == "invalid_grant"
	})
	m.end(s)
}

func (m *sessionModel) logout() {
	s := m.any()
	m.Await(m.step, func() bool {
		status := m.nodes[m.node()].Send("DELETE /v1/session", s.latest.Access).Status
		return status == http.StatusOK || status == http.StatusAccepted || status == http.StatusUnauthorized
	})
	m.end(s)
}

func (m *sessionModel) newPassword() {
	user := m.any().user
	got := m.post(m.node(), postJSON("", "/v1/subjects/"+user+"/password-changed", site.AdminToken, "{}"))
	if got.status > http.StatusAccepted {
		m.T.Fatalf("%s: %d %s", m.step, got.status, got.Error)
	}
	for _, s := range slices.Collect(maps.Values(m.live)) {
		if s.user == user {
			m.end(s)
		}
	}
}

// end waits until every node refuses what s had. The site's spot checks then include the access token.
func (m *sessionModel) end(s *httpSession) {
	m.T.Helper()
	delete(m.live, s.id)
	token := m.Track(s.latest.Access)
	token.Begin()
	m.AwaitEnded(token, m.nodes...)
	if m.present(m.node(), s.latest.Refresh).status == http.StatusOK {
		m.T.Fatalf("%s: a session that has ended is refreshed", m.step)
	}
}

func (m *sessionModel) killNode() {
	n := m.nodes[m.node()]
	n.Kill()
	n.Start()
	m.checkAll()
}

func (m *sessionModel) toggleNATS() {
	if nats := m.NATS[0]; nats.HasExited() {
		nats.Start()
	} else {
		nats.Kill()
	}
}

// checkAll fails if anybody was logged out who did not ask for it.
func (m *sessionModel) checkAll() {
	m.T.Helper()
	m.awaitReady()
	for _, s := range m.live {
		token := m.Judge.NewToken(fmt.Sprintf("a session of %s (%s)", s.user, m.step), s.latest.Access, time.Time{})
		m.AwaitStatus(token, http.StatusOK, m.nodes...)
	}
}
