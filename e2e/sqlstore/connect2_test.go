package sqlstore

import (
	"database/sql"
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"rescind/internal/storage/sqldb"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/proc"
	"rescind/internal/testing/sqltest"
)

// The pools of pgx's Connect2 hide their URL, and their errors have another form than those of sql.Open.

func byOpenDB2(_ *testing.T, dsn string) (*sql.DB, error) {
	return stdlib.OpenDB2(dsn, stdlib.Options2{}), nil
}

func byPgxpool2(t *testing.T, dsn string) (*sql.DB, error) {
	pool, err := pgxpool.New2(t.Context(), dsn, pgxpool.Options{})
	if err != nil {
		return nil, errOfProgram
	}
	t.Cleanup(pool.Close)
	return stdlib.OpenDBFromPool(pool), nil
}

func TestMistakesInAURLFailTheStartWithEveryPoolOfPgx(t *testing.T) {
	if !isSealedOff(t) {
		return
	}
	d := sqltest.New(t, sqltest.Postgres)
	const badURL = "cannot parse the database's URL"
	for _, c := range []struct{ name, old, new, want string }{
		{"a spilled password", sqltest.Password, "P@hunter2/x", badURL},
		{"a password that spills into two hosts", sqltest.Password, "P@hunter2,x@y", badURL},
		{"a password with two @", sqltest.Password, "P@@hunter2", badURL},
		{"a bad escape", sqltest.Password, "hunter2%zz", badURL},
		{"a bad parameter", "sslmode=disable", "sslmode=maybe", badURL},
		{"a wrong password", sqltest.Password, "hunter2", "check the user, the password"},
		{"a server without TLS", "sslmode=disable", "sslmode=require", "disagree about TLS"},
	} {
		pools := map[string]func(*testing.T, string) (*sql.DB, error){
			"sql.Open": byDriver("pgx"), "OpenDB2": byOpenDB2, "New2": byPgxpool2,
		}
		for pool, open := range pools {
			t.Run(c.name+" with "+pool, func(t *testing.T) {
				db, err := open(t, strings.Replace(d.URL(), c.old, c.new, 1))
				if errors.Is(err, errOfProgram) {
					return
				}
				_, err = sqldb.New(closing(t, must(db, err)(t))).Server(t.Context())
				wantError(t, err, c.want)
				if !sqldb.NeedsOperator(err) || strings.Contains(err.Error(), "hunter2") {
					t.Errorf("got the error %v, want one that ends the start and hides the password", err)
				}
			})
		}
	}
}

// These pools show no URL, so their errors must tell an outage from a mistake.
func TestAnOutageIsNoMistakeInTheURLOfConnect2(t *testing.T) {
	if !isSealedOff(t) {
		return
	}
	const refused, hidden = "connection refused", "the driver's error is hidden"
	fill := strings.NewReplacer("PASSWORD", sqltest.Password, "ADDR", must(proc.FreeAddr())(t)).Replace
	for dsn, want := range map[string]string{
		"postgres://app%40server:PASSWORD@ADDR/app":  refused,
		"postgres://app:PASSWORD@absent.invalid/app": "lookup absent.invalid",
		"postgres://app:PASSWORD@ADDR/app@shop":      hidden,
		"postgres://app:P@PASSWORD/PASSWORD@db":      hidden,
	} {
		for _, open := range []func(*testing.T, string) (*sql.DB, error){byOpenDB2, byPgxpool2} {
			_, err := sqldb.New(closing(t, must(open(t, fill(dsn)))(t))).Server(t.Context())
			wantError(t, err, want)
			if sqldb.NeedsOperator(err) {
				t.Errorf("%s ends the start: %v", dsn, err)
			}
		}
	}
}

func TestAStalledDatabaseGetsFewLoginsFromOpenDB2(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	link := linkTo(t, d.Server.Addr)
	db := closing(t, must(byOpenDB2(t, strings.Replace(d.URL(), d.Server.Addr, link.Addr(), 1)))(t))
	pool := sqldb.New(db)
	fixtures.Eventually(t, "an answer", func() bool {
		_, err := pool.Server(t.Context())
		return err == nil
	})

	link.Silence()
	before := link.Connections()
	if _, err := pool.UnsafeSetting(t.Context()); !errors.Is(err, sqldb.ErrNoAnswer) {
		t.Errorf("the query ends with %v", err)
	}
	if dials := link.Connections() - before; dials > 2 {
		t.Errorf("the stalled database got %d connections, want at most 2", dials)
	}
}
