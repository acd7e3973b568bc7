//go:build unix

package database

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

var previousAPI = flag.String("rollouts.previous", "",
	"this package's test binary, built from release 3b45b4b3; TestRolloutBesidePreviousRelease needs it")

// upgrade describes the new replicas of one rollout.
type upgrade struct {
	hasGossip bool          // Both releases gossip if they can. They have no seeds.
	isLight   bool          // The new replicas use sqlguard.
	clockLead time.Duration // The previous release cannot dial a replica whose registration states a lead.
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
				f := &mixedFleet{upgrade: u, t: t, users: &users{t: t}, database: sqltest.New(t, kind), key: randomKey()}
				f.rollOutAndBack()
			})
		}
	}
}

// mixedFleet runs replicas of two releases.
type mixedFleet struct {
	upgrade
	t        *testing.T
	users    *users
	database *sqltest.Database
	key      string

	started int
	serving []*member
}

func (f *mixedFleet) rollOutAndBack() {
	if f.isFounder {
		f.stop(f.startCurrent())
	}
	old := f.startPrevious()
	current := f.startCurrent()
	f.wantBothWays(old, current)
	if rows, err := f.database.Admin("SELECT count(*) FROM rescind_settings"); f.clockLead == 0 && rows != "1" {
		f.t.Errorf("the new table has %s rows: %v", rows, err)
	}

	late := f.startPrevious() // This replica finds the new tables, and the new replica's registration.
	f.wantBothWays(late, current)
	f.stop(old)
	f.stop(late)
	f.endUsersAt(current)

	f.stop(current) // Only the database carries the list through the rollback.
	f.stop(f.startPrevious())
	f.stop(f.startCurrent())
}

func (f *mixedFleet) startPrevious() *member {
	return f.start("previous", *previousAPI, apiSettings{})
}

func (f *mixedFleet) startCurrent() *member {
	return f.start("current", testBinary(f.t), apiSettings{IsLight: f.isLight, ClockLead: f.clockLead})
}

// start returns a replica whose first answers are right, and at which users have then logged out.
func (f *mixedFleet) start(name, program string, settings apiSettings) *member {
	f.started++
	m := &member{release: release{store: inDatabase, lifetime: time.Hour}, number: f.started}
	settings.Secrets = m.settings().Secrets
	settings.Lifetime = m.lifetime
	settings.Driver = drivers[f.database.Server.Kind]
	settings.DSN = f.database.DSN()
	gossip := "RESCIND_GOSSIP_OFF=true"
	if f.hasGossip {
		gossip = "RESCIND_GOSSIP_BIND=127.0.0.1:0"
	}

	env := []string{"RESCIND_CLUSTER_KEY=" + f.key, gossip}
	m.replica = startReplica(f.t, fmt.Sprint(name, "-", m.number), exec.Command(program), settings, env)
	must(f.t, m.awaitReady())
	f.serving = append(f.serving, m)
	f.users.checkAll(m)
	f.endUsersAt(m)
	return m
}

func (f *mixedFleet) stop(m *member) {
	f.users.checkAll(m)
	m.stop()
	f.serving = slices.DeleteFunc(f.serving, func(other *member) bool { return other == m })
	if log := m.Output(); strings.Contains(log, "level=ERROR") {
		f.t.Errorf("%s has logged an error:\n%s", m.name, log)
	}
}

// endUsersAt logs one user out at a replica, suspends a second, and leaves a third alone. All replicas must agree.
func (f *mixedFleet) endUsersAt(at *member) {
	for _, fate := range []fate{loggedIn, loggedOut, suspended} {
		l := logIn(fmt.Sprint("user-", len(f.users.logins)), at.release)
		switch fate {
		case loggedOut:
			f.users.logOut(at, l)
		case suspended:
			f.users.suspend(at, l)
		}
		l.fate = fate
		l.knownFrom = f.started + 1
		f.users.logins = append(f.users.logins, l)
	}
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
	probes := 0
	fixtures.Eventually(f.t, "gossip from "+from.name, func() bool {
		probes++
		got := from.send("/logout", logIn(fmt.Sprint("probe ", from.name, f.started, probes), from.release).token)
		var receipt struct{ Acknowledged []any }
		isConfirmed := got.Status == http.StatusOK && json.Unmarshal([]byte(got.Body), &receipt) == nil
		return isConfirmed && len(receipt.Acknowledged) == len(f.serving)-1
	})
}
