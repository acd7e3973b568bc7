package rollouts

import (
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

var previousAPI = flag.String("rollouts.previous", "", "the program of site.API, as the last release builds it")

// upgrade describes the new replicas of one rollout.
type upgrade struct {
	hasGossip bool          // Both releases gossip if they can. They have no seeds.
	isLight   bool          // The new replicas use sqlguard.
	clockLead time.Duration // The new replicas' registrations state this lead.
	isFounder bool          // A new replica creates the tables.
}

// TestRolloutBesidePreviousRelease runs replicas of both releases on one database, and then rolls back.
func TestRolloutBesidePreviousRelease(t *testing.T) {
	if *previousAPI == "" {
		t.Skip("the test needs -rollouts.previous")
	}
	t.Parallel()
	for _, kind := range []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB} {
		for name, u := range map[string]upgrade{
			"auto with gossip":           {hasGossip: true},
			"auto without gossip":        {},
			"sqlguard beside gossip":     {hasGossip: true, isLight: true},
			"sqlguard without gossip":    {isLight: true},
			"a clock that leads":         {hasGossip: true, clockLead: time.Second},
			"the new release bootstraps": {hasGossip: true, isFounder: true},
		} {
			t.Run(string(kind)+"/"+name, func(t *testing.T) {
				t.Parallel()
				s := site.New(t, site.Config{Program: site.API, Database: kind, Gossip: u.hasGossip})
				f := &mixedFleet{Site: s, upgrade: u, users: &users{site: s}}
				f.rollOutAndBack()
			})
		}
	}
}

// mixedFleet runs replicas of two releases.
type mixedFleet struct {
	*site.Site
	upgrade
	users   *users
	serving []*member
}

func (f *mixedFleet) rollOutAndBack() {
	if f.isFounder {
		f.stop(f.startCurrent())
	}
	old := f.startPrevious()
	current := f.startCurrent()
	f.wantBothWays(old, current)
	if rows, err := f.Database.Admin("SELECT count(*) FROM rescind_settings"); f.clockLead == 0 && rows != "1" {
		f.T.Errorf("the table of settings has %s rows: %v", rows, err)
	}

	late := f.startPrevious() // This replica finds the new replica's registration.
	f.wantBothWays(late, current)
	f.stop(old)
	f.stop(late)
	f.endUsersAt(current)

	f.stop(current) // Only the database carries the list through the rollback.
	f.stop(f.startPrevious())
	f.stop(f.startCurrent())
}

func (f *mixedFleet) startPrevious() *member {
	f.Program.Path = *previousAPI
	return f.start(f.AddNode())
}

func (f *mixedFleet) startCurrent() *member {
	f.Program = site.API
	n := f.AddNode()
	n.API.IsLight = f.isLight
	n.API.ClockLead = f.clockLead
	return f.start(n)
}

// start returns a replica whose first answers are right, and at which users have then logged out.
func (f *mixedFleet) start(n *site.Node) *member {
	m := startMember(n, release{store: inDatabase, lifetime: time.Hour})
	n.Process().Await("the replica serves", n.IsServing)
	f.serving = append(f.serving, m)
	f.users.checkAll(m)
	f.endUsersAt(m)
	return m
}

func (f *mixedFleet) stop(m *member) {
	f.users.checkAll(m)
	m.Stop()
	f.serving = slices.DeleteFunc(f.serving, func(other *member) bool { return other == m })
	if log := m.Process().Log(); strings.Contains(log, "level=ERROR") {
		f.T.Errorf("%v has logged an error:\n%s", m, log)
	}
}

// endUsersAt logs one user out at a replica, suspends a second, and leaves a third alone. All replicas must agree.
func (f *mixedFleet) endUsersAt(at *member) {
	user := func(fate string) string { return fmt.Sprint(fate, "-", len(f.users.logins)) }
	loggedIn := f.users.logIn(user("logged-in"), at.release)
	loggedOut := f.users.logIn(user("logged-out"), at.release)
	suspended := f.users.logIn(user("suspended"), at.release)
	f.users.logOut(at, loggedOut)
	f.users.suspend(at, &suspended)
	f.users.logins = append(f.users.logins, loggedIn, loggedOut, suspended)

	for _, m := range f.serving {
		f.users.checkAll(m)
	}
}

// wantBothWays checks that logouts pass in both directions, and by gossip if both replicas have it.
func (f *mixedFleet) wantBothWays(a, b *member) {
	if f.hasGossip && !f.isLight {
		f.awaitGossipFrom(a)
		f.awaitGossipFrom(b)
	}
	f.endUsersAt(a)
	f.endUsersAt(b)
}

// awaitGossipFrom logs users out at a replica until all others acknowledge that, which they can do only by gossip.
func (f *mixedFleet) awaitGossipFrom(from *member) {
	fixtures.Eventually(f.T, "gossip from "+from.Name, func() bool {
		probe, _ := sign(rand.Text(), from.release)
		got := from.Send("POST /logout", probe)
		var receipt struct{ Acknowledged []any }
		isConfirmed := got.Status == http.StatusOK && json.Unmarshal([]byte(got.Body), &receipt) == nil
		return isConfirmed && len(receipt.Acknowledged) == len(f.serving)-1
	})
}
