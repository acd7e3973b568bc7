package sqlstore

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"rescind/guard/sessions"
	"rescind/internal/protocol/keys"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/leaks"
	"rescind/internal/testing/sqltest"
	"rescind/internal/tokens/sessiontoken"
)

// failureLogger is a connector that logs each failed statement with its values, as a tracer or an ORM does.
type failureLogger struct {
	driver.Connector
	log *logbook
}

func (l failureLogger) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := l.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return loggingConn{directConn: conn.(directConn), log: l.log}, nil
}

// directConn runs statements without preparing them.
type directConn interface {
	driver.Conn
	driver.ExecerContext
	driver.QueryerContext
	driver.NamedValueChecker
	driver.SessionResetter
}

type loggingConn struct {
	directConn
	log *logbook
}

func (c loggingConn) ExecContext(ctx context.Context, text string, values []driver.NamedValue) (driver.Result, error) {
	result, err := c.directConn.ExecContext(ctx, text, values)
	c.note(err, text, values)
	return result, err
}

func (c loggingConn) QueryContext(ctx context.Context, text string, values []driver.NamedValue) (driver.Rows, error) {
	rows, err := c.directConn.QueryContext(ctx, text, values)
	c.note(err, text, values)
	return rows, err
}

func (c loggingConn) note(err error, text string, values []driver.NamedValue) {
	if err != nil {
		fmt.Fprintln(c.log, err, strings.Join(strings.Fields(text), " "), values)
	}
}

// watched is a database whose failed statements are recorded, and the secrets that must not be among them.
type watched struct {
	*sqltest.Database
	t        *testing.T
	failures *logbook
	secrets  map[string][]byte
}

func watch(t *testing.T, d *sqltest.Database) *watched {
	return &watched{Database: d, t: t, failures: new(logbook), secrets: map[string][]byte{"the signing secret": secret}}
}

// start starts a replica whose statements have their values in their text, so that the server can log them too.
func (w *watched) start(p program) app {
	t := w.t
	t.Helper()
	var connector driver.Connector
	if w.Server.Kind == sqltest.Postgres {
		connector = stdlib.GetConnector(*must(pgx.ParseConfig(w.URL() + "&default_query_exec_mode=simple_protocol"))(t))
	} else {
		connector = must(mysql.MySQLDriver{}.OpenConnector(w.DSN()))(t)
	}
	db := closing(t, sql.OpenDB(failureLogger{Connector: connector, log: w.failures}))
	return must(p.tryStart(t, db))(t)
}

// noteKeys adds the keys in a text of the form of RESCIND_CLUSTER_KEY to the secrets.
func (w *watched) noteKeys(text string) {
	for _, key := range keys.RingOf(must(keys.FromFile([]byte(text)))(w.t)).Secrets {
		w.secrets[fmt.Sprint("cluster key ", len(w.secrets))] = key
		w.secrets[fmt.Sprint("the text of cluster key ", len(w.secrets))] = base64.StdEncoding.AppendEncode(nil, key)
	}
}

// useSessions logs in and refreshes, and adds the tokens to the secrets.
func (w *watched) useSessions(a sessionApp) {
	t := w.t
	login := func() (sessions.Tokens, error) { return a.Login(t.Context(), "alice", sessions.Options{}) }
	first := must(retrying(login))(t)
	for _, tokens := range []sessions.Tokens{first, must(a.tryRefresh(t, first))(t)} {
		refresh := strings.TrimPrefix(tokens.RefreshToken, sessiontoken.RefreshPrefix)
		signature := tokens.AccessToken[strings.LastIndex(tokens.AccessToken, ".")+1:]
		for _, text := range []string{refresh, signature} {
			w.secrets[fmt.Sprint("token ", len(w.secrets))] = must(base64.RawURLEncoding.DecodeString(text))(t)
		}
	}
}

// anyKey matches a value that has the form of a stored key. For MySQL, the pool writes that text in hexadecimal.
var anyKey = regexp.MustCompile(`[A-Za-z\d+/]{43}=|X'[\da-f]{86}3d'`)

// wantNoSecret searches the failed statements and the server's log.
func (w *watched) wantNoSecret() {
	t := w.t
	t.Helper()
	failures := w.failures.String()
	if !strings.Contains(failures, "rescind_keys") {
		t.Errorf("no statement on the table of keys is among the failures:\n%s", failures)
	}
	for line := range strings.Lines(failures + w.Server.Process().Output()) {
		for purpose, secret := range w.secrets {
			if form := leaks.Find(line, secret); form != "" {
				t.Errorf("a log shows %s %s: %s", purpose, form, line)
			}
		}
	}
	if key := anyKey.FindString(failures); key != "" {
		t.Errorf("a failed statement carries the key %s", key)
	}
}

func TestFailedStatementsCarryNoSecret(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		w := watch(t, d)
		running := w.start(light)
		key := admin(t, d, storedKey)
		w.noteKeys(key)
		manager := sessionsOf(t, running.Guard, sessions.Config{})
		w.useSessions(manager)
		ended := mint(t, "ended")
		running.logOut(t, ended)

		for _, restore := range []string{
			must(d.Dump())(t),
			"DROP TABLE rescind_clusters, rescind_log, rescind_peers, rescind_claims, rescind_keys, rescind_settings, " +
				"rescind_sessions",
		} {
			fixtures.Eventually(t, "the restore", func() bool { // A replica's row can collide with a dump's row.
				_, err := d.Admin(restore)
				return err == nil
			})
			w.start(light).Close() // This returns once the key is back.
			w.useSessions(manager)
		}

		ring := keys.RingOf(must(keys.FromFile([]byte(key)))(t))
		for range 3 {
			ring = must(ring.Step())(t)
			w.noteKeys(string(ring.Text()))
			next := w.start(light.with("RESCIND_CLUSTER_KEY=" + string(ring.Text())))
			running.Close()
			running = next
			running.wantRefused(t, ended)
			w.useSessions(sessionsOf(t, running.Guard, sessions.Config{}))
		}
		running.Close()
		w.wantNoSecret()
	})
}

// A replica that stops looks whether its key is stored. Here it meets a restore that is half done, or has gone wrong.
func TestKeyStaysOutOfAWriteThatWouldFail(t *testing.T) {
	const deleteKey = "DELETE FROM rescind_keys;"
	for _, c := range []struct{ name, postgres, mariaDB string }{
		{"no primary key", "ALTER TABLE rescind_keys DROP CONSTRAINT rescind_keys_pkey", ""},
		{"no row of the list", "DELETE FROM rescind_clusters", "DELETE FROM rescind_clusters"},
		{"another list", "UPDATE rescind_clusters SET key_check = 'x'", "UPDATE rescind_clusters SET key_check = 'x'"},
		{
			"a refused write",
			"REVOKE INSERT ON rescind_keys FROM app",
			"CREATE TRIGGER refuse BEFORE INSERT ON rescind_keys FOR EACH ROW INSERT INTO absent VALUES (1)",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			eachServer(t, func(t *testing.T, d *sqltest.Database) {
				w := watch(t, d)
				running := w.start(light)
				w.noteKeys(admin(t, d, storedKey))
				damage := c.postgres
				if d.Server.Kind == sqltest.MariaDB {
					damage = c.mariaDB
				}
				admin(t, d, deleteKey+damage)
				running.Close()
				w.wantNoSecret()
			})
		})
	}
}
