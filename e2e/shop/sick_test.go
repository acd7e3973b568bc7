package shop

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/sqltest"
)

// movesWithin is how long the followers of a replica may take to reach a healthy one.
const movesWithin = 10 * time.Second

// sickness is a fault of one login replica.
type sickness struct {
	name   string
	inject func(*shop, *site.Node) (cure func())

	// isReported means that the replica tells its followers that it is late. They then answer without a lease until
	// they have moved.
	isReported bool
}

var sicknesses = []sickness{
	{name: "hangs", inject: (*shop).freeze},
	{name: "loses its packets", inject: func(s *shop, n *site.Node) func() {
		return cut(n.Machine, site.Drop, s.peersOf(n)...)
	}},
	{name: "loses its database in silence", isReported: true, inject: func(s *shop, n *site.Node) func() {
		return cut(n.Machine, site.Drop, s.Database.Machine)
	}},
	{name: "is refused by its database", isReported: true, inject: func(s *shop, n *site.Node) func() {
		return cut(n.Machine, reset, s.Database.Machine)
	}},
	{name: "is killed", inject: (*shop).kill},
}

func (*shop) freeze(n *site.Node) (cure func()) {
	n.Freeze()
	return n.Thaw
}

func (s *shop) kill(n *site.Node) (cure func()) {
	n.Kill()
	return func() { s.Run(n) }
}

func TestSickLoginReplica(t *testing.T) {
	site.OnlyLong(t)
	eachDatabase(t, func(t *testing.T, kind sqltest.Kind) {
		t.Run("gossip", func(t *testing.T) { playSicknesses(open(t, setUp{database: kind})) })
		t.Run("alone", func(t *testing.T) { playSicknesses(open(t, setUp{database: kind, withoutGossip: true})) })
	})
}

// playSicknesses injects each fault twice, so that the followers also return to a replica that they have left.
func playSicknesses(s *shop) {
	s.Steady = true
	users := s.send(&traffic{nodes: s.followers, perSecond: 50, bans: true, excusedLag: judge.AnyLag})

	// The site stops a test that has failed. So the failures are reported at the end, and the other faults still run.
	var failures []error
	defer func() { s.Must(errors.Join(failures...)) }()
	demandNoPass := func(period string) {
		if passed := users.report(period).passed; len(passed) > 0 {
			failures = append(failures, fmt.Errorf("%s, logged-out tokens have passed: %v", period, passed))
		}
	}

	for _, fault := range sicknesses {
		for range 2 {
			users.awaitLogouts(50)
			sick := s.busierLogin()
			healthy := s.otherLogin(sick)
			demandNoPass("while all is well")

			s.Note("%v, with %d followers, %s", sick, followersOf(sick), fault.name)
			began := time.Now()
			cure := fault.inject(s, sick)
			s.Await("the followers have moved", func() bool {
				return followersOf(healthy) >= len(s.followers) && promise(s.followers...)
			})
			if took := time.Since(began); took > movesWithin {
				failures = append(failures, fmt.Errorf("after a replica %s, its followers take %v to move", fault.name, took))
			}
			if fault.isReported {
				users.report("until the followers have moved")
			}

			users.awaitLogouts(100)
			demandNoPass("while a replica " + fault.name)
			cure()
			s.awaitCalm()
		}
	}
	demandNoPass("while all is well")
}

// busierLogin returns the replica with most of the followers.
func (s *shop) busierLogin() *site.Node {
	if followersOf(s.logins[0]) >= followersOf(s.logins[1]) {
		return s.logins[0]
	}
	return s.logins[1]
}

func TestStrictRollingRestart(t *testing.T) {
	site.OnlyLong(t)
	eachDatabase(t, func(t *testing.T, kind sqltest.Kind) {
		s := open(t, setUp{database: kind, env: []string{strict}})
		s.Steady = true // The judge accepts no 503.
		users := s.send(&traffic{nodes: s.services(), perSecond: 100, bans: true})
		for range 3 {
			for _, login := range s.logins {
				users.awaitLogouts(100)
				s.restart(login)
			}
		}
		users.awaitLogouts(100)
		users.report("three rolling restarts")
	})
}
