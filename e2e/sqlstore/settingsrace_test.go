package sqlstore

import (
	"strings"
	"testing"

	"rescind/internal/storage/sqldb"
	"rescind/internal/storage/sqllog"
	"rescind/internal/testing/sqltest"
)

// statementWithPrefix returns the statement of the list whose text for PostgreSQL has the prefix.
func statementWithPrefix(t *testing.T, prefix string) sqldb.SQL {
	for _, s := range sqllog.Statements() {
		if strings.HasPrefix(s.Postgres, prefix) {
			return s
		}
	}
	t.Fatalf("no statement begins with %q", prefix)
	return sqldb.SQL{}
}

// The claims must be read and compared byte for byte, whatever the connection's character set and the collation are.
func TestAWriteOfSettingsChangesOnlyTheRowThatWasRead(t *testing.T) {
	insert := statementWithPrefix(t, "INSERT INTO rescind_settings")
	replace := statementWithPrefix(t, "UPDATE rescind_settings")
	read := statementWithPrefix(t, "SELECT issuer,")

	eachDriver(t, func(t *testing.T, d *sqltest.Database, driver driverCase) {
		dsn := d.DSN()
		if driver.kind == sqltest.MariaDB {
			dsn += "?charset=latin1&clientFoundRows=true"
		}
		pool := sqldb.New(driver.open(t, dsn, 1))
		persist(t, func() error { return pool.Create(t.Context(), sqllog.SettingsTable) })

		const first, second = `{"aliases":["café 店"]}`, `{}`
		for _, step := range []struct {
			name   string
			write  sqldb.SQL
			claims []any // These are the new claims, and for a replacement the former ones.
			want   string
		}{
			{name: "an insert", write: insert, claims: []any{first}, want: first},
			{name: "a second insert", write: insert, claims: []any{second}, want: first},
			{name: "an outdated replacement", write: replace, claims: []any{second, strings.ToUpper(first)}, want: first},
			{name: "a replacement", write: replace, claims: []any{second, first}, want: second},
		} {
			args := append([]any{"list", "login", int64(1), int64(1)}, step.claims...)
			persist(t, func() error {
				_, err := pool.Exec(t.Context(), step.write, args...)
				return err
			})

			var claims string
			persist(t, func() error {
				_, err := pool.Query(t.Context(), read, []any{"list"}, []any{new(any), new(any), new(any), &claims}, nil)
				return err
			})
			if claims != step.want {
				t.Fatalf("after %s, the row has %s, want %s", step.name, claims, step.want)
			}
		}
	})
}
