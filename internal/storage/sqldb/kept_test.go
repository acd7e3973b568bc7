package sqldb

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

var quiet = slog.New(slog.DiscardHandler)

// keeping returns the Pool of a replica that has just sent a statement.
func keeping(t *testing.T, db *sql.DB) *Pool {
	t.Helper()
	p := Open(db)
	p.server.Store(&Server{IsPostgres: true})
	p.KeepConnection(quiet)
	t.Cleanup(p.Release)
	mustWrite(t, p)
	return p
}

func mustWrite(t *testing.T, p *Pool) {
	t.Helper()
	if _, err := p.Exec(t.Context(), SQL{Postgres: "UPDATE"}); err != nil {
		t.Errorf("the statement fails: %v", err)
	}
}

func poolOfSize(t *testing.T, size int) (*sql.DB, *primary) {
	server := &primary{answer: after(time.Millisecond)}
	db := sql.OpenDB(server)
	db.SetMaxOpenConns(size)
	t.Cleanup(func() { db.Close() })
	return db, server
}

// fill takes every connection that the pool hands out, until the test ends.
func fill(t *testing.T, db *sql.DB) {
	var queries sync.WaitGroup
	t.Cleanup(queries.Wait)
	for range 2 * db.Stats().MaxOpenConnections {
		queries.Go(func() {
			if conn, err := db.Conn(t.Context()); err == nil {
				<-t.Context().Done()
				conn.Close()
			}
		})
	}
	synctest.Wait()
}

func wantInUse(t *testing.T, db *sql.DB, want int) {
	t.Helper()
	if got := db.Stats().InUse; got != want {
		t.Errorf("%d connections are in use, want %d", got, want)
	}
}

func TestStatementsShareTheKeptConnectionOfAFullPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, _ := poolOfSize(t, 2)
		replicas := []*Pool{keeping(t, db), keeping(t, db)}
		wantInUse(t, db, 1)
		fill(t, db)

		for range 10 {
			time.Sleep(exchangeAfter)
			var statements sync.WaitGroup
			for _, p := range replicas {
				statements.Go(func() { mustWrite(t, p) })
			}
			statements.Wait()
		}
	})
}

func TestTheLastReplicaReturnsTheKeptConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, _ := poolOfSize(t, 2)
		first, last := keeping(t, db), keeping(t, db)
		first.KeepConnection(quiet) // A repeat changes nothing.
		if got := New(db).Stats().InUse; got != 0 {
			t.Errorf("the pool's other users count %d busy connections, want 0", got)
		}

		first.Release()
		wantInUse(t, db, 1)
		last.Release()
		wantInUse(t, db, 0)
		last.KeepConnection(quiet) // A start may end after Close.
		mustWrite(t, last)
		wantInUse(t, db, 0)
	})
}

func TestTheOnlyConnectionIsNotKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, _ := poolOfSize(t, 1)
		keeping(t, db)
		wantInUse(t, db, 0)
	})
}

func TestThePoolCanRetireTheKeptConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, server := poolOfSize(t, 2)
		db.SetConnMaxLifetime(exchangeAfter / 2)
		p := keeping(t, db)
		for want := int64(1); want <= 2; want++ {
			time.Sleep(exchangeAfter * 3 / 4)
			mustWrite(t, p)
			if got := server.dials.Load(); got != want {
				t.Errorf("the pool has opened %d connections, want %d", got, want)
			}
		}
	})
}

func TestAKeptConnectionOutlastsAConflictButNotLastingFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, server := poolOfSize(t, 2)
		p := keeping(t, db)
		fill(t, db)
		getStuck(t, p)
		server.answer = func(context.Context) error { return errors.New("duplicate key (SQLSTATE 23505)") }
		for _, wantKept := range []bool{true, false} {
			if _, err := p.Exec(t.Context(), SQL{Postgres: "UPDATE"}); !errors.Is(err, ErrConflict) {
				t.Fatalf("the statement returns %v, want a conflict", err)
			}
			if got := p.hasIdleKept(); got != wantKept {
				t.Errorf("the connection is kept: %v, want %v", got, wantKept)
			}
			time.Sleep(maxLoan)
		}
	})
}

// hold takes that many connections of the pool, as a migration tool does. The test's end releases them at the latest.
func hold(t *testing.T, db *sql.DB, count int) (release func()) {
	t.Helper()
	var held []*sql.Conn
	for range count {
		conn, err := db.Conn(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		held = append(held, conn)
	}
	release = func() {
		for _, conn := range held {
			conn.Close()
		}
	}
	t.Cleanup(release)
	return release
}

// readEvery is how often a replica sends a statement.
const readEvery = 200 * time.Millisecond

// firstQueryWaits is the time within which a replica returns its connection to a stuck pool.
const firstQueryWaits = stuckAfter + 2*readEvery

// keepSending sends a replica's statements for the given time. Each must succeed at once.
func keepSending(t *testing.T, p *Pool, d time.Duration) {
	t.Helper()
	for range d / readEvery {
		time.Sleep(readEvery)
		began := time.Now()
		mustWrite(t, p)
		if took := time.Since(began); took > readEvery/2 {
			t.Errorf("the replica's statement takes %v", took)
		}
	}
}

// wantQueries fails the test unless the application's queries go on beside the replica's statements. Only the first
// may have to wait, until the replica has found the pool stuck.
func wantQueries(t *testing.T, p *Pool) {
	t.Helper()
	var replica sync.WaitGroup
	defer replica.Wait()
	replica.Go(func() { keepSending(t, p, 30*time.Second) })

	patience := firstQueryWaits
	for range 30 {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		_, err := p.db.ExecContext(ctx, "SELECT")
		cancel()
		if err != nil {
			t.Errorf("the application's query fails: %v", err)
			return
		}
		patience = 10 * time.Millisecond
		time.Sleep(time.Second)
	}
}

func TestQueriesGoOnBesideAMigrationTool(t *testing.T) {
	for _, size := range []int{2, 4} {
		for _, isEarly := range []bool{true, false} {
			for _, isServerFull := range []bool{false, true} {
				name := fmt.Sprintf("size=%d,early=%v,server full=%v", size, isEarly, isServerFull)
				t.Run(name, func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						db, server := poolOfSize(t, size)
						if isServerFull {
							server.limit = int64(size)
						}
						if isEarly {
							hold(t, db, size-1)
						}
						p := keeping(t, db)
						keepSending(t, p, time.Second)
						if !isEarly {
							hold(t, db, size-1)
						}
						wantQueries(t, p)
					})
				})
			}
		}
	}
}

func TestAPoolThatIsFullOnlyAtFirstGetsAKeptConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, server := poolOfSize(t, 2)
		release := hold(t, db, 2)
		p := keeping(t, db)
		release()

		keepSending(t, p, 2*readEvery)
		wantInUse(t, db, 1)
		if open := server.open.Load(); open != 2 {
			t.Errorf("the server has %d connections, want only the pool's 2", open)
		}

		fill(t, db)
		keepSending(t, p, time.Minute)
		if open := server.open.Load(); open != 3 {
			t.Errorf("the server has %d connections, want the pool's 2 and an extra one", open)
		}
		p.Release()
		if open := server.open.Load(); open != 2 {
			t.Errorf("the server has %d connections after the replica's end, want 2", open)
		}
	})
}

func TestABrokenConnectionIsReplacedWhileThePoolIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, server := poolOfSize(t, 2)
		p := keeping(t, db)
		fill(t, db)
		keepSending(t, p, 2*time.Second)

		server.answerAsFormer = readOnly
		server.former.Store(server.dials.Load())
		keepSending(t, p, time.Second)
	})
}

// The command rescind has such a pool.
func TestAReplicaAloneStaysWithinItsPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, server := poolOfSize(t, 2)
		p := keeping(t, db)
		var statements sync.WaitGroup
		for range 2 {
			statements.Go(func() { keepSending(t, p, 5*time.Second) })
		}
		statements.Wait()
		if dials := server.dials.Load(); dials > 2 {
			t.Errorf("the replica has opened %d connections, want at most 2", dials)
		}
	})
}
