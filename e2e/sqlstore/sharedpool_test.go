package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"rescind"
	"rescind/cluster"
	"rescind/cmd/node/internal/database"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// The application shares the pool's connections, and may change their state.

func TestTablesStayInTheirSchema(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		db := poolOf(t, d.URL())
		db.SetMaxOpenConns(1)
		r := must(tryOpen(t, db))(t)
		if d.Server.Kind == sqltest.Postgres {
			must(db.Exec("CREATE SCHEMA tenant"))(t)
			must(db.Exec("SET search_path TO tenant"))(t)
		} else {
			must(db.Exec("USE " + sqltest.New(t, sqltest.MariaDB).Name))(t)
		}
		r.revoke(t, "token")
		r.Close()
		open(t, d).wantRevoked(t, "token")
	})
}

func TestConnectionWithoutAutocommitConfirmsNothing(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.MariaDB)
	db := poolOf(t, d.URL())
	db.SetMaxOpenConns(1)
	r := must(tryOpen(t, db))(t)
	must(db.Exec("SET autocommit = 0"))(t)
	r.revoke(t, "token")
	r.Close()
	db.Close()
	open(t, d).wantRevoked(t, "token")
}

func TestClaimWithoutAutocommitIsStored(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.MariaDB)
	db := poolOf(t, d.URL())
	db.SetMaxOpenConns(1)
	r := must(tryOpen(t, db))(t)
	must(db.Exec("SET autocommit = 0"))(t)
	r.consume(t, linkOf("link"))
	if rows := admin(t, d, "SELECT count(*) FROM rescind_claims"); rows != "1" {
		t.Errorf("%s claims are committed", rows)
	}
}

func linkOf(id string) rescind.Token {
	return rescind.Token{Issuer: "app", ID: id, ExpiresAt: rescind.MillisOf(time.Now().Add(time.Hour))}
}

// consume repeats the use of a one-time token after a 503, as a client does, and expects it to succeed.
func (r replica) consume(t *testing.T, link rescind.Token) {
	t.Helper()
	var err error
	fixtures.Poll(func() bool {
		err = r.Consume(t.Context(), link, rescind.Strict)
		return !errors.Is(err, rescind.ErrUndecided)
	})
	if err != nil {
		t.Errorf("use %s: %v", link.ID, err)
	}
}

func TestUseThatGaveUpCanBeRepeated(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		db := poolOf(t, d.URL())
		db.SetMaxOpenConns(1)
		r := must(tryOpen(t, db))(t)
		giveUp := func(link rescind.Token) {
			ctx, cancel := context.WithTimeout(t.Context(), 700*time.Millisecond)
			defer cancel()
			if err := r.Consume(ctx, link, rescind.Strict); !errors.Is(err, rescind.ErrUndecided) {
				t.Fatalf("the first use of %s: %v", link.ID, err)
			}
		}

		unsent := linkOf("that waits for the pool")
		held := must(db.Conn(t.Context()))(t)
		giveUp(unsent)
		held.Close()
		r.consume(t, unsent)

		db.SetMaxOpenConns(3)
		sent := linkOf("that waits for a lock")
		lock, unlock := "BEGIN; LOCK rescind_claims IN SHARE MODE", "COMMIT"
		if d.Server.Kind == sqltest.MariaDB {
			lock, unlock = "LOCK TABLES rescind_claims READ", "UNLOCK TABLES"
		}
		held = must(db.Conn(t.Context()))(t)
		defer held.Close()
		must(held.ExecContext(t.Context(), lock))(t)
		giveUp(sent)
		must(held.ExecContext(t.Context(), unlock))(t)
		r.consume(t, sent)
	})
}

func TestLogNamesASaturatedPool(t *testing.T) {
	eachDriver(t, func(t *testing.T, d *sqltest.Database, driver driverCase) {
		db := driver.open(t, d.DSN(), 1)
		r := must(tryOpen(t, db))(t)
		defer must(db.Conn(t.Context()))(t).Close()
		fixtures.Eventually(t, "a warning about checks that names the pool", func() bool {
			r.Check(tokenOf("any"))
			return regexp.MustCompile(`checks do not wait.*small pool of its own`).MatchString(r.log.String())
		})
	})
}

func TestReplicaNeedsNoConnectionOfAFullPool(t *testing.T) {
	eachDriver(t, func(t *testing.T, d *sqltest.Database, driver driverCase) {
		db := driver.open(t, d.DSN(), 2)
		r := must(tryOpen(t, db))(t)
		r.revoke(t, "first")
		for range 2 {
			defer must(db.Conn(fixtures.PatientContext(t)))(t).Close()
		}
		r.wantToWorkBeside(t, open(t, d))
	})
}

// wantToWorkBeside fails the test unless r reads the logouts of author, and stores its own.
func (r replica) wantToWorkBeside(t *testing.T, author replica) {
	t.Helper()
	for _, id := range []string{"a", "b", "c"} { // Each takes 400 ms, so they outlast an exchange.
		author.revoke(t, id)
		r.eventuallyFinds(t, id, rescind.Revoked)
	}
	r.revoke(t, "own")
}

// limitedLogin returns the DSN of a new account that may use the tables of d, with at most that many connections.
func limitedLogin(t *testing.T, d *sqltest.Database, limit int) (dsn string) {
	login := "login_" + d.Name
	create := fmt.Sprintf("CREATE ROLE %s LOGIN CONNECTION LIMIT %d PASSWORD '%s' IN ROLE %s",
		login, limit, sqltest.Password, sqltest.User)
	if d.Server.Kind == sqltest.MariaDB {
		create = fmt.Sprintf("GRANT ALL ON %s.* TO %s@'127.0.0.1' IDENTIFIED BY '%s' WITH MAX_USER_CONNECTIONS %d",
			d.Name, login, sqltest.Password, limit)
	}
	admin(t, d, create)
	return strings.Replace(d.DSN(), sqltest.User+":", login+":", 1)
}

// load is an application whose six workers keep a pool of four busy.
type load struct{ answered, failed atomic.Int32 }

// startLoad runs the workers until the test ends.
func startLoad(t *testing.T, db *sql.DB, kind sqltest.Kind) *load {
	query := "SELECT pg_sleep(0.2)"
	if kind == sqltest.MariaDB {
		query = "SELECT SLEEP(0.2)"
	}
	l := new(load)
	var workers sync.WaitGroup
	t.Cleanup(func() {
		workers.Wait()
		t.Logf("%d queries were answered, and %d have failed", l.answered.Load(), l.failed.Load())
	})
	for range 6 {
		workers.Go(func() {
			for t.Context().Err() == nil {
				ctx, cancel := context.WithTimeout(context.Background(), fixtures.Patience)
				_, err := db.ExecContext(ctx, query)
				cancel()
				if err == nil {
					l.answered.Add(1)
				} else if l.failed.Add(1) == 1 {
					t.Errorf("a query of the application fails: %v", err)
				}
			}
		})
	}
	return l
}

// await returns when that many further queries have ended. The pool answers about 15 a second.
func (l *load) await(t *testing.T, count int32) {
	ended := func() int32 { return l.answered.Load() + l.failed.Load() }
	want := ended() + count
	fixtures.Eventually(t, "the application's queries", func() bool { return ended() >= want })
}

func TestBusyPoolsNeedNoSpareConnection(t *testing.T) {
	eachDriver(t, func(t *testing.T, d *sqltest.Database, driver driverCase) {
		open(t, d).Close() // This creates the tables.
		testTwoBusyPools(t, driver, limitedLogin(t, d, 8))
	})
}

func TestBusyPoolsNeedNoSpareConnectionAtPgBouncer(t *testing.T) {
	t.Parallel()
	d := ownDatabase(t, sqltest.PgBouncer)
	if err := d.Server.UseSessionMode(8); err != nil {
		t.Fatal(err)
	}
	for _, driver := range []driverCase{{name: "pgx", open: openByName("pgx")}, {name: "pgxpool", open: openPgxpool}} {
		t.Run(driver.name, func(t *testing.T) { testTwoBusyPools(t, driver, d.DSN()) })
	}
}

// testTwoBusyPools needs eight places at dsn. The second pool asks for its places when the first has long been busy.
func testTwoBusyPools(t *testing.T, driver driverCase, dsn string) {
	pools := []*sql.DB{driver.open(t, dsn, 4), driver.open(t, dsn, 4)}
	first, second := must(tryOpen(t, pools[0]))(t), must(tryOpen(t, pools[1]))(t)
	for _, db := range pools {
		startLoad(t, db, driver.kind).await(t, 40)
	}
	first.wantToWorkBeside(t, second)
	second.revoke(t, "of the second")
	first.eventuallyFinds(t, "of the second", rescind.Revoked)
}

// The application's queries move only one connection while a migration tool holds the others.
func TestExtraConnectionLastsAsLongAsThePoolIsStuck(t *testing.T) {
	eachDriver(t, func(t *testing.T, d *sqltest.Database, driver driverCase) {
		author := open(t, d)
		db := driver.open(t, limitedLogin(t, d, 5), 4)
		count := "SELECT count(*) FROM pg_stat_activity WHERE usename = 'login_" + d.Name + "'"
		if d.Server.Kind == sqltest.MariaDB {
			count = "SELECT count(*) FROM information_schema.processlist WHERE user = 'login_" + d.Name + "'"
		}
		r := must(tryOpen(t, db))(t)
		var tool []*sql.Conn
		for range 3 {
			conn := must(db.Conn(fixtures.PatientContext(t)))(t)
			defer conn.Close()
			tool = append(tool, conn)
		}

		application := startLoad(t, db, d.Server.Kind)
		for range 3 {
			application.await(t, 4)
			if got := admin(t, d, count); got != "5" {
				t.Errorf("the replica has %s connections, want the pool's 4 and an extra one", got)
			}
		}

		for _, conn := range tool {
			conn.Close()
		}
		fixtures.Eventually(t, "the extra connection is closed", func() bool { return admin(t, d, count) == "4" })
		r.wantToWorkBeside(t, author)
	})
}

// Only the hooks know the password, and the role that may use the tables.
func TestExtraConnectionHasTheHooksOfItsPgxpool(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	author := open(t, d)
	login := "login_" + d.Name
	admin(t, d, fmt.Sprintf("CREATE ROLE %s LOGIN NOINHERIT PASSWORD 'rotated' IN ROLE %s", login, sqltest.User))

	cfg := must(pgxpool.ParseConfig(d.DSN()))(t)
	cfg.MaxConns = 2
	cfg.ConnConfig.User = login
	cfg.BeforeConnect = func(_ context.Context, c *pgx.ConnConfig) error {
		c.Password = "rotated"
		return nil
	}
	cfg.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, "SET app.role = "+sqltest.User)
		return err
	}
	cfg.PrepareConn = func(ctx context.Context, conn *pgx.Conn) (bool, error) {
		_, err := conn.Exec(ctx, "SELECT set_config('role', current_setting('app.role'), false)")
		return true, err
	}
	native := must(pgxpool.NewWithConfig(t.Context(), cfg))(t)
	t.Cleanup(native.Close)

	r := must(tryOpen(t, closing(t, stdlib.OpenDBFromPool(native))))(t)
	for range 2 {
		defer must(native.Acquire(fixtures.PatientContext(t)))(t).Release()
	}
	r.wantToWorkBeside(t, author)
}

func TestExtraConnectionOfPgxpoolNew2(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	native := must(pgxpool.New2(t.Context(), d.DSN(), pgxpool.Options{MaxConns: 2}))(t)
	t.Cleanup(native.Close)

	r := must(tryOpen(t, closing(t, stdlib.OpenDBFromPool(native))))(t)
	for range 2 {
		defer must(native.Acquire(fixtures.PatientContext(t)))(t).Release()
	}
	r.wantToWorkBeside(t, open(t, d))
}

// The server allows the role no more connections than its pool has, and a migration tool holds one of the two.
func TestReplicaTakesTurnsIfTheServerRefusesAnExtraConnection(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	author := open(t, d)
	db := openByName("pgx")(t, limitedLogin(t, d, 2), 2)
	fillPool(t, db, 2, "SELECT 1")

	r := must(tryOpen(t, db))(t)
	defer must(db.Conn(fixtures.PatientContext(t)))(t).Close()
	must(db.ExecContext(fixtures.PatientContext(t), "SELECT 1"))(t)
	r.wantToWorkBeside(t, author)
	must(db.ExecContext(fixtures.PatientContext(t), "SELECT 1"))(t)
	if warnings := strings.Count(r.log.String(), `msg="the database refuses a connection beyond`); warnings != 1 {
		t.Errorf("the log has %d warnings about the extra connection, want 1:\n%s", warnings, r.log.String())
	}
}

func TestLogSaysThatThePoolWasClosedFirst(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	db := poolOf(t, d.URL())
	native := must(pgxpool.New(t.Context(), d.DSN()))(t)
	t.Cleanup(native.Close)
	replicas := []replica{must(tryOpen(t, db))(t), must(tryOpen(t, closing(t, stdlib.OpenDBFromPool(native))))(t)}
	db.Close()
	native.Close()
	for _, r := range replicas {
		fixtures.Eventually(t, "the replica gives up its connection", r.has(cluster.ReasonStoreUnfit))
		r.Close()
		if !regexp.MustCompile(`take 400 ms.*close the guard or the node first`).MatchString(r.log.String()) {
			t.Errorf("the log is:\n%s", r.log)
		}
	}
}

// The second logout waits behind the commit of the first, which gets its connection only during the shutdown.
func TestCloseStoresQueuedLogouts(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	db := poolOf(t, d.URL())
	db.SetMaxOpenConns(1)
	r := must(tryOpen(t, db))(t)
	held := must(db.Conn(t.Context()))(t)
	for _, id := range []string{"first", "second"} {
		if _, err := r.tryRevoke(t.Context(), id); err == nil {
			t.Fatal("a logout succeeds without a connection")
		}
	}
	closed := make(chan error)
	go func() { closed <- r.Shutdown(context.Background()) }()
	fixtures.Eventually(t, "the shutdown", func() bool {
		_, err := r.Revoke(t.Context(), rescind.Revocation{}, rescind.AckLocal)
		return err == rescind.ErrClosed
	})
	held.Close()
	if <-closed; !strings.Contains(r.log.String(), "some are not stored") { // A busy machine may miss the deadline.
		open(t, d).wantRevoked(t, "first", "second")
	}
}

func TestURLsOfOtherClients(t *testing.T) {
	for _, url := range []string{
		"postgresql+psycopg2://app@db/app?keepalives=1&gssencmode=disable", "postgres://app@db/app?sslmode=no-verify",
		"mysql+pymysql://app@db/app?connect_timeout=5",
	} {
		poolOf(t, url)
	}
	for _, url := range []string{"postgres://app@db/app?sslmode=require;x=1", "mysql://app@db/app?ssl-mode=REQUIRED;a=b"} {
		_, err := database.Open(url)
		wantError(t, err, "separate them with &")
	}
}
