package sqlstore

import (
	"database/sql"
	"testing"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// Planning a read of the log's tail costs PostgreSQL more than running it.
func TestPostgresKeepsThePlanOfARead(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	open(t, d).Close()
	admin(t, d, "INSERT INTO rescind_log SELECT 'other', n, n, '' FROM generate_series(1, 5000) n; ANALYZE rescind_log")
	db := closing(t, must(sql.Open("pgx", d.DSN()))(t)) // This pool prepares statements, as an application's does.
	db.SetMaxOpenConns(1)                               // Each connection has plans of its own.
	must(tryOpen(t, db))(t)

	const alwaysPlanned = 5 // PostgreSQL plans the first runs of every prepared statement.
	var reads, planned int
	fixtures.Eventually(t, "ten reads", func() bool {
		err := db.QueryRowContext(t.Context(), `SELECT generic_plans + custom_plans, custom_plans
			FROM pg_prepared_statements WHERE statement LIKE 'SELECT /*%*/ seq, id,%'`).Scan(&reads, &planned)
		return err == nil && reads >= 2*alwaysPlanned
	})
	if planned > alwaysPlanned {
		t.Errorf("PostgreSQL has planned %d of %d reads", planned, reads)
	}
}
