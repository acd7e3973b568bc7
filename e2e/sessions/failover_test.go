package sessions

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/proc"
	"rescind/internal/testing/sqltest"
)

// need skips the test if err says that the machine lacks something, and stops it after any other error.
func need(t *testing.T, err error) {
	t.Helper()
	if missing, ok := errors.AsType[*proc.Missing](err); ok {
		t.Skip(missing)
	}
	launch.Must(t, err)
}

// replicatedDatabase returns a database behind PgBouncer, and its synchronous standby.
func replicatedDatabase(t *testing.T) (*sqltest.Database, *sqltest.Standby) {
	bouncer, err := sqltest.Start(sqltest.PgBouncer)
	need(t, err)
	t.Cleanup(bouncer.Stop)
	d, err := bouncer.NewDatabase()
	launch.Must(t, err)

	standby, err := bouncer.StartStandby()
	launch.Must(t, err)
	t.Cleanup(standby.Stop)
	return d, standby
}

// promoteDuring starts the actions while the standby is read-only, promotes it, and waits for them. Clients repeat
// their requests, so some of those are under way at the moment of the promotion.
func promoteDuring(t *testing.T, standby *sqltest.Standby, actions []func()) {
	var running sync.WaitGroup
	defer running.Wait()
	for _, action := range actions {
		running.Go(action)
	}
	launch.Must(t, standby.Promote())
}

// prepareLogouts logs users in, and returns their next actions: two logouts of each kind, and refreshes.
func (f *fleet) prepareLogouts() (actions []func()) {
	for i := range 2 {
		for name, way := range logouts {
			u := f.newUser(fmt.Sprint(name, " ", i))
			actions = append(actions, func() { f.logOut(u, way) })
		}
		actions = append(actions, f.newUser(fmt.Sprint("staying ", i)).use)
	}
	return actions
}

func TestPromotionUnderTraffic(t *testing.T) {
	onlyLong(t)
	eachImport(t, func(t *testing.T, command []string) {
		d, standby := replicatedDatabase(t)
		f := newFleet(t, d, command)
		visits := f.startVisits()
		defer visits.stop()
		actions := f.prepareLogouts()

		launch.Must(t, standby.TakeOver())
		promoteDuring(t, standby, actions)
		visits.stop()

		f.start(command) // This replica knows only what the promoted server has.
		f.audit()
	})
}

func TestPromotionWithLostRows(t *testing.T) {
	eachImport(t, func(t *testing.T, command []string) {
		d, standby := replicatedDatabase(t)
		f := newFleet(t, d, command)
		actions := f.prepareLogouts()
		var losses []loss
		for name, way := range logouts {
			losses = append(losses, f.lostLogin(name, way), f.lostRefresh(name, way), f.lostLogout(name, way))
		}

		launch.Must(t, standby.FallBehind())
		var writing sync.WaitGroup
		for _, l := range losses {
			writing.Go(l.write)
			actions = append(actions, l.afterwards)
		}
		writing.Wait()

		restored := f.judge.Restoring()
		launch.Must(t, standby.TakeOver())
		kept, err := d.Admin("SELECT count(*) FROM rescind_sessions WHERE user_id LIKE 'lost login%'")
		if kept != fmt.Sprint(len(logouts)) {
			t.Fatalf("the standby has %s rows of the users with a lost login, want one for each: %v", kept, err)
		}
		visits := f.startVisits()
		defer visits.stop()
		promoteDuring(t, standby, actions)
		visits.stop()
		restored()

		f.start(command)
		f.audit()
	})
}

// loss is a write that the standby never gets, and what its user does after the failover.
type loss struct{ write, afterwards func() }

// lostLogin loses the row of a user's browser.
func (f *fleet) lostLogin(name string, way logout) loss {
	u := user{name: "lost login, " + name}
	u.phone = f.logIn(u.name, phone)
	return loss{
		write: func() {
			u.browser = f.logIn(u.name, browser)
			u.browser.refreshToken.Begin() // That client must log in again.
		},
		afterwards: func() { f.logOutOrLearnWhyNot(u, way) },
	}
}

// lostRefresh leaves a user's browser with a refresh token that its row does not know.
func (f *fleet) lostRefresh(name string, way logout) loss {
	u := f.newUser("lost refresh, " + name)
	return loss{
		write: u.browser.use,
		afterwards: func() {
			u.browser.accessToken.Begin() // The next refresh looks like a theft.
			u.browser.refreshToken.Begin()
			f.logOutOrLearnWhyNot(u, way)
		},
	}
}

// lostLogout loses a confirmed logout, which the replicas must write back.
func (f *fleet) lostLogout(name string, way logout) loss {
	u := f.newUser("lost logout, " + name)
	return loss{write: func() { f.mustLogOut(u, way) }, afterwards: u.use}
}

// logOutOrLearnWhyNot allows one failure: a cookie that the database does not know cannot log out the other devices.
// The answer must say so, also when the client asks again, and the browser's own session must end.
func (f *fleet) logOutOrLearnWhyNot(u user, way logout) {
	for range 2 {
		got, isSuccess := f.tryLogOut(u, way)
		if isSuccess {
			return
		}
		isRefusal := got.status == http.StatusBadRequest || got.status == http.StatusForbidden
		if !isRefusal || !strings.Contains(got.body, "other devices stay logged in") {
			f.judge.Violate("the logout of %s gets %d %s", u.name, got.status, got.body)
		}
	}
	u.browser.accessToken.Acknowledge()
	u.browser.isLoggedOut = true
}
