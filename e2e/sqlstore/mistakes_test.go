package sqlstore

import (
	"bytes"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/cmd/node/internal/database"
	"rescind/guard"
	"rescind/internal/storage/sqllog"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/proc"
	"rescind/internal/testing/sqltest"
	"rescind/rescindtest"
)

// Each mistake fails the start with its cause, and leaves the stored logout in place.
func TestMistakesLoseNothing(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		first := open(t, d)
		first.revoke(t, "kept")
		first.Close()
		fails := func(want string, db *sql.DB, changes ...func(*cluster.Config)) {
			t.Helper()
			_, err := tryOpen(t, db, changes...)
			wantError(t, err, want)
		}
		db := poolOf(t, d.URL())

		fails("check the user, the password", poolOf(t, strings.Replace(d.URL(), "@", "-not@", 1)))
		fails("check the user, the password", poolOf(t, strings.Replace(d.URL(), "/"+d.Name, "/other", 1)))
		otherKey := func(c *cluster.Config) { c.Key = bytes.Repeat([]byte{8}, 32) }
		fails("RESCIND_CLUSTER_NAME", db, otherKey)
		fails("logs all users out", db, otherKey)
		other := must(tryOpen(t, db, otherKey, func(c *cluster.Config) { c.Cluster = "Rescind" }))(t)
		if v := other.Check(tokenOf("kept")); v != rescind.Valid {
			t.Errorf("in a cluster with another name, the token is %v", v)
		}
		other.Close()

		admin(t, d, "UPDATE rescind_clusters SET format = 2")
		fails("they have format 2", db)
		admin(t, d, "UPDATE rescind_clusters SET format = 1")

		if d.Server.Kind == sqltest.Postgres {
			fails("read-only", poolOf(t, d.URL()+"&default_transaction_read_only=on"))
		} else {
			readOnly := "?tx_read_only=1"
			if sqltest.UsesMySQL() {
				readOnly = "?transaction_read_only=1"
			}
			fails("read-only", closing(t, must(sql.Open("mysql", d.DSN()+readOnly))(t)))
			fails("autocommit", closing(t, must(sql.Open("mysql", d.DSN()+"?autocommit=0"))(t)))
		}

		admin(t, d, "INSERT INTO rescind_log SELECT 'rescind', MAX(seq) + 1, 1, 'junk' FROM rescind_log "+
			"WHERE cluster = 'rescind'")
		_, err := tryOpen(t, db)
		wantError(t, err, "a row cannot be decrypted")
		_, cure, _ := strings.Cut(fmt.Sprint(err), "--database URL': ")
		admin(t, d, cure)
		fails("rescind revoke --scope iss", db)

		// The later rows come only from the failed starts, so the log is whole without them.
		admin(t, d, strings.Replace(cure, "seq = ", "seq > ", 1))
		open(t, d).wantRevoked(t, "kept")
	})
}

// The error points to the docs, and what the docs say cures it.
func TestRoleWithoutRights(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		steps := []string{
			"CREATE ROLE guest LOGIN PASSWORD '" + sqltest.Password + "'",
			sqllog.LogTables.DDL().Postgres,
			"GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO guest",
		}
		if d.Server.Kind == sqltest.MariaDB {
			steps = []string{
				"CREATE USER guest IDENTIFIED BY '" + sqltest.Password + "'; GRANT SELECT, INSERT, UPDATE ON * TO guest",
				sqllog.LogTables.DDL().MySQL,
				"GRANT DELETE ON * TO guest",
			}
		}
		for i, step := range steps {
			admin(t, d, step)
			r, err := tryOpen(t, poolOf(t, strings.Replace(d.URL(), "//"+sqltest.User, "//guest", 1)))
			if i < len(steps)-1 {
				wantError(t, err, "DDL in docs/library/database.md")
			} else {
				must(r, err)(t).revoke(t, "token")
			}
		}
	})
}

func TestWrongURLs(t *testing.T) {
	t.Parallel()
	password := sqltest.Password
	for url, want := range map[string]string{
		"postgres://app:" + password + "%zz@127.0.0.1/app":            "percent-encode",
		"postgres://app:" + password + "@127.0.0.1/app?sslmode=maybe": "sslmode",
		"mysql://app:" + password + "@127.0.0.1/app?ssl-mode=maybe":   "ssl-mode",
		"mysql://app@127.0.0.1/app?password=" + password:              "unknown parameter",
		"redis://app:" + password + "@127.0.0.1":                      "postgres:// or mysql://",
	} {
		_, err := database.Open(url)
		wantError(t, err, want)
	}
	for _, name := range []string{"pgx", "postgres"} { // These drivers parse the URL only when they connect.
		if db, err := sql.Open(name, "postgres://app:"+password+"%zz@127.0.0.1/app"); err == nil {
			_, err = tryOpen(t, closing(t, db))
			wantError(t, err, "cannot parse the database's URL")
		}
	}

	absent := poolOf(t, "postgres://app:"+password+"@"+must(proc.FreeAddr())(t)+"/app")
	log := new(logbook)
	n := must(cluster.Start(cluster.Config{Drivers: drivers.All, SQL: absent, Key: clusterKey, Logger: log.logger()}))(t)
	defer n.Close()
	fixtures.Eventually(t, "a warning", func() bool { return strings.Contains(log.String(), "waiting for the database") })
	wantError(t, errors.New(n.Status().Reasons[0].Text+log.String()), "connection refused")
	if v := n.Check(tokenOf("any")); v != rescind.Unknown {
		t.Errorf("without the database, a token is %v", v)
	}
}

// sqlite answers every statement as SQLite answers SELECT version().
type sqlite struct{ driver.Conn }

func (s sqlite) Connect(context.Context) (driver.Conn, error) { return s, nil }
func (sqlite) Driver() driver.Driver                          { return nil }
func (sqlite) Close() error                                   { return nil }
func (sqlite) Prepare(string) (driver.Stmt, error) {
	return nil, errors.New("no such function: version")
}

func TestMisplacedDatabase(t *testing.T) {
	t.Parallel()
	db := closing(t, sql.OpenDB(sqlite{}))
	for variable, want := range map[string]string{
		"RESCIND_GOSSIP_OFF=true":            "in place of SQLite, set RESCIND_DATA_DIR and RESCIND_CLUSTER_ALONE=true",
		"RESCIND_CLUSTER_KEY=":               "remove guard.Config.DB, and open the guard with package rescind/guard/auto",
		"RESCIND_STORE_KIND=jetstream":       "remove guard.Config.DB",
		"RESCIND_STORE_KIND=memory":          "remove guard.Config.DB",
		"RESCIND_DATA_DIR=" + t.TempDir():    "remove guard.Config.DB",
		"RESCIND_CLUSTER_FOLLOW=127.0.0.1:1": "remove guard.Config.DB",
		"RESCIND_STORE_URL=postgres://app:" + sqltest.Password + "@127.0.0.1/app": "set DB in guard.Config",
	} {
		_, _, err := openGuard(t, db, variable)
		wantError(t, err, want)
	}
	_, _, err := openGuard(t, nil, "RESCIND_STORE_KIND=sql")
	wantError(t, err, "guard.Config.DB is nil")
	node := rescindtest.NewNode(time.Now)
	_, err = guard.New(t.Context(), node, guard.Config{Secret: secret, Lifetime: time.Hour, DB: db})
	wantError(t, err, "only gossipguard.Open, auto.Open and sqlguard.Open use Config.DB")
	for _, change := range []func(*cluster.Config){
		func(c *cluster.Config) { c.Memory = &cluster.Memory{} },
		func(c *cluster.Config) { c.DataDir = t.TempDir() },
		func(c *cluster.Config) { c.SharedLog = &cluster.SharedLog{} },
	} {
		_, err := tryOpen(t, db, change)
		wantError(t, err, "a node has one store")
	}
}
