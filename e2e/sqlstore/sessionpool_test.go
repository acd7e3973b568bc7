package sqlstore

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"
	"sync"
	"testing"

	"rescind/guard/sessions"
	"rescind/internal/storage/sessionstore"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

var forcedUsers = flag.Int("sessions.users", 300, "for how many users TestParallelForcedRefreshes changes the role")

func TestSessionsKnowTheSizeOfThePool(t *testing.T) {
	eachDriver(t, func(t *testing.T, d *sqltest.Database, driver driverCase) {
		if size := sessionstore.NewSQL(t.Context(), driver.open(t, d.DSN(), 5), "rescind").PoolSize(); size != 5 {
			t.Errorf("the size is %d, want 5", size)
		}
	})
}

// blockSessions blocks all statements of sessions until unlock is called.
func blockSessions(t *testing.T, d *sqltest.Database) (unlock func()) {
	lock := "BEGIN; LOCK TABLE rescind_sessions"
	release := "ROLLBACK"
	if d.Server.Kind == sqltest.MariaDB {
		lock = "LOCK TABLES rescind_sessions WRITE"
		release = "UNLOCK TABLES"
	}
	locker := must(poolOf(t, d.URL()).Conn(t.Context()))(t)
	must(locker.ExecContext(t.Context(), lock))(t)
	return func() {
		defer locker.Close()
		must(locker.ExecContext(t.Context(), release))(t)
	}
}

func TestLogoutsWorkWhileTheSessionsAreLocked(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		db := sized(t, poolOf(t, d.URL()), 2)
		g, log, err := openGuard(t, db, "RESCIND_GOSSIP_OFF=true")
		a := sessionsOf(t, must(g, err)(t), sessions.Config{})
		if !strings.Contains(log.String(), "too small for sessions") {
			t.Errorf("the log does not warn of the pool:\n%s", log)
		}
		tokens := a.login(t, "ada", sessions.Options{})

		unlock := blockSessions(t, d)
		ctx, stop := context.WithCancel(t.Context())
		var clients sync.WaitGroup
		defer clients.Wait()
		defer unlock()
		defer stop()
		for range 100 {
			clients.Go(func() {
				fixtures.Poll(func() bool {
					_, _ = a.Refresh(ctx, tokens.RefreshToken)
					return ctx.Err() != nil
				})
			})
		}

		must(retrying(func() (any, error) { return nil, g.LogoutUser(t.Context(), "ada") }))(t)
		// Only the list's few statements may have waited for a connection.
		if waits := db.Stats().WaitCount; waits >= 98 {
			t.Errorf("%d statements have waited in the pool", waits)
		}
	})
}

func TestParallelForcedRefreshes(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		g, _, err := openGuard(t, sized(t, poolOf(t, d.URL()), 3))
		a := sessionsOf(t, must(g, err)(t), sessions.Config{})
		b := openLightSessions(t, d, sessions.Config{})
		tokens := a.login(t, "7", sessions.Options{})

		for _, replica := range []sessionApp{a, b} {
			errs := make([]error, *forcedUsers)
			atOnce(len(errs), func(i int) { errs[i] = replica.ForceRefresh(t.Context(), fmt.Sprint(i)) })
			if err := cmp.Or(errs...); err != nil {
				t.Fatal(err)
			}
			if _, err := replica.guard.Check(t.Context(), tokens.AccessToken); !errors.Is(err, token.ErrExpired) {
				t.Errorf("the token gets %v", err)
			}
			tokens = must(replica.tryRefresh(t, tokens))(t)
		}
	})
}
