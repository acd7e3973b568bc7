package sqldb

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// blockWrite returns when a write waits for a lock on the extra connection of a pool with this many free places. Other
// statements are answered. The write may wait for 8 s, because it has timed out before.
func blockWrite(t *testing.T, free int) (*Pool, *primary) {
	db, server := poolOfSize(t, 4)
	hold(t, db, 4-free)
	p := keeping(t, db)
	keepSending(t, p, time.Second)

	type blocked struct{}
	server.answer = func(ctx context.Context) error {
		if ctx.Value(blocked{}) != nil {
			return after(7 * time.Second)(ctx)
		}
		return nil
	}
	write := SQL{Postgres: "INSERT"}
	adapted, _ := p.adapt(t.Context(), write, true)
	adapted.patience.doublings.Store(maxDoublings)

	var writer sync.WaitGroup
	t.Cleanup(writer.Wait)
	writer.Go(func() { _, _ = p.Exec(context.WithValue(t.Context(), blocked{}, true), write) })
	synctest.Wait()
	return p, server
}

func TestAReadUsesTheFreePlaceWhileAWriteHoldsTheExtraConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, _ := blockWrite(t, 1)
		began := time.Now()
		if err := ping(t.Context(), p, new(patience)); err != nil || time.Since(began) > readEvery/2 {
			t.Errorf("the read ends after %v with %v", time.Since(began), err)
		}
		wantInUse(t, p.db, 3)

		if _, err := p.Exec(t.Context(), SQL{Postgres: "UPDATE"}); !errors.Is(err, ErrNoAnswer) {
			t.Errorf("a second write, which might block the last place too, ends with %v", err)
		}
	})
}

func TestAWaitForTheExtraConnectionIsNoSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, server := blockWrite(t, 0)
		for range 2 {
			if err := ping(t.Context(), p, new(patience)); !errors.Is(err, ErrNoAnswer) {
				t.Errorf("a read without a connection ends with %v", err)
			}
		}
		if dials := server.dials.Load(); dials != 5 {
			t.Errorf("the server has got %d connections, want the pool's 4 and an extra one", dials)
		}
	})
}

var errServerFull = errors.New("postgres://app:hunter2@db/app: too many connections (SQLSTATE 53300)")

func TestARefusedExtraConnectionIsReportedOnceAndRetriedRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, server := poolOfSize(t, 2)
		var logged strings.Builder
		p := Open(db)
		defer p.Release()
		p.server.Store(&Server{IsPostgres: true})
		p.KeepConnection(slog.New(slog.NewTextHandler(&logged, nil)))
		hold(t, db, 1)
		hold(t, db, 1)()
		server.refuse(errServerFull)

		wantQueries(t, p)
		synctest.Wait()
		if refused := server.attempts.Load() - 2; refused > 7 {
			t.Errorf("the server has refused %d logins in 30 s", refused)
		}
		text := logged.String()
		if strings.Count(text, "\n") != 1 || !strings.Contains(text, "max_connections") || strings.Contains(text, "hunter2") {
			t.Errorf("the log is %q, want one warning with the cure and without the password", text)
		}

		server.refusal.Store(nil)
		keepSending(t, p, maxRetryExtraAfter+readEvery)
		if open := server.open.Load(); open != 3 {
			t.Errorf("the server has %d connections after the cure, want the pool's 2 and an extra one", open)
		}
	})
}

func TestOnlyARunningServerRefuses(t *testing.T) {
	refuses := map[error]bool{
		errServerFull: true,
		errors.New("Error 1226 (42000): User 'app' has exceeded the 'max_user_connections' resource"): true,
		errors.New("FATAL: no more connections allowed (max_client_conn) (SQLSTATE 08P01)"):           true,
		errors.New("password authentication failed (SQLSTATE 28P01)"):                                 true,
		fmt.Errorf("after the login: %w", errRejected):                                                true,

		errors.New("dial tcp: connection refused"):                          false,
		errors.New("the database system is shutting down (SQLSTATE 57P03)"): false,
	}
	for login, want := range refuses {
		synctest.Test(t, func(t *testing.T) {
			db, server := poolOfSize(t, 2)
			hold(t, db, 2)
			server.refuse(login)
			p := Open(db)
			defer p.Release()
			p.KeepConnection(quiet)

			if err := ping(t.Context(), p, new(patience)); !errors.Is(err, ErrNoAnswer) || NeedsOperator(err) != want {
				t.Errorf("after %q, the wait for the full pool ends with %v", login, err)
			}
		})
	}
}

func TestAnOldRefusalDoesNotHideAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, p := newFreezable(t)
		p.server.Store(&Server{IsPostgres: true})
		p.db.SetMaxIdleConns(4)
		release := hold(t, p.db, 3)
		server.refuse(errServerFull)
		keepSending(t, p, time.Second)
		release()
		keepSending(t, p, 2*extraFor)

		hold(t, p.db, 3)
		server.freeze()
		server.former.Store(0) // Only logins hang, so the replica returns its connection.
		mustWrite(t, p)
		hold(t, p.db, 1)
		if err := ping(t.Context(), p, new(patience)); err == nil || NeedsOperator(err) {
			t.Errorf("while the login hangs, the statement ends with %v", err)
		}
	})
}

func TestAStatementThatWaitsForTheFullPoolTakesALateExtraConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, p := newFreezable(t)
		hold(t, p.db, 3)
		server.loginTakes = retryExtraAfter + readEvery*2
		pingUntilAnswered(t, p, new(patience), time.Hour) // This returns the kept connection.
		hold(t, p.db, 1)

		if err := ping(t.Context(), p, new(patience)); err != nil {
			t.Errorf("the statement fails: %v", err)
		}
	})
}

func TestALoginThatReachesNoServerIsRetriedEverySecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, server := poolOfSize(t, 2)
		p := keeping(t, db)
		hold(t, db, 1)
		server.refuse(errors.New("dial tcp: connection refused"))
		keepSending(t, p, 10*time.Second)
		if failed := server.attempts.Load() - 2; failed < 8 || failed > 10 {
			t.Errorf("the replica has tried %d logins in 10 s", failed)
		}
	})
}
