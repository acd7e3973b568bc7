package sqldb

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"io"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// stubborn is a server that ignores closed sockets. It is its own connector and connection.
type stubborn struct {
	driver.Connector
	driver.Conn
	takes func(statement string) time.Duration

	mu      sync.Mutex
	running map[*string]time.Time // Each statement ends at this time.
}

func newStubborn(t *testing.T, poolSize int, takes func(string) time.Duration) (*stubborn, func() *Pool) {
	server := &stubborn{takes: takes, running: make(map[*string]time.Time)}
	db := sql.OpenDB(server)
	db.SetMaxOpenConns(poolSize)
	t.Cleanup(func() { db.Close() })
	return server, func() *Pool {
		p := Open(db)
		t.Cleanup(p.Release)
		p.server.Store(&Server{IsPostgres: true})
		return p
	}
}

func (s *stubborn) Connect(context.Context) (driver.Conn, error) { return s, nil }
func (s *stubborn) Close() error                                 { return nil }

func (s *stubborn) ExecContext(ctx context.Context, text string, _ []driver.NamedValue) (driver.Result, error) {
	if text == "SELECT 1" {
		return driver.RowsAffected(0), nil
	}
	s.mu.Lock()
	s.running[&text] = time.Now().Add(s.takes(text))
	s.mu.Unlock()
	return driver.RowsAffected(1), after(s.takes(text))(ctx)
}

// QueryContext answers askForRunning.
func (s *stubborn) QueryContext(_ context.Context, _ string, args []driver.NamedValue) (driver.Rows, error) {
	return &number{value: s.count(args[0].Value.(string))}, nil
}

func (s *stubborn) count(part string) (count int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for text, end := range s.running {
		if strings.Contains(*text, part) && time.Now().Before(end) {
			count++
		}
	}
	return count
}

// number is a result with one value.
type number struct {
	value  int
	isRead bool
}

func (*number) Columns() []string { return []string{"count"} }
func (*number) Close() error      { return nil }

func (n *number) Next(row []driver.Value) error {
	if n.isRead {
		return io.EOF
	}
	n.isRead = true
	row[0] = int64(n.value)
	return nil
}

// keepWriting lets a client for each table write for a minute, each through a Pool of its own.
func keepWriting(t *testing.T, newPool func() *Pool, tables ...string) {
	var clients sync.WaitGroup
	end := time.Now().Add(time.Minute)
	for _, table := range tables {
		clients.Go(func() {
			for p := newPool(); time.Now().Before(end); {
				if _, err := p.Exec(t.Context(), SQL{Postgres: "UPDATE " + table}); err == nil {
					t.Error("a blocked write succeeds")
				}
			}
		})
	}
	clients.Wait()
}

func TestLingeringWritesDoNotOutnumberThePool(t *testing.T) {
	for size, want := range map[int]int{1: 1, 2: 2, 5: 5, 10: 9, 17: 9, 0: 9} {
		synctest.Test(t, func(t *testing.T) {
			end := time.Now().Add(time.Hour)
			server, newPool := newStubborn(t, size, func(string) time.Duration { return time.Until(end) })
			keepWriting(t, newPool, allTables...)
			if got := server.count("UPDATE"); got != want {
				t.Errorf("with a pool of %d, %d writes linger, want %d", size, got, want)
			}

			time.Sleep(time.Until(end))
			if !write(t, newPool(), time.Second) {
				t.Errorf("with a pool of %d, the first write after the blockage fails", size)
			}
		})
	}
}

func TestAnExtraConnectionAddsNoWriteToAPoolThatIsFullOfWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, newPool := newStubborn(t, 2, func(string) time.Duration { return time.Hour })
		p := newPool()
		var clients sync.WaitGroup
		for i, table := range allTables[:3] {
			if i == 2 {
				p.shared.logins.beginSilence()
			}
			clients.Go(func() { _, _ = p.Exec(t.Context(), SQL{Postgres: "UPDATE " + table}) })
			synctest.Wait()
		}
		clients.Wait()
		if got := server.count("UPDATE"); got != 2 {
			t.Errorf("%d writes linger, want 2", got)
		}
	})
}

func TestBlockedTableDoesNotHoldBackOthers(t *testing.T) {
	for _, size := range []int{2, 3, 10} {
		synctest.Test(t, func(t *testing.T) {
			_, newPool := newStubborn(t, size, func(text string) time.Duration {
				return time.Duration(strings.Count(text, "rescind_sessions")) * time.Hour
			})
			keepWriting(t, newPool, "rescind_sessions")
			if !write(t, newPool(), time.Second) {
				t.Errorf("with a pool of %d, a write to another table fails", size)
			}
		})
	}
}

func TestLargePoolLeavesFewWritesAtABlockedTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, newPool := newStubborn(t, 66, func(string) time.Duration { return time.Hour })
		keepWriting(t, newPool, "rescind_log")
		if got := server.count("UPDATE"); got != 3 {
			t.Errorf("%d writes linger, want 3", got)
		}
	})
}

func TestSlowWriteGetsThroughBehindItsOwnCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, newPool := newStubborn(t, 2, func(string) time.Duration { return 6 * time.Second })
		if !write(t, newPool(), time.Minute) {
			t.Error("no write has succeeded")
		}
	})
}

// Each locked row's client keeps trying, with several requests at once.
func TestLockedRowsDoNotHoldBackTheirTable(t *testing.T) {
	for size, locked := range map[int]int{3: 1, 4: 2, 10: 7, 66: 32, 0: 7} {
		synctest.Test(t, func(t *testing.T) {
			server, newPool := newStubborn(t, size, func(text string) time.Duration {
				return time.Duration(strings.Count(text, "locked")) * time.Hour
			})
			p := newPool()
			writeRow := func(row, condition string) error {
				_, err := p.ExecOnRows(t.Context(), []string{row}, SQL{Postgres: "UPDATE rescind_sessions " + condition})
				return err
			}

			var clients sync.WaitGroup
			for i := range 5 * locked {
				clients.Go(func() {
					for range 10 {
						if writeRow(strconv.Itoa(i%locked), "locked") == nil {
							t.Error("a blocked write succeeds")
						}
						time.Sleep(time.Second)
					}
				})
			}
			clients.Wait()

			if err := writeRow("other", "free"); err != nil || !write(t, p, time.Second) {
				t.Errorf("with a pool of %d, a write to another row or table fails: %v", size, err)
			}
			if got := server.count("locked"); got != locked {
				t.Errorf("with a pool of %d, %d writes of %d rows linger", size, got, locked)
			}
		})
	}
}

func TestWriteOfSeveralRowsCountsForEach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, newPool := newStubborn(t, 4, func(text string) time.Duration {
			return time.Duration(strings.Count(text, "locked")) * time.Hour
		})
		p := newPool()
		writeRows := func(rows string) error {
			_, err := p.ExecOnRows(t.Context(), strings.Fields(rows), SQL{Postgres: "UPDATE rescind_sessions " + rows})
			return err
		}

		for _, rows := range []string{"a locked", "locked", "b locked", "c b locked"} {
			if writeRows(rows) == nil {
				t.Error("a blocked write succeeds")
			}
		}
		if err := writeRows("b c"); err != nil || server.count("locked") != 1 {
			t.Errorf("%d writes linger, and a write of other rows gets %v", server.count("locked"), err)
		}
	})
}

func TestLockedTableLeavesOnePlaceToOthers(t *testing.T) {
	for size, want := range map[int]int{3: 2, 4: 3, 9: 8, 66: 33} {
		synctest.Test(t, func(t *testing.T) {
			server, newPool := newStubborn(t, size, func(text string) time.Duration {
				return time.Duration(strings.Count(text, "rescind_sessions")) * time.Hour
			})
			p := newPool()
			for row := range 2 * size {
				_, _ = p.ExecOnRows(t.Context(), []string{strconv.Itoa(row)}, SQL{Postgres: "UPDATE rescind_sessions"})
			}
			if got := server.count("rescind_sessions"); got != want || !write(t, p, time.Second) {
				t.Errorf("with a pool of %d, %d writes linger, or a write to another table fails", size, got)
			}
		})
	}
}

func TestSimultaneousWritesShareOneRecount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		write := label{comment: "writes", isWrite: true}
		b := &backlog{sent: []*sending{{label: write, isAbandoned: true}}}
		for range 3 {
			first, second := b.dueForRecount(write), b.dueForRecount(write)
			if len(first) != 1 || len(second) != 0 {
				t.Errorf("the first caller recounts %d labels, and the second %d; want 1 and 0", len(first), len(second))
			}
			time.Sleep(recountEvery)
		}
	})
}
