package bans

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// The matrix has two programs. Here a script bans, and a third program sees only the script's copy of the ban.
func TestAScriptsBanIsLiftedAtEveryFollower(t *testing.T) {
	t.Parallel()
	db := sqltest.New(t, sqltest.Postgres)
	s := &site{T: t, db: db, pool: openPool(t, db)}
	s.setUp = setUp{fleet: processes, api: named, second: onlySecret, role: follower}
	s.start(false)
	namedFollower := s.launchFollower(named.settings)
	script := openGuard(t, db, onlySecret.settings)

	atAPI := s.adminOf(func() *program { return s.apiProgram }, "API's admin", "")
	atFollower := methodsOf(func() *program { return namedFollower }, "follower's guard", "")
	for i, e := range []entrance{atAPI, atFollower, s.commandWith("", "")} {
		user := fmt.Sprint("user", i)
		fixtures.Eventually(t, "the ban is stored", func() bool { return script.Suspend(t.Context(), user) == nil })
		s.awaitLog(s.apiProgram, s.secondProgram, namedFollower)
		if refusals, judges := s.refusals(false, user); refusals != judges {
			t.Errorf("%d of %d programs refuse the banned user", refusals, judges)
		}

		r := s.do(e, lift, user)
		s.awaitLog(s.apiProgram, s.secondProgram)
		if s.isRefusedAnywhere(false, user) || r.isAboutNames() {
			t.Errorf("%s has not lifted both copies: %s", e.label, r.text)
		}
	}
}

func TestOnlyALostNameMakesTheAPIWarnOfTheDefaultName(t *testing.T) {
	t.Parallel()
	for _, wasUnnamed := range []bool{false, true} {
		db := sqltest.New(t, sqltest.Postgres)
		inVirtualTime(t, func(t *testing.T) {
			if wasUnnamed {
				launch.Must(t, openGuard(t, db, onlySecret.settings).Close())
			}
			api := openGuard(t, db, named.settings)
			script := openGuard(t, db, onlySecret.settings)
			launch.Must(t, errors.Join(script.Suspend(t.Context(), "bob"), script.Close()))

			time.Sleep(15 * time.Second) // A node summarises its records only every few seconds.
			if problems := api.Verifier().NameKeeper().NamingProblems(); (len(problems) > 0) != wasUnnamed {
				t.Errorf("the API was unnamed before: %v; it reports %v", wasUnnamed, problems)
			}
		})
	}
}
