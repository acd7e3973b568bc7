package sessions

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/internal/testing/fixtures"
)

// user has a session on each of two devices.
type user struct {
	name           string
	browser, phone *device
}

func (f *fleet) newUser(name string) user {
	return user{name: name, browser: f.logIn(name, browser), phone: f.logIn(name, phone)}
}

func (u user) use() {
	u.browser.use()
	u.phone.use()
}

// logout is one way to log out. It returns the request, and the devices that it must log out.
type logout func(user) (request, []*device)

var logouts = map[string]logout{
	"by access token": func(u user) (request, []*device) {
		return u.phone.withAccessToken("POST /auth/logout"), []*device{u.phone}
	},
	"by cookie": func(u user) (request, []*device) {
		return u.browser.withRefreshToken("POST /auth/logout"), []*device{u.browser}
	},
	"by body": func(u user) (request, []*device) {
		return u.phone.withRefreshToken("POST /auth/logout"), []*device{u.phone}
	},
	"everywhere by access token": func(u user) (request, []*device) {
		return u.browser.withAccessToken("POST /auth/logout-everywhere"), []*device{u.browser, u.phone}
	},
	"everywhere by cookie": func(u user) (request, []*device) {
		return u.browser.withRefreshToken("POST /auth/logout-everywhere"), []*device{u.browser, u.phone}
	},
	"the others": func(u user) (request, []*device) {
		return u.browser.withAccessToken("POST /auth/logout-others"), []*device{u.phone}
	},
	"one device": func(u user) (request, []*device) {
		return u.browser.withAccessToken("DELETE /auth/sessions/" + u.phone.sessionID), []*device{u.phone}
	},
}

// tryLogOut sends a logout. If a client would take the reply for a success, the judge holds the replicas to that.
func (f *fleet) tryLogOut(u user, way logout) (got reply, isSuccess bool) {
	q, targets := way(u)
	for _, d := range targets {
		d.note((*judge.Token).Begin)
	}

	got = insist(f.send, q)
	for _, d := range targets {
		switch got.status {
		case http.StatusOK, http.StatusNoContent:
			d.note((*judge.Token).Confirm)
		case http.StatusUnauthorized, http.StatusNotFound: // An attempt that got 503 must have ended the session.
			d.note((*judge.Token).Acknowledge)
		default:
			return got, false
		}
		d.isLoggedOut = true
	}
	return got, true
}

func (f *fleet) mustLogOut(u user, way logout) {
	if got, isSuccess := f.tryLogOut(u, way); !isSuccess {
		f.judge.Violate("the logout of %s gets %d %s", u.name, got.status, got.body)
	}
}

// logOut demands a success, and then presents the user's tokens.
func (f *fleet) logOut(u user, way logout) {
	f.mustLogOut(u, way)
	u.use()
}

// visit logs a user in, uses the sessions, and logs out.
func (f *fleet) visit(name string, way logout) {
	u := f.newUser(name)
	u.use()
	f.logOut(u, way)
}

// traffic repeats the actions of clients in the background.
type traffic struct {
	fleet   *fleet
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
	rounds  []*atomic.Int64 // Each counts the rounds that one action has finished.
}

// pace is the least time between two rounds of an action.
const pace = 250 * time.Millisecond

func (f *fleet) newTraffic() *traffic {
	ctx, cancel := context.WithCancel(f.t.Context())
	return &traffic{fleet: f, ctx: ctx, cancel: cancel}
}

// startVisits lets new users take each way to log out, again and again.
func (f *fleet) startVisits() *traffic {
	t := f.newTraffic()
	for name, way := range logouts {
		t.repeat(func() { f.visit(name+" at "+time.Now().Format(time.StampMicro), way) })
	}
	return t
}

func (t *traffic) repeat(action func()) {
	rounds := new(atomic.Int64)
	t.rounds = append(t.rounds, rounds)
	t.running.Go(func() {
		for tick := time.Tick(pace); t.ctx.Err() == nil; <-tick {
			action()
			rounds.Add(1)
		}
	})
}

// awaitRound waits until each action has begun and finished another round.
func (t *traffic) awaitRound() {
	var goals []int64
	for _, rounds := range t.rounds {
		goals = append(goals, rounds.Load()+2)
	}
	for i, rounds := range t.rounds {
		fixtures.Eventually(t.fleet.t, "the clients go on", func() bool { return rounds.Load() >= goals[i] })
	}
}

// stop lets the present rounds finish. It may be called twice.
func (t *traffic) stop() {
	t.cancel()
	t.running.Wait()
}
