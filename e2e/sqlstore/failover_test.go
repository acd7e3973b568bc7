package sqlstore

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/lib/pq"

	"rescind"
	"rescind/cluster"
	"rescind/internal/storage/sqldb"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/netfault"
	"rescind/internal/testing/sqltest"
)

// driverCase is a way in which an application gets its pool.
type driverCase struct {
	name string
	kind sqltest.Kind
	open func(t *testing.T, dsn string, size int) *sql.DB
}

func sized(t *testing.T, db *sql.DB, size int) *sql.DB {
	db.SetMaxOpenConns(size)
	db.SetMaxIdleConns(size)
	return closing(t, db)
}

func openByName(name string) func(*testing.T, string, int) *sql.DB {
	return func(t *testing.T, dsn string, size int) *sql.DB { return sized(t, must(sql.Open(name, dsn))(t), size) }
}

func openPgxpool(t *testing.T, dsn string, size int) *sql.DB {
	cfg := must(pgxpool.ParseConfig(dsn))(t)
	cfg.MaxConns = int32(size)
	native := must(pgxpool.NewWithConfig(t.Context(), cfg))(t)
	t.Cleanup(native.Close)
	return closing(t, stdlib.OpenDBFromPool(native))
}

// tracedConnector wraps each connection, as libraries for tracing do.
type tracedConnector struct{ driver.Connector }

type tracedConn struct {
	driver.Conn
	driver.QueryerContext
	driver.ExecerContext
}

func (c tracedConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return &tracedConn{
		Conn: conn, QueryerContext: conn.(driver.QueryerContext), ExecerContext: conn.(driver.ExecerContext),
	}, nil
}

func openTracedPQ(t *testing.T, dsn string, size int) *sql.DB {
	return sized(t, sql.OpenDB(tracedConnector{must(pq.NewConnector(dsn))(t)}), size)
}

// eachDriver runs a test in parallel on an empty database, with each driver that the docs name.
func eachDriver(t *testing.T, test func(*testing.T, *sqltest.Database, driverCase)) {
	t.Parallel()
	for _, c := range []driverCase{
		{name: "pgx", kind: sqltest.Postgres, open: openByName("pgx")},
		{name: "pgxpool", kind: sqltest.Postgres, open: openPgxpool},
		{name: "pq", kind: sqltest.Postgres, open: openByName("postgres")},
		{name: "traced pq", kind: sqltest.Postgres, open: openTracedPQ},
		{name: "mysql", kind: sqltest.MariaDB, open: openByName("mysql")},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			test(t, sqltest.New(t, c.kind), c)
		})
	}
}

// fillPool runs a statement on that many connections, and leaves them idle.
func fillPool(t *testing.T, db *sql.DB, count int, statement string) {
	for range count {
		conn := must(db.Conn(t.Context()))(t)
		defer conn.Close()
		must(conn.ExecContext(t.Context(), statement))(t)
	}
}

// After a failover, the pool may still hold many connections to the former primary.
func TestReadOnlyConnectionsAreReplaced(t *testing.T) {
	eachDriver(t, func(t *testing.T, d *sqltest.Database, driver driverCase) {
		const size = 6
		db := driver.open(t, d.DSN(), size)
		readOnly := "SET default_transaction_read_only = on"
		if d.Server.Kind == sqltest.MariaDB {
			readOnly = "SET SESSION TRANSACTION READ ONLY"
		}
		r := must(tryOpen(t, db))(t)
		var spoiled []*sql.Conn
		for range size - 1 {
			conn := must(db.Conn(t.Context()))(t)
			must(conn.ExecContext(t.Context(), readOnly))(t)
			spoiled = append(spoiled, conn)
		}

		db.SetMaxOpenConns(1) // A replica keeps no connection of such a pool.
		fixtures.Eventually(t, "the replica has no connection", func() bool { return db.Stats().InUse == len(spoiled) })
		db.SetMaxOpenConns(len(spoiled))
		if driver.name != "pgxpool" {
			db.SetMaxIdleConns(len(spoiled))
		}
		for _, conn := range spoiled {
			conn.Close()
		}

		began := time.Now()
		r.revoke(t, "token")
		if took := time.Since(began); took > 30*time.Second { // Even a replica that discards nothing recovers in a minute.
			t.Errorf("the logout took %v, so the read-only connections have stayed in the pool", took)
		}
	})
}

func rejectStale(c *cluster.Config) {
	c.RejectStale = true
	c.MaxStaleness = 2 * time.Second
}

func (r replica) eventuallyFinds(t *testing.T, id string, want rescind.Verdict) {
	t.Helper()
	fixtures.Eventually(t, id+" is "+want.String(), func() bool { return r.Check(tokenOf(id)) == want })
}

// Such a server may be a former primary, and so lack the latest logouts.
func TestReadFromAReadOnlyServerIsNotFresh(t *testing.T) {
	t.Parallel()
	for kind, set := range map[sqltest.Kind]string{
		sqltest.Postgres: "ALTER SYSTEM SET default_transaction_read_only = VALUE; SELECT pg_reload_conf()",
		sqltest.MariaDB:  "SET GLOBAL read_only = VALUE",
	} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			d := ownDatabase(t, kind)
			r := open(t, d, rejectStale)
			admin(t, d, strings.Replace(set, "VALUE", "on", 1))
			fixtures.Eventually(t, "a reason", r.has(cluster.ReasonStoreUnfit))
			r.eventuallyFinds(t, "token", rescind.Stale)
			if losses := r.Status().Store.Losses; losses > 0 {
				t.Errorf("the read-only server counts as %d losses", losses)
			}

			admin(t, d, strings.Replace(set, "VALUE", "off", 1))
			r.eventuallyFinds(t, "token", rescind.Valid)
		})
	}
}

// linkTo returns a link that leads to an address.
func linkTo(t *testing.T, addr string) *netfault.Link {
	link := must(netfault.NewLink(netfault.Config{To: addr}))(t)
	t.Cleanup(link.Close)
	return link
}

// The former primary's machine is dead, so its connections carry nothing and never end. New connections work.
func TestSilentConnectionsAreReplaced(t *testing.T) {
	eachDriver(t, func(t *testing.T, d *sqltest.Database, driver driverCase) {
		const idle = 12
		size := idle
		if driver.name == "pgxpool" { // This pool keeps a dead connection's place for 15 s.
			size = 3 * idle
		}
		former := linkTo(t, d.Server.Addr)
		defer former.Close()
		front := linkTo(t, former.Addr())
		db := driver.open(t, strings.Replace(d.DSN(), d.Server.Addr, front.Addr(), 1), size)
		r := must(tryOpen(t, db))(t)
		fillPool(t, db, idle-1, "SELECT 1") // The replica keeps another one.

		former.Silence()
		front.Lead(d.Server.Addr)
		r.revoke(t, "token")
		open(t, d).wantRevoked(t, "token")

		// The replica could get by on its extra connection, but the application needs the pool's places back.
		fixtures.Eventually(t, "the replica holds at most its kept connection", func() bool { return db.Stats().InUse <= 1 })
	})
}

func TestStatementsDoNotPileUpBehindALock(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"pgx", "postgres"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := sqltest.New(t, sqltest.Postgres)
			admin(t, d, "CREATE TABLE locked (n bigint); GRANT ALL ON locked TO app")
			lock := must(poolOf(t, d.URL()).Begin())(t)
			defer lock.Rollback()
			must(lock.Exec("LOCK locked"))(t)

			db := openByName(name)(t, d.DSN(), 8)
			var writes sync.WaitGroup
			for range 8 {
				writes.Go(func() {
					_, err := sqldb.New(db).Exec(t.Context(), sqldb.SQL{Postgres: "INSERT INTO locked VALUES ($1)"}, int64(1))
					if !errors.Is(err, sqldb.ErrNoAnswer) {
						t.Errorf("the write ends with %v", err)
					}
				})
			}
			writes.Wait()
			fixtures.Eventually(t, "no statement waits", func() bool {
				return admin(t, d, "SELECT count(*) FROM pg_locks WHERE relation = 'locked'::regclass AND NOT granted AND "+
					"database = (SELECT oid FROM pg_database WHERE datname = current_database())") == "0"
			})
		})
	}
}

// New connections are accepted, and are silent too.
func TestCloseReturnsWhileTheDatabaseIsSilent(t *testing.T) {
	eachDriver(t, func(t *testing.T, d *sqltest.Database, driver driverCase) {
		link := linkTo(t, d.Server.Addr)
		defer link.Close()
		r := must(tryOpen(t, driver.open(t, strings.Replace(d.DSN(), d.Server.Addr, link.Addr(), 1), 4)))(t)
		link.Silence()
		if _, err := r.tryRevoke(t.Context(), "token"); err == nil {
			t.Error("a logout succeeds")
		}

		closed := make(chan error, 1)
		go func() { closed <- r.Close() }()
		fixtures.Eventually(t, "Close returns", func() bool { return len(closed) > 0 })
	})
}

// A restart of a pooler or an idle timeout ends connections, although the database is healthy.
func TestEndedConnectionsFailNoStatement(t *testing.T) {
	eachDriver(t, func(t *testing.T, d *sqltest.Database, driver driverCase) {
		link := linkTo(t, d.Server.Addr)
		db := driver.open(t, strings.Replace(d.DSN(), d.Server.Addr, link.Addr(), 1), 8)
		r := must(tryOpen(t, db))(t)
		fillPool(t, db, 7, "SELECT 1") // The replica keeps the eighth.
		link.Break()
		link.Restore()
		r.revoke(t, "token")
		open(t, d).revoke(t, "elsewhere")
		r.wantEnforced(t, "elsewhere")
	})
}
