package bans

// These tests roll from the last release to this source tree, back, and forward again.

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"rescind/internal/testing/fixtures"
)

// rolls says for each step of a test whether the application's next replica is of the last release.
var rolls = []bool{false, true, false}

// application has one replica between its rolls, and remembers the tokens of its users.
type application struct {
	*site
	own     settings
	replica *program

	valid, ended []string
	banned       []string // These are users.
}

func startWithLastRelease(s *site, own settings) *application {
	a := &application{site: s, own: own}
	a.replica = s.serving(s.launchMember(own, true), own)
	s.awaitRow(own.issuer(), isProven)
	a.valid = []string{own.token("first")}
	return a
}

func needLastRelease(t *testing.T) {
	if *previous == "" {
		t.Skip("the test needs -bans.previous")
	}
	t.Parallel()
}

// roll replaces the replica. While both run, users log out at each.
func (a *application) roll(isOld bool) {
	a.Helper()
	next := a.started(a.launchMember(a.own, isOld))
	a.check(next)
	a.endUsersAt(next)
	a.endUsersAt(a.replica)
	a.awaitBanned(next, a.own, a.banned[len(a.banned)-1])
	a.check(a.replica)

	a.replica.stop()
	a.replica = next
	a.check(next)
}

// endUsersAt logs one user out, and one out everywhere. It then bans a third, and leaves a fourth alone.
func (a *application) endUsersAt(p *program) {
	a.Helper()
	user := func(fate string) string { return fmt.Sprint(fate, len(a.banned)) }
	out, everywhere := a.own.token(user("out")), a.own.token(user("everywhere"))
	a.valid = append(a.valid, a.own.token(user("valid")))
	a.ended = append(a.ended, out, everywhere)

	a.call(p, "POST /logout", out)
	a.call(p, "POST /everywhere/"+user("everywhere"), "")
	a.call(p, "POST /ban/"+user("banned"), "")
	a.banned = append(a.banned, user("banned"))
}

// check demands the right answer to each token at once. Only a 503 is asked again.
func (a *application) check(p *program) {
	a.Helper()
	refused := slices.Clone(a.ended)
	for _, user := range a.banned {
		refused = append(refused, a.own.token(user))
	}

	for want, tokens := range map[int][]string{http.StatusOK: a.valid, http.StatusUnauthorized: refused} {
		for i, raw := range tokens {
			var got int
			fixtures.Eventually(a, "the replica answers", func() bool {
				got = send(p.routes, "GET /v1/check", raw, "").Code
				return got != http.StatusServiceUnavailable
			})
			if got != want {
				a.Errorf("token %d of %s gets %d, want %d; the replica is old: %t", i, a.own.issuer(), got, want, p.isOld)
			}
		}
	}
}

func TestRolloutKeepsEveryLoginAndLogout(t *testing.T) {
	needLastRelease(t)
	for name, own := range map[string]settings{"unnamed": unnamed, "with a claim": shop.withUserClaim("uid")} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onEachDatabase(t, func(s *site) {
				a := startWithLastRelease(s, own)
				a.endUsersAt(a.replica)
				for _, isOld := range rolls {
					a.roll(isOld)
				}
			})
		})
	}
}

// The script and the back office have no name, and adopt the API's.
func TestRolloutLiftsTheBansOfAnOldScript(t *testing.T) {
	needLastRelease(t)
	onEachDatabase(t, func(s *site) {
		a := startWithLastRelease(s, shop)
		lifted := []string{"by-the-API", "by-a-script", "by-a-command"}
		for _, user := range append([]string{"kept"}, lifted...) {
			s.mustRunScript(unnamed, true, "ban", user)
			a.banned = append(a.banned, user)
		}
		office := s.started(s.launchMember(unnamed, true))
		s.awaitBanned(office, unnamed, lifted[0])

		a.roll(false)
		s.call(a.replica, "POST /reinstate/"+lifted[0], "")
		s.mustRunScript(unnamed, false, "reinstate", lifted[1])
		s.mustCommand("reinstate", lifted[2], "--iss", "shop")
		a.banned = slices.DeleteFunc(a.banned, func(user string) bool { return slices.Contains(lifted, user) })
		for _, user := range lifted {
			s.awaitValid(office, unnamed, user)
			s.awaitValid(a.replica, shop, user)
			a.valid = append(a.valid, shop.token(user))
		}
		office.stop()

		for _, isOld := range rolls[1:] {
			a.roll(isOld)
			office = s.started(s.launchMember(unnamed, isOld))
			a.check(office)
			office.stop()
		}
	})
}
