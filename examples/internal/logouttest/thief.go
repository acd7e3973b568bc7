package logouttest

import (
	"net/http"
	"testing"
	"time"
)

// The owner changes her password just after the thief's login has read the old one.
func (e Example) testLoginUnderWay(t *testing.T) {
	a := e.start(t)
	changePassword := func() {
		if err := a.guard.LogoutUser(t.Context(), "ada"); err != nil {
			t.Error(err)
		}
		a.setClock(time.Now())
	}
	a.duringLogin.Store(&changePassword)

	a.wantEnded(a.login("ada"))
	a.wantAlive(a.login("ada"))
}

// The second replica has not heard of the logout, and mints tokens that are newer than it.
func (e Example) testLateRefresh(t *testing.T) {
	a := e.start(t)
	lagging := &app{t: t, example: e, secret: a.secret, open: a.open}
	lagging.serve()
	phone, stolen, other := a.login("ada"), a.login("ada"), a.login("bob")
	a.want(http.StatusOK, "POST /logout-everywhere", bearer(phone.access))

	a.setClock(time.Now())
	lagging.setClock(time.Now())
	a.wantEnded(lagging.refresh(stolen))
	a.wantAlive(lagging.refresh(other))
}

func (e Example) testOtherSpelling(t *testing.T) {
	a := e.start(t)
	if err := a.guard.Suspend(t.Context(), "ada"); err != nil {
		t.Fatal(err)
	}
	a.wantEnded(a.login("ADA"), a.login("ada "))
}
