package sqlstore

import (
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"strings"
	"testing"

	"rescind/internal/storage/sessionstore"
	"rescind/internal/storage/sqldb"
	"rescind/internal/storage/sqllog"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

var costRows = flag.Int64("cost.rows", 30_000, "how many rows each table of TestCostOfStatements has, up to a million")

// longTables is a database in which the list "long" has costRows rows in each table that can grow. The list "short"
// has none at first. Row n has the number n, or the key keyOf(n). Half of the claims expire at the time 1.
type longTables struct {
	*sqltest.Database
	db *sql.DB // The pool has one connection, because the servers count for each connection.

	deleteUpTo int64 // A deletion of the oldest rows ends at this row.
}

func keyOf(n int64) string { return fmt.Sprintf("%016d", n) }

const (
	postgresNumbers = `CREATE VIEW numbers AS SELECT n, name, name::bytea AS digest
		FROM generate_series(1, %d) AS n, lpad(n::text, 16, '0') AS name;`

	mysqlNumbers = `CREATE TABLE thousand AS WITH RECURSIVE up (i) AS
			(SELECT 0 UNION ALL SELECT i + 1 FROM up WHERE i < 999) SELECT i FROM up;
		CREATE TABLE numbers AS SELECT n, LPAD(n, 16, '0') AS name, LPAD(n, 16, '0') AS digest
		FROM (SELECT 1000 * high.i + low.i + 1 AS n FROM thousand AS high, thousand AS low) AS million
		WHERE n <= %d ORDER BY n;`

	fillTables = `INSERT INTO rescind_clusters VALUES ('long', 1, 1, 'key', ''), ('short', 1, 1, 'key', '');
		INSERT INTO rescind_log SELECT 'long', n, n, digest FROM numbers;
		INSERT INTO rescind_peers SELECT 'long', n, digest, 9000000000 FROM numbers;
		INSERT INTO rescind_claims SELECT 'long', digest, 1, 1, CASE n % 2 WHEN 0 THEN 1 ELSE n END FROM numbers;
		INSERT INTO rescind_sessions
			SELECT 'long', name, n, 'app', name, '', '', '{}', digest, digest, NOW(), NOW(), NOW(), NOW() FROM numbers`
)

func fillLongTables(t *testing.T, d *sqltest.Database) longTables {
	driver, numbers := "mysql", mysqlNumbers
	if d.Server.Kind == sqltest.Postgres {
		driver, numbers = "pgx", postgresNumbers // This driver prepares statements, so the server may keep a plan.
	}
	db := openByName(driver)(t, d.DSN(), 1)
	for _, tables := range []sqldb.Tables{sqllog.LogTables, sessionstore.Table} {
		persist(t, func() error { return sqldb.New(db).Create(t.Context(), tables) })
	}
	admin(t, d, fmt.Sprintf(numbers, *costRows)+fillTables)
	return longTables{Database: d, db: db, deleteUpTo: rowsPerStep}
}

// persist repeats a call that a busy machine has delayed for too long.
func persist(t *testing.T, call func() error) {
	t.Helper()
	var err error
	fixtures.Poll(func() bool {
		err = call()
		return !errors.Is(err, sqldb.ErrNoAnswer)
	})
	if err != nil && !errors.Is(err, sqldb.ErrConflict) {
		t.Fatal(err)
	}
}

func (l longTables) isPostgres() bool { return l.Server.Kind == sqltest.Postgres }

func (l longTables) analyse(t *testing.T) {
	command := "ANALYZE TABLE "
	if l.isPostgres() {
		command = "ANALYZE "
	}
	admin(t, l.Database, command+"rescind_log, rescind_peers, rescind_claims, rescind_sessions")
}

// textOf returns a statement in the server's dialect, on one line.
func (l longTables) textOf(s sqldb.SQL) string {
	text := s.MySQL
	if l.isPostgres() {
		text = s.Postgres
	}
	return strings.Join(strings.Fields(text), " ")
}

// rowsReadBy returns how many rows and index entries the server reads during a call.
func (l longTables) rowsReadBy(t *testing.T, call func() error) int64 {
	t.Helper()
	var before int64
	persist(t, func() error {
		before = l.rowsRead(t)
		return call()
	})
	return l.rowsRead(t) - before
}

func (l longTables) rowsRead(t *testing.T) (sum int64) {
	// MariaDB counts apart the entries that it filters within an index.
	counters := `SHOW SESSION STATUS WHERE variable_name LIKE 'Handler_read%' OR variable_name = 'Handler_icp_attempts'`
	if l.isPostgres() {
		must(l.db.Exec("SELECT pg_stat_force_next_flush()"))(t)
		counters = `SELECT relname, pg_stat_get_tuples_returned(oid) FROM pg_class WHERE relname LIKE 'rescind%'`
	}

	rows := must(l.db.Query(counters))(t)
	defer rows.Close()
	for rows.Next() {
		var count int64
		must(rows, rows.Scan(new(string), &count))(t)
		sum += count
	}
	return must(sum, rows.Err())(t)
}
