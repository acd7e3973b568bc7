package main

import (
	"encoding/base64"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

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
	s := newSiteWith(t, "both", "--issuer.url", "https://auth.example", "--issuer.keys-file", "keys/issuer.jwks")
	m := &sessionModel{
		site: s, random: rand.New(rand.NewPCG(*sessionSeed, 0)), live: map[string]*httpSession{},
		admin: strings.TrimSpace(get(t, filepath.Join(s.dir, "keys", "admin.token"))),
	}
	steps := []struct {
		name   string
		weight int
		do     func()
	}{
		{
			"login",
			6,
			m.login,
		},
		{"refresh", 12, m.refresh},
		{"retry", 5, m.retry},
		{"two tabs", 5, m.twoTabs},
		{"theft", 4, m.theft},
		{
			"logout",
			2,
			m.logout,
		},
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
	*site
	random *rand.Rand
	admin  string
	step   string
	live   map[string]*httpSession // by session_id
}

type httpSession struct {
	id, user string
	used     string // the refresh token before the latest; "" at first
	latest   pair
}

type pair struct {
	Access  string `json:"access_token"`
	Refresh string `json:"refresh_token"`
	Session string `json:"session_id"`
	Error   string `json:"error"`
}

// post asks some node, and another where that is dead or can't know, as a proxy does.
func (m *sessionModel) post(first int, path, kind, body string) (status int, p pair) {
	m.t.Helper()
	node := first
	fixtures.Eventually(m.t, m.step, func() bool {
		req, err := http.NewRequestWithContext(
			m.t.Context(),
			http.MethodPost,
			"http://"+m.http[node%3]+path,
			strings.NewReader(body),
		)
		if err != nil {
			m.t.Fatal(err)
		}
		node++
		req.Header.Set("Content-Type", kind)
		req.Header.Set("Authorization", "Bearer "+m.admin)
		if path == "/oauth2/token" {
			req.Header.Del("Authorization")
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		answer, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode >= 500 {
			return false
		}
		status, p = resp.StatusCode, pair{}
		if err := json.Unmarshal(answer, &p); err != nil {
			m.t.Fatalf("%s: %d %s", m.step, status, answer)
		}
		return true
	})
	return status, p
}

func (m *sessionModel) node() int { return m.random.IntN(3) }

// present shows a refresh token at a node.
func (m *sessionModel) present(node int, raw string) (int, pair) {
	return m.post(node, "/oauth2/token", "application/x-www-form-urlencoded",
		url.Values{"grant_type": {"refresh_token"}, "refresh_token": {raw}}.Encode())
}

func (m *sessionModel) any() *httpSession {
	ids := slices.Sorted(maps.Keys(m.live))
	slices.SortFunc(
		ids,
		func(a, b string) int { return strings.Compare(m.live[a].user, m.live[b].user) },
	) // session_id is random
	return m.live[ids[m.random.IntN(len(ids))]]
}

func (m *sessionModel) login() {
	user := fmt.Sprint("user", m.random.IntN(20))
	status, p := m.post(m.node(), "/v1/sessions", "application/json", `{"sub":"`+user+`"}`)
	if status != http.StatusOK {
		m.t.Fatalf("%s: %d %+v", m.step, status, p)
	}
	m.live[p.Session] = &httpSession{id: p.Session, user: user, latest: p}
}

// next is a refresh by the latest token, which nobody may be refused.
func (m *sessionModel) next(s *httpSession, node int) {
	m.t.Helper()
	status, p := m.present(node, s.latest.Refresh)
	if status != http.StatusOK {
		m.t.Fatalf("%s: %s is logged out: %d %s", m.step, s.user, status, p.Error)
	}
	s.used, s.latest = s.latest.Refresh, p
}

func (m *sessionModel) refresh() { m.next(m.any(), m.node()) }

// retry presents the token again whose answer was lost.
func (m *sessionModel) retry() {
	s := m.any()
	m.next(s, m.node())
	for range 1 + m.random.IntN(2) {
		status, p := m.present(m.node(), s.used)
		m.wantSuccessor(s, status, p)
	}
}

// twoTabs refresh at once, at any two nodes.
func (m *sessionModel) twoTabs() {
	s := m.any()
	s.used = s.latest.Refresh
	type answer struct {
		status int
		pair   pair
	}
	answers, nodes := [2]answer{}, [2]int{m.node(), m.node()}
	var tabs sync.WaitGroup
	for i := range answers {
		tabs.Go(func() { answers[i].status, answers[i].pair = m.present(nodes[i], s.used) })
	}
	tabs.Wait()
	s.latest = answers[0].pair
	for _, a := range answers {
		m.wantSuccessor(s, a.status, a.pair)
	}
}

// wantSuccessor fails if the used token of s has had another successor than the latest one.
func (m *sessionModel) wantSuccessor(s *httpSession, status int, p pair) {
	m.t.Helper()
	if status != http.StatusOK {
		m.t.Fatalf("%s: %s is logged out by a retry: %d %s", m.step, s.user, status, p.Error)
	}
	if got, want := m.nameOf(p.Refresh), m.nameOf(s.latest.Refresh); got != want {
		m.t.Fatalf("%s: a refresh token has two successors", m.step)
	}
}

func (m *sessionModel) nameOf(raw string) string {
	m.t.Helper()
	var claims struct {
		ID string `json:"jti"`
	}
	payload, err := base64.RawURLEncoding.DecodeString(strings.Split(raw+"..", ".")[1])
	if err != nil || json.Unmarshal(payload, &claims) != nil || claims.ID == "" {
		m.t.Fatalf("%s: not a token", m.step)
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
	fixtures.Eventually(m.t, m.step+": the theft is noticed", func() bool {
		status, p := m.present(m.node(), stolen)
		return status == http.StatusBadRequest && p.Error == "invalid_grant"
	})
	m.end(s)
}

func (m *sessionModel) logout() {
	s := m.any()
	fixtures.Eventually(m.t, m.step, func() bool {
		status, _ := request(m.t, http.MethodDelete, "http://"+m.http[m.node()]+"/v1/session", s.latest.Access)
		return status == http.StatusOK || status == http.StatusAccepted || status == http.StatusUnauthorized
	})
	m.end(s)
}

func (m *sessionModel) newPassword() {
	user := m.any().user
	if status, p := m.post(
		m.node(),
		"/v1/subjects/"+user+"/password-changed",
		"application/json",
		"{}",
	); status > http.StatusAccepted {
		m.t.Fatalf("%s: %d %+v", m.step, status, p)
	}
	for _, s := range slices.Collect(maps.Values(m.live)) {
		if s.user == user {
			m.end(s)
		}
	}
}

// end waits until every node refuses what s had.
func (m *sessionModel) end(s *httpSession) {
	m.t.Helper()
	delete(m.live, s.id)
	m.expect(http.StatusUnauthorized, s.latest.Access)
	if status, _ := m.present(m.node(), s.latest.Refresh); status == http.StatusOK {
		m.t.Fatalf("%s: a session that has ended is refreshed", m.step)
	}
}

func (m *sessionModel) killNode() {
	i := m.node()
	m.nodes[i].kill()
	m.start(i)
	m.checkAll()
}

func (m *sessionModel) toggleNATS() {
	if m.natsServer == nil {
		m.startNATS()
		return
	}
	m.natsServer.kill()
	m.natsServer = nil
}

// checkAll fails if anybody was logged out who did not ask for it.
func (m *sessionModel) checkAll() {
	m.t.Helper()
	m.ready()
	for _, s := range m.live {
		for i, addr := range m.http {
			status := 0
			fixtures.Eventually(m.t, fmt.Sprintf("%s: node %d answers", m.step, i), func() bool {
				status, _ = request(m.t, "GET", "http://"+addr+"/v1/check", s.latest.Access)
				return status != 0 && status != http.StatusServiceUnavailable
			})
			if status != http.StatusOK {
				m.t.Fatalf("%s: node %d answers %d to %s, whom nobody has logged out", m.step, i, status, s.user)
			}
		}
	}
}
