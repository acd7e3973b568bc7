package sqlstore

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"rescind"
	"rescind/internal/storage/sqldb"
	"rescind/internal/storage/sqllog"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// No query precedes MySQL's append, so the insert itself must notice that it has reached the wrong server.

// refusalOf commits a record, and returns the trouble that keeps the commit waiting until an operator acts. It fails
// the test if the commit succeeds.
func refusalOf(t *testing.T, log *sqllog.Log) (trouble error) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var committing sync.WaitGroup
	defer committing.Wait()
	defer cancel()

	var isCommitted atomic.Bool
	committing.Go(func() { isCommitted.Store(commitRecord(ctx, log, 0) == nil) })
	fixtures.Eventually(t, "the commit's outcome", func() bool {
		_, trouble = log.Trouble()
		return isCommitted.Load() || sqldb.NeedsOperator(trouble)
	})
	if isCommitted.Load() {
		t.Fatal("the commit succeeds")
	}
	return trouble
}

// The account may write to a read-only server. A read-only standby must still get every row, also by a statement that
// it replays, and none that the server has refused.
func TestAppendNeedsThePrimary(t *testing.T) {
	t.Parallel()
	r := startReplicated(t)
	primary, standby := r.newDatabase(t)
	admin(t, primary, "GRANT ALL ON *.* TO "+sqltest.User)
	admin(t, standby, "SET GLOBAL read_only = ON")

	formats := []string{"ROW", "MIXED", "STATEMENT"}
	for _, atStart := range formats {
		for _, later := range formats {
			list := atStart + "-" + later
			t.Run(list, func(t *testing.T) {
				admin(t, primary, "SET GLOBAL binlog_format = "+atStart)
				db := sized(t, poolOf(t, primary.URL()), 1)
				log := loadedLog(t, db, list)

				admin(t, primary, "SET GLOBAL binlog_format = "+later)
				must(db.Exec("SET binlog_format = " + later))(t)
				testDemotion(t, primary, log)

				rows := "SELECT seq, id FROM rescind_log WHERE cluster = '" + list + "' ORDER BY seq"
				awaitReplica(t, primary, standby)
				if got, want := admin(t, standby, rows), admin(t, primary, rows); got != want {
					t.Errorf("the standby has the rows\n%s\nwant\n%s", got, want)
				}
			})
		}
	}
}

// testDemotion commits a record before and after the server is read-only, and tries one meanwhile.
func testDemotion(t *testing.T, d *sqltest.Database, log *sqllog.Log) {
	const countRows = "SELECT COUNT(*) FROM rescind_log"
	must(log, commitRecord(t.Context(), log, 1))(t)

	before := admin(t, d, "SET GLOBAL read_only = ON; "+countRows)
	trouble := refusalOf(t, log)
	after := admin(t, d, countRows+"; SET GLOBAL read_only = OFF")
	if !errors.Is(trouble, sqldb.ErrReadOnly) || after != before {
		t.Errorf("the read-only server has gone from %s to %s rows, and the trouble is: %v", before, after, trouble)
	}

	must(log, commitRecord(t.Context(), log, 2))(t)
}

// Without autocommit, an append keeps the cluster's row locked, also if that row refuses it. The pool must close the
// connection at once, because its next statement may get another one.
func TestAppendWithoutAutocommitClosesItsConnection(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.MariaDB)
	db := sized(t, poolOf(t, d.URL()), 1)
	loadedLog(t, db, "rescind").Close()
	pool := sqldb.New(db)
	must(pool.Server(t.Context()))(t)

	appends := slices.DeleteFunc(sqllog.Statements(), func(s sqldb.SQL) bool { return !isAppend(s.MySQL) })
	if len(appends) == 0 {
		t.Fatal("no statement appends")
	}
	for _, s := range appends {
		for _, list := range []string{"rescind", "missing"} {
			must(db.Exec("SET autocommit = 0"))(t)
			must(pool.Exec(t.Context(), s, list, int64(1), []byte("data"), []byte("another key")))(t)

			var commits bool
			must(db, db.QueryRow("SELECT @@autocommit").Scan(&commits))(t)
			if !commits {
				t.Errorf("the pool keeps its connection after this append to the list %q: %s", list, s.MySQL)
			}
		}
	}
}

func TestAppendFailsWhileReadsAreSplit(t *testing.T) {
	t.Parallel()
	primary, standby := startReplicated(t).newDatabase(t)
	db, proxy := split(t, primary, standby, nothing)
	log := loadedLog(t, db, "rescind")
	awaitReplica(t, primary, standby)

	proxy.use(allReads)
	wantError(t, log.Load(t.Context(), 0, func(rescind.Record) {}), splitCause)
	wantError(t, refusalOf(t, log), splitCause)

	proxy.use(nothing)
	must(log, commitRecord(t.Context(), log, 1))(t)
}

// A session's mode decides whether some errors are mere warnings.
func TestAppendNeedsThePrimaryInEveryMode(t *testing.T) {
	t.Parallel()
	d := ownDatabase(t, sqltest.MariaDB)
	admin(t, d, "GRANT ALL ON *.* TO "+sqltest.User)
	for _, mode := range []string{"", "TRADITIONAL", "ANSI"} {
		db := openByName("mysql")(t, d.DSN()+"?sql_safe_updates=1&sql_mode=%27"+mode+"%27", 1)
		testDemotion(t, d, loadedLog(t, db, "mode-"+mode))
	}
}

// With innodb_read_only, the server may refuse the insert before it tests the condition.
func TestAppendToReadOnlyStorage(t *testing.T) {
	t.Parallel()
	d := ownDatabase(t, sqltest.MariaDB)
	log := loadedLog(t, poolOf(t, d.URL()), "rescind")

	// The server cannot recover from a crash while it is read-only.
	d.Server.Process().Stop(syscall.SIGTERM, fixtures.Patience)
	must(d, d.Server.RestartWith("--innodb-read-only"))(t)
	if trouble := refusalOf(t, log); !errors.Is(trouble, sqldb.ErrReadOnly) {
		t.Errorf("the trouble is: %v", trouble)
	}
}
