package sessions

import (
	"flag"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"testing"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/proc"
	"rescind/internal/testing/sqltest"
)

var previousCommit = flag.String("sessions.previous", "", "a released commit with package sessions, such as 567f58ba")

func TestRolloutBesidePreviousRelease(t *testing.T) {
	if *previousCommit == "" {
		t.Skip("the test needs -sessions.previous")
	}
	t.Parallel()
	program := filepath.Join(t.TempDir(), "previous")
	need(t, proc.BuildAgainst(t.Context(), *previousCommit, "bench/internal/sessionapp/main.go", program))

	for _, kind := range []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB} {
		t.Run(string(kind), func(t *testing.T) {
			eachImport(t, func(t *testing.T, current []string) {
				previous := slices.Concat([]string{program}, current[1:])
				f := newFleet(t, sqltest.New(t, kind), previous)
				f.rollThrough(current, current, previous, previous)
			})
		})
	}
}

// rollThrough replaces the oldest replica by each of the commands, under traffic. At each stage, a user logs in who
// goes on refreshing until the end, and others who log out at the next stage.
func (f *fleet) rollThrough(commands ...[]string) {
	clients := f.startVisits()
	defer clients.stop()

	for stage, command := range commands {
		clients.repeat(f.newUser(fmt.Sprint("staying since stage ", stage)).use)
		leaving := map[string]user{}
		for name := range logouts {
			leaving[name] = f.newUser(fmt.Sprint(name, " after stage ", stage))
			leaving[name].use()
		}

		f.replaceOldest(command)
		for name, u := range leaving {
			f.logOut(u, logouts[name])
		}
		f.wantRetryAndTheft(f.serving[0], f.serving[1])
		clients.awaitRound()
	}
	clients.stop()
	f.audit()
}

// wantRetryAndTheft rotates a token at one replica, and presents the replaced token to the other. That is a retry after
// one rotation, and a theft after two.
func (f *fleet) wantRetryAndTheft(rotating, other *replica) {
	d := f.logIn("robbed", browser)
	replay := d.withRefreshToken("POST /auth/refresh")
	d.useAt(rotating)
	second := d.refreshToken.Raw
	if got := insist(other.send, replay); got.cookie != second {
		f.judge.Violate("%v answers a retry with %d, and without the successor from %v", other, got.status, rotating)
	}

	fixtures.Eventually(f.t, "the token rotates again", func() bool {
		d.useAt(rotating)
		return d.refreshToken.Raw != second
	})
	d.note((*judge.Token).Begin)
	if got := insist(other.send, replay); got.status != http.StatusUnauthorized {
		f.judge.Violate("%v answers a stolen token with %d", other, got.status)
	}
	d.note((*judge.Token).Acknowledge)
	d.isLoggedOut = true
}
