package site

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/internal/testing/fixtures"
)

// Whenever a test waits in this file's methods, the site makes spot checks, and stops the test at a violation.

// shownViolations is how many violations one report prints.
const shownViolations = 20

// ReportViolations fails the test if the judge has found new violations. The end of the test calls it too.
func (s *Site) ReportViolations() {
	s.T.Helper()
	found := s.Judge.Take()
	if len(found) == 0 {
		return
	}
	var lines []string
	for _, v := range found[:min(len(found), shownViolations)] {
		lines = append(lines, v.String())
	}
	s.T.Errorf("the judge has found %d wrong answers:\n%s", len(found), strings.Join(lines, "\n"))
}

// StopAtViolation stops the test if it has failed, or the judge has found a violation.
func (s *Site) StopAtViolation() {
	s.T.Helper()
	s.ReportViolations()
	if s.T.Failed() {
		s.T.FailNow()
	}
}

// spotCheck asks every running node about the next good token and the next ended one.
func (s *Site) spotCheck() {
	s.T.Helper()
	s.spotChecks++
	for _, tokens := range [][]*judge.Token{s.Good(), s.Ended()} {
		for _, n := range s.Running() {
			if len(tokens) > 0 && !n.Process().IsFrozen() {
				n.Check(tokens[s.spotChecks%len(tokens)])
			}
		}
	}
	s.StopAtViolation()
}

// CheckAll asks the nodes about every good and every ended token.
func (s *Site) CheckAll(nodes ...*Node) {
	s.T.Helper()
	for _, token := range slices.Concat(s.Good(), s.Ended()) {
		for _, n := range nodes {
			n.Check(token)
		}
	}
	s.StopAtViolation()
}

// poll waits until done returns true, or for at most limit. It returns the last result of done.
func (s *Site) poll(limit time.Duration, done func() bool) bool {
	s.T.Helper()
	interval := 10 * time.Millisecond
	if s.Network != nil {
		interval = 200 * time.Millisecond // Dozens of such sites run at once.
	}
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for end := time.Now().Add(limit); time.Now().Before(end); <-tick.C {
		if done() {
			return true
		}
		s.spotCheck()
	}
	return done()
}

// Await waits until done returns true. It logs a wait of more than a second.
func (s *Site) Await(what string, done func() bool) {
	s.T.Helper()
	began := time.Now()
	if !s.poll(fixtures.Patience, done) {
		s.T.Fatalf("did not happen within %v: %s", fixtures.Patience, what)
	}
	if took := time.Since(began); took > time.Second {
		s.Note("%s after %.1f s", what, took.Seconds())
	}
	s.StopAtViolation()
}

// Observe lets the present faults last for d. Meanwhile it calls each function again and again.
func (s *Site) Observe(d time.Duration, each ...func()) {
	s.T.Helper()
	s.poll(d, func() bool {
		for _, f := range each {
			f()
		}
		return false
	})
}

// AwaitStatus waits until each of the nodes answers token with status.
func (s *Site) AwaitStatus(token *judge.Token, status int, nodes ...*Node) {
	s.T.Helper()
	for _, n := range nodes {
		var got Reply
		hasStatus := func() bool {
			got = n.Check(token)
			return got.Status == status
		}
		if !s.poll(fixtures.Patience, hasStatus) {
			s.T.Fatalf("after %v, %v answers %v with %d, want %d: %s", fixtures.Patience, n, token, got.Status, status, got.Body)
		}
		s.StopAtViolation()
	}
}

// AwaitEnded waits until each of the nodes refuses a token that was logged out. From then on, no node may accept it.
func (s *Site) AwaitEnded(token *judge.Token, nodes ...*Node) {
	s.T.Helper()
	s.AwaitStatus(token, http.StatusUnauthorized, nodes...)
	token.Confirm()
}

// AwaitServing waits until the nodes serve requests. The first answers of each must be right.
func (s *Site) AwaitServing(nodes ...*Node) {
	s.T.Helper()
	starting := slices.Clone(nodes)
	s.Await(fmt.Sprint(len(nodes), " nodes serve"), func() bool {
		s.T.Helper()
		var remaining []*Node
		for _, n := range starting {
			if n.IsServing() {
				s.CheckAll(n)
			} else {
				remaining = append(remaining, n)
			}
		}
		starting = remaining
		return len(starting) == 0
	})
}

// Run starts the nodes at once, and returns them when all serve requests.
func (s *Site) Run(nodes ...*Node) []*Node {
	s.T.Helper()
	for _, n := range nodes {
		n.Start()
	}
	s.AwaitServing(nodes...)
	return nodes
}

// ColdStart adds and runs count nodes, and proves that they share a list.
func (s *Site) ColdStart(count int) []*Node {
	s.T.Helper()
	nodes := s.Run(s.AddNodes(count)...)
	s.ProveOneList(nodes...)
	return nodes
}

// ProveOneList waits until the last of the nodes answers a logout with 200, all enforce it, and all accept the oldest
// good token and a new one. It leaves one more good token and one more ended token for the spot checks.
func (s *Site) ProveOneList(nodes ...*Node) {
	s.T.Helper()
	last := nodes[len(nodes)-1]
	var ended *judge.Token
	s.Await("a logout is confirmed", func() bool {
		ended = last.LogIn()
		return last.TryLogOut(ended, "").Status == http.StatusOK
	})
	s.AwaitEnded(ended, nodes...)

	newest := last.LogIn()
	s.AwaitStatus(s.Good()[0], http.StatusOK, nodes...)
	s.AwaitStatus(newest, http.StatusOK, nodes...)
}

// Roll replaces the running nodes one by one. Once a new node serves, Roll logs a user out at an old node, and
// terminates that node.
func (s *Site) Roll() {
	s.T.Helper()
	for _, old := range s.Running() {
		s.Run(s.AddNode())
		s.ProveOneList(s.Running()...)
		token := old.LogInAndOut()
		old.Terminate()
		s.AwaitEnded(token, s.Running()...)
	}
}
