package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	gormmysql "gorm.io/driver/mysql"
	gormpostgres "gorm.io/driver/postgres"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"

	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/cmd/node/internal/database"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/leaks"
	"rescind/internal/testing/proc"
	"rescind/internal/testing/sqltest"
)

// opener is one way in which the manual lets a program open its pool.
type opener struct {
	name string
	kind sqltest.Kind
	form string // This is the DSN, with verbs for the user, the password, the address and the database.
	open func(t *testing.T, dsn string) (*sql.DB, error)
}

const (
	postgresURL = "postgres://%s:%s@%s/%s?sslmode=disable"
	mysqlDSN    = "%s:%s@tcp(%s)/%s"
)

var openers = []opener{
	{name: "pgx", kind: sqltest.Postgres, form: postgresURL, open: byDriver("pgx")},
	{name: "pgxpool", kind: sqltest.Postgres, form: postgresURL, open: byPgxpool},
	{name: "pgx's settings", kind: sqltest.Postgres, form: postgresURL, open: byPgxSettings},
	{name: "pgx's OpenDB2", kind: sqltest.Postgres, form: postgresURL, open: byOpenDB2},
	{name: "pgxpool's New2", kind: sqltest.Postgres, form: postgresURL, open: byPgxpool2},
	{name: "lib/pq", kind: sqltest.Postgres, form: postgresURL, open: byDriver("postgres")},
	{name: "GORM with PostgreSQL", kind: sqltest.Postgres, form: postgresURL, open: byGORM(gormpostgres.Open)},
	{name: "the server with PostgreSQL", kind: sqltest.Postgres, form: postgresURL, open: byServer},
	{name: "go-sql-driver", kind: sqltest.MariaDB, form: mysqlDSN, open: byDriver("mysql")},
	{name: "GORM with MySQL", kind: sqltest.MariaDB, form: mysqlDSN, open: byGORM(lazyGORMForMySQL)},
	{name: "the server with MySQL", kind: sqltest.MariaDB, form: "mysql://%s:%s@%s/%s", open: byServer},
}

// errOfProgram replaces an error that the program gets from its driver before it calls Rescind.
var errOfProgram = errors.New("the driver has refused the DSN")

func byDriver(name string) func(*testing.T, string) (*sql.DB, error) {
	return func(_ *testing.T, dsn string) (*sql.DB, error) { return sql.Open(name, dsn) }
}

func byPgxpool(t *testing.T, dsn string) (*sql.DB, error) {
	pool, err := pgxpool.New(t.Context(), dsn)
	if err != nil {
		return nil, errOfProgram
	}
	t.Cleanup(pool.Close)
	return stdlib.OpenDBFromPool(pool), nil
}

func byPgxSettings(_ *testing.T, dsn string) (*sql.DB, error) {
	settings, err := pgx.ParseConfig(dsn)
	if err != nil {
		return nil, errOfProgram
	}
	return stdlib.OpenDB(*settings), nil
}

func byGORM(dialect func(string) gorm.Dialector) func(*testing.T, string) (*sql.DB, error) {
	return func(_ *testing.T, dsn string) (*sql.DB, error) {
		db, err := gorm.Open(dialect(dsn), &gorm.Config{DisableAutomaticPing: true, Logger: logger.Discard})
		if err != nil {
			return nil, errOfProgram
		}
		return db.DB()
	}
}

func lazyGORMForMySQL(dsn string) gorm.Dialector {
	return gormmysql.New(gormmysql.Config{DSN: dsn, SkipInitializeWithVersion: true})
}

func byServer(_ *testing.T, dsn string) (*sql.DB, error) { return database.Open(dsn) }

// isSealedOff is isInOwnNamespace for a test whose drivers take parts of passwords for hosts. No name is looked up,
// and an empty host does not mean this machine's socket.
func isSealedOff(t *testing.T) bool {
	if !isInOwnNamespace(t) {
		return false
	}
	t.Setenv("PGHOST", "127.0.0.1")
	usual := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = usual })
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("this test has no name server")
	}}
	return true
}

// specialPasswords returns passwords that have each special character at each place, and each pair of them. A start
// of digits passes for a port.
func specialPasswords(a, b, c string) (passwords []string) {
	specials := strings.Split("@/:#? ", "")
	for _, first := range specials {
		passwords = append(passwords, a+first+b, first+b, a+first, "54329"+first+b)
		for _, second := range specials {
			passwords = append(passwords, a+first+b+second+c)
		}
	}
	return append(passwords, a+"@"+b+"/"+c+":#? ")
}

func TestSpecialCharactersInPasswords(t *testing.T) {
	if !isSealedOff(t) {
		return
	}
	parts := []string{leaks.Secret("start")[:10], leaks.Secret("middle")[:10], leaks.Secret("end")[:10]}
	for _, kind := range []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB} {
		d := sqltest.New(t, kind)
		open(t, d).Close() // Later starts find a list, and so need not wait.

		for i, password := range specialPasswords(parts[0], parts[1], parts[2]) {
			user := fmt.Sprint("special", i)
			createLogin(t, d, user, password)
			t.Run(string(kind)+" "+password, func(t *testing.T) {
				var running sync.WaitGroup
				for _, c := range openers {
					if c.kind == kind {
						dsn := fmt.Sprintf(c.form, user, password, d.Server.Addr, d.Name)
						running.Go(func() { c.wantSuccessOrAdvice(t, dsn, parts) })
					}
				}
				running.Wait()
			})
		}
	}
}

func createLogin(t *testing.T, d *sqltest.Database, user, password string) {
	create := fmt.Sprintf(`CREATE ROLE "%s" LOGIN PASSWORD '%s' IN ROLE %s`, user, password, sqltest.User)
	if d.Server.Kind == sqltest.MariaDB {
		create = fmt.Sprintf("CREATE USER '%s' IDENTIFIED BY '%s'; GRANT ALL ON * TO '%[1]s'", user, password)
	}
	admin(t, d, create)
}

// passwordAdvice also matches a refused login, because pgx drops a blank at either end of a password.
var passwordAdvice = regexp.MustCompile("percent-encode|check the user, the password")

func (c opener) wantSuccessOrAdvice(t *testing.T, dsn string, parts []string) {
	db, err := c.open(t, dsn)
	if errors.Is(err, errOfProgram) {
		return
	}
	log := new(logbook)
	if err == nil {
		var r replica
		r, err = tryOpen(t, closing(t, db))
		log = r.log
	}

	if err != nil && (errors.Is(err, context.DeadlineExceeded) || !passwordAdvice.MatchString(err.Error())) {
		t.Errorf("%s: got the error %q, want advice at once", c.name, err)
	}
	output := fmt.Sprint(err, log)
	for _, part := range parts {
		if form := leaks.Find(output, []byte(part)); form != "" {
			t.Errorf("%s: the output shows a part of the password %s: %s", c.name, form, output)
		}
	}
}

// These URLs are right, although they have an @ besides the one that ends the login, or an unencoded password.
func TestUnusualURLsWaitOutAnOutage(t *testing.T) {
	if !isSealedOff(t) {
		return
	}
	const refused, hidden = "connection refused", "the driver's error is hidden"
	fill := strings.NewReplacer("PASSWORD", sqltest.Password, "ADDR", must(proc.FreeAddr())(t)).Replace
	for _, c := range []struct{ drivers, dsn, want string }{
		{"pgx postgres", "postgres://app%40server:PASSWORD@ADDR/app", refused},
		{"pgx postgres", "postgres://app%40project.iam:PASSWORD@absent.invalid/app", "lookup absent.invalid"},
		{"pgx postgres", "postgres://ADDR/app?user=app@server&password=PASSWORD", refused},
		{"pgx postgres", "postgres://app:PASSWORD@ADDR/app?application_name=web@host", refused},
		{"pgx postgres", "postgres://app:PASSWORD@ADDR/app?application_name=web@host:1/a", hidden},
		{"pgx postgres", "host=127.0.0.1 port=1 user=app@server password=PASSWORD dbname=app", refused},
		{"pgx postgres", "postgres://app:PASSWORD@ADDR/app%40shop", refused},
		{"pgx postgres", "postgres://app:PASSWORD@ADDR/app@shop", hidden},
		{"pgx", "postgres://app:1#?PASSWORD@ADDR/app", refused},
		{"postgres", "postgres://app@server:P@PASSWORD@ADDR/app", refused},
		{"mysql", "app@server:P@/PASSWORD@tcp(ADDR)/app", refused},

		// These URLs are wrong, but look like ones with an @ in the database's name or in a parameter.
		{"pgx postgres", "postgres://app:P@PASSWORD?PASSWORD=1@ADDR/app", hidden},
		{"pgx postgres", "postgres://app:P@PASSWORD/PASSWORD@db", hidden},
	} {
		for name := range strings.FieldsSeq(c.drivers) {
			t.Run(name+" "+c.dsn, func(t *testing.T) {
				wantWaiting(t, closing(t, must(sql.Open(name, fill(c.dsn)))(t)), c.want)
			})
		}
	}

	// The error of pgx does not show this mistake, so the URL must be found behind each kind of pool.
	for _, open := range []func(*testing.T, string) (*sql.DB, error){byPgxpool, byPgxSettings} {
		wantWaiting(t, closing(t, must(open(t, fill("postgres://app:P@PASSWORD?a=1@ADDR/app")))(t)), hidden)
	}
}

// wantWaiting fails unless a replica waits for db, and logs a cause that mentions want.
func wantWaiting(t *testing.T, db *sql.DB, want string) {
	log := new(logbook)
	n := must(cluster.Start(cluster.Config{Drivers: drivers.All, SQL: db, Key: clusterKey, Logger: log.logger()}))(t)
	defer n.Close()
	if !fixtures.Poll(func() bool { return strings.Contains(log.String(), "waiting for the database") }) {
		t.Errorf("the replica does not wait: %s", log)
	}
	wantError(t, errors.New(log.String()), want)
}
