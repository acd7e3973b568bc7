package sessions

import (
	"cmp"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/sqltest"
)

func TestBurstsInChromiumEndNoSession(t *testing.T) {
	t.Parallel()
	f := newFleet(t, sqltest.New(t, sqltest.Postgres), example(t))
	p := f.openPage()
	sessions := 5
	if *isLong {
		sessions = 150
	}

	for _, size := range []int{8, 20} {
		var failures []error
		for range sessions {
			launch.Must(t, p.call("logIn('bob', %q)", password))
			if err := cmp.Or(p.call("burst(%d)", size), p.call("reload()")); err != nil {
				failures = append(failures, err)
			}
		}
		if len(failures) > 0 {
			t.Errorf("bursts of %d break %d of %d sessions: %v", size, len(failures), sessions, failures[0])
		}
	}
}

// Ada stays logged in with Chromium and with her phone, while Bob keeps logging in and out.
func TestExampleThroughARolloutAndAFailover(t *testing.T) {
	t.Parallel()
	d, standby := replicatedDatabase(t)
	f := newFleet(t, d, example(t))
	p := f.openPage()
	launch.Must(t, p.call("logIn('ada', %q)", password))
	adasPhone := f.logIn("ada", phone)

	clients := f.newTraffic()
	defer clients.stop()
	clients.repeat(adasPhone.use)
	clients.repeat(func() {
		if err := cmp.Or(p.call("burst(3)"), p.call("reload()")); err != nil {
			f.judge.Violate("Ada's browser: %v", err)
		}
	})
	clients.repeat(func() {
		bob := f.newUser("bob")
		bob.use()
		f.logOut(bob, logouts["the others"])
		f.logOut(bob, logouts["by cookie"])
	})

	for range 2 {
		f.replaceOldest(example(t))
		clients.awaitRound()
	}
	launch.Must(t, standby.TakeOver())
	launch.Must(t, standby.Promote())
	clients.awaitRound()
	clients.stop()

	launch.Must(t, p.call("request('DELETE', '/auth/sessions/%s')", adasPhone.sessionID))
	adasPhone.note((*judge.Token).Confirm)
	adasPhone.isLoggedOut = true
	launch.Must(t, p.call("logOut()"))
	if err := p.call("reload()"); err == nil || !strings.Contains(err.Error(), "LoggedOut") {
		t.Errorf("after the logout, a reload gives %v", err)
	}
	f.audit()
}
