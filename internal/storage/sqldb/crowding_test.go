package sqldb

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// getStuck sends a replica's statements until one of them has returned the kept connection to the stuck pool, and has
// begun the login of the extra one.
func getStuck(t *testing.T, p *Pool) {
	t.Helper()
	for range firstQueryWaits / readEvery {
		time.Sleep(readEvery)
		pingUntilAnswered(t, p, new(patience), time.Hour)
		synctest.Wait()
		if p.isStuck(p.keeper.Load()) {
			return
		}
	}
	t.Fatal("the replica does not find the pool stuck")
}

// blockWrite returns when a write waits for a lock on the extra connection of a pool with this many free places. Other
// statements are answered. The write may wait for 8 s, because it has timed out before.
func blockWrite(t *testing.T, free int) (*Pool, *primary) {
	db, server := poolOfSize(t, 4)
	hold(t, db, 4-free)
	p := keeping(t, db)
	getStuck(t, p)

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
		release := hold(t, db, 1)
		release() // The pool's second connection stays open, so only the extra one needs a login.
		before := server.attempts.Load()
		server.refuse(errServerFull)
		mustWrite(t, p)

		wantQueries(t, p)
		synctest.Wait()
		const most = 7 // The pause between logins doubles from retryExtraAfter to maxRetryExtraAfter.
		if refused := server.attempts.Load() - before; refused > most {
			t.Errorf("the server has refused %d logins in 30 s, want at most %d", refused, most)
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

		// First the server refuses the extra connection, and then the pool recovers without it.
		release := hold(t, p.db, 3)
		server.refuse(errServerFull)
		getStuck(t, p)
		release()
		keepSending(t, p, time.Second)

		// Later the pool is stuck again, and this time the login hangs. That is an outage, which needs no operator.
		hold(t, p.db, 3)
		server.freeze()
		server.former.Store(0) // Only logins hang, so the replica returns its connection.
		getStuck(t, p)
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
		getStuck(t, p)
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
		before := server.attempts.Load()
		server.refuse(errors.New("dial tcp: connection refused"))
		getStuck(t, p)
		keepSending(t, p, 9*time.Second)
		if failed := server.attempts.Load() - before; failed < 8 || failed > 10 {
			t.Errorf("the replica has tried %d logins in 10 s", failed)
		}
	})
}

// keepBusy runs queries of 200 ms in that many workers, until the test ends. None may fail.
func keepBusy(t *testing.T, db *sql.DB, count int) {
	var workers sync.WaitGroup
	t.Cleanup(workers.Wait)
	for range count {
		workers.Go(func() {
			for t.Context().Err() == nil {
				conn, err := db.Conn(t.Context())
				if err != nil {
					if t.Context().Err() == nil {
						t.Errorf("the application's query fails: %v", err)
					}
					return
				}
				time.Sleep(200 * time.Millisecond)
				conn.Close()
			}
		})
	}
}

func TestABusyPoolGetsNoExtraConnection(t *testing.T) {
	for _, held := range []int{0, 2} {
		for _, workers := range []int{3, 6, 500} {
			synctest.Test(t, func(t *testing.T) {
				db, server := poolOfSize(t, 4)
				db.SetMaxIdleConns(4)
				statement, _ := db.Prepare("SELECT") // The pool lists prepared statements beside its connections.
				defer statement.Close()
				p := keeping(t, db)
				hold(t, db, held)
				keepBusy(t, db, workers)
				keepSending(t, p, 30*time.Second)
				if logins := server.attempts.Load(); logins != 4 {
					t.Errorf("with %d held and %d workers, the server has seen %d logins, want 4", held, workers, logins)
				}
			})
		}
	}
}

func TestQueriesThatTimeOutInTheQueueAreNoProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, _ := poolOfSize(t, 4)
		p := keeping(t, db)
		hold(t, db, 3)
		var replica sync.WaitGroup
		defer replica.Wait()
		replica.Go(func() { keepSending(t, p, 2*firstQueryWaits) })

		for began := time.Now(); time.Since(began) < firstQueryWaits; {
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			_, err := db.ExecContext(ctx, "SELECT")
			cancel()
			if err == nil {
				return
			}
		}
		t.Error("no query is answered")
	})
}

// The replica's statements never wait, however long the queue of the pool is.
func TestTheExtraConnectionClosesWhenThePoolMovesAgain(t *testing.T) {
	for workers, within := range map[int]time.Duration{0: 2 * readEvery, 6: 5 * time.Second, 30: time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			db, server := poolOfSize(t, 4)
			db.SetMaxIdleConns(4)
			p := keeping(t, db)
			release := hold(t, db, 3)
			keepBusy(t, db, workers)
			keepSending(t, p, 10*time.Second)
			if open := server.open.Load(); open != 5 {
				t.Errorf("with %d workers, %d connections are open, want 4 and an extra one", workers, open)
			}

			release()
			keepSending(t, p, within)
			if open, logins := server.open.Load(), server.attempts.Load(); open != 4 || logins != 5 {
				t.Errorf("with %d workers, %d connections are open after %d logins, want 4 and 5", workers, open, logins)
			}
		})
	}
}
