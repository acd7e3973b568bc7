package sqldb

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// These tests measure in virtual time how long a recovery takes. Package e2e/sqlstore has the same faults
// with real drivers.

// primary is a server whose older connections can go bad. It is its own connector.
type primary struct {
	driver.Connector
	dials  atomic.Int64
	former atomic.Int64 // The connections up to this number lead to a former primary.
	open   atomic.Int64
	limit  int64 // Unless this is 0, the server refuses more open connections than this.

	refusal  atomic.Pointer[error] // Unless this is nil, each login fails with it.
	attempts atomic.Int64          // This counts the logins, including those that fail.

	// answerAsFormer and answer are how the two kinds of connection answer a statement.
	answerAsFormer, answer func(context.Context) error
}

type connection struct {
	driver.Conn
	server *primary
	number int64
	isBad  bool
}

func (p *primary) refuse(err error) { p.refusal.Store(&err) }

func (p *primary) Connect(context.Context) (driver.Conn, error) {
	p.attempts.Add(1)
	if refusal := p.refusal.Load(); refusal != nil {
		return nil, *refusal
	}
	if open := p.open.Add(1); p.limit > 0 && open > p.limit {
		p.open.Add(-1)
		return nil, errors.New("too many connections (SQLSTATE 53300)")
	}
	return &connection{server: p, number: p.dials.Add(1)}, nil
}

func (c *connection) ExecContext(ctx context.Context, _ string, _ []driver.NamedValue) (driver.Result, error) {
	answer := c.server.answer
	if c.number <= c.server.former.Load() {
		answer = c.server.answerAsFormer
	}
	err := answer(ctx)
	c.isBad = ctx.Err() != nil
	return driver.RowsAffected(1), err
}

// QueryContext answers that no statement lingers, as fast as the connection answers at all.
func (c *connection) QueryContext(ctx context.Context, text string, _ []driver.NamedValue) (driver.Rows, error) {
	_, err := c.ExecContext(ctx, text, nil)
	return new(number), err
}

func (c *connection) Prepare(string) (driver.Stmt, error) { return prepared{}, nil }

type prepared struct{ driver.Stmt }

func (prepared) Close() error { return nil }

func (c *connection) IsValid() bool { return !c.isBad }

func (c *connection) Close() error {
	c.server.open.Add(-1)
	return nil
}

func after(d time.Duration) func(context.Context) error {
	return func(ctx context.Context) error {
		select {
		case <-time.After(d):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func readOnly(context.Context) error { return errors.New("read-only transaction (SQLSTATE 25006)") }

// afterFailover returns a pool whose idle connections all lead to the former primary.
func afterFailover(t *testing.T, server *primary, idle int) *Pool {
	db := sql.OpenDB(server)
	t.Cleanup(func() { db.Close() })
	db.SetMaxIdleConns(idle + 1)
	for range idle {
		conn, err := db.Conn(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
	}
	server.former.Store(int64(idle))
	p := Open(db)
	t.Cleanup(p.Release)
	p.server.Store(&Server{IsPostgres: true})
	return p
}

// write repeats a statement every second until it succeeds, and reports whether that happens in time.
func write(t *testing.T, p *Pool, within time.Duration) bool {
	for end := time.Now().Add(within); time.Now().Before(end); time.Sleep(time.Second) {
		if _, err := p.Exec(t.Context(), SQL{Postgres: "UPDATE"}); err == nil {
			return time.Now().Before(end)
		}
	}
	return false
}

func TestManySilentConnectionsCostOneTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := afterFailover(t, &primary{answerAsFormer: after(time.Hour), answer: after(time.Millisecond)}, 60)
		if !write(t, p, 12*time.Second) {
			t.Error("no statement has succeeded")
		}
	})
}

func TestManyReadOnlyConnectionsFailNoStatement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := afterFailover(t, &primary{answerAsFormer: readOnly, answer: after(time.Millisecond)}, 60)
		if !write(t, p, time.Second) {
			t.Error("the first statement has failed")
		}
	})
}

func TestSlowStatementGetsThrough(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if p := afterFailover(t, &primary{answer: after(6 * time.Second)}, 0); !write(t, p, time.Minute) {
			t.Error("no statement has succeeded")
		}
	})
}

// A paused pooler accepts connections, and answers none of them.
func TestStalledServerGetsNoFloodOfConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const idle = 3
		server := &primary{answerAsFormer: after(time.Hour), answer: after(time.Hour)}
		write(t, afterFailover(t, server, idle), 15*time.Second)
		if dials := server.dials.Load() - idle; dials > 3 {
			t.Errorf("the server gets %d new connections", dials)
		}
	})
}

func TestLastingFaultOpensFewConnections(t *testing.T) {
	for name, answer := range map[string]func(context.Context) error{"read-only": readOnly, "silent": after(time.Hour)} {
		synctest.Test(t, func(t *testing.T) {
			const seconds = 600
			server := &primary{answer: answer}
			write(t, afterFailover(t, server, 0), seconds*time.Second)
			if dials := server.dials.Load(); dials > seconds+maxSpoiled {
				t.Errorf("a %s server gets %d connections", name, dials)
			}
		})
	}
}

// The context ends before the call, during its wait for a connection, or while the server is silent.
func TestEndedContextIsNoFaultOfTheDatabase(t *testing.T) {
	cases := map[string]struct {
		lasts      time.Duration
		isPoolBusy bool
	}{
		"before":        {},
		"busy pool":     {lasts: 100 * time.Millisecond, isPoolBusy: true},
		"silent server": {lasts: 100 * time.Millisecond},
	}
	for name, c := range cases {
		synctest.Test(t, func(t *testing.T) {
			p := afterFailover(t, &primary{answer: after(time.Hour)}, 0)
			if c.isPoolBusy {
				p.db.SetMaxOpenConns(1)
				conn, err := p.db.Conn(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				defer conn.Close()
			}

			ctx, cancel := context.WithTimeout(t.Context(), c.lasts)
			defer cancel()
			if _, err := p.Exec(ctx, SQL{Postgres: "UPDATE"}); err != context.DeadlineExceeded {
				t.Errorf("%s: the error is %v", name, err)
			}
		})
	}
}

func TestContextThatEndsDuringACommitIsNoFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := afterFailover(t, &primary{answer: after(500 * time.Millisecond)}, 0)
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if changed, err := p.Exec(ctx, SQL{Postgres: "UPDATE"}); changed != 1 || err != nil {
			t.Errorf("the write has changed %d rows, with the error %v", changed, err)
		}
	})
}

func TestOneTimeoutRemovesAllSilentConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &primary{answerAsFormer: after(time.Hour)}
		p := afterFailover(t, server, 5)
		if err := ping(t.Context(), p, new(patience)); !errors.Is(err, ErrNoAnswer) {
			t.Fatalf("the statement ends with %v", err)
		}
		if open := server.open.Load(); open > 0 {
			t.Errorf("%d silent connections remain", open)
		}
	})
}

// pgxCounts has the methods of a pgxpool, and of its statistics.
type pgxCounts struct{ total, idle int32 }

func (c pgxCounts) Stat() pgxCounts   { return c }
func (c pgxCounts) TotalConns() int32 { return c.total }
func (c pgxCounts) IdleConns() int32  { return c.idle }

func TestASweepSeesTheIdleConnectionsOfAPgxpool(t *testing.T) {
	db, _ := poolOfSize(t, 0)
	p := New(db)
	for idle := range int32(2) {
		p.native = &pgxpool{pool: pgxCounts{total: 2, idle: idle}, size: 4}
		if got := p.hasIdle(); got != (idle > 0) {
			t.Errorf("with %d idle connections, hasIdle returns %v", idle, got)
		}
	}
}

func TestStatementsGetTheValuesOfTheOpeningContext(t *testing.T) {
	type tenant struct{}
	var got any
	p := afterFailover(t, &primary{answer: func(ctx context.Context) error {
		got = ctx.Value(tenant{})
		return nil
	}}, 0)
	opening, cancel := context.WithCancel(context.WithValue(t.Context(), tenant{}, "a"))
	p.KeepValuesOf(opening)
	cancel()

	if mustWrite(t, p); got != "a" {
		t.Errorf("the driver gets the tenant %v, want a", got)
	}
}
