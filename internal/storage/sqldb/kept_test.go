package sqldb

import (
	"context"
	"database/sql"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// keeping returns the Pool of a replica that has just sent a statement.
func keeping(t *testing.T, db *sql.DB) *Pool {
	t.Helper()
	p := New(db)
	p.server.Store(&Server{IsPostgres: true})
	p.KeepConnection()
	t.Cleanup(p.ReturnConnection)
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
		first.KeepConnection() // A repeat changes nothing.
		if got := New(db).Stats().InUse; got != 0 {
			t.Errorf("the pool's other users count %d busy connections, want 0", got)
		}

		first.ReturnConnection()
		wantInUse(t, db, 1)
		last.ReturnConnection()
		wantInUse(t, db, 0)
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
		server.answer = func(context.Context) error { return errors.New("duplicate key (SQLSTATE 23505)") }
		fill(t, db)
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
