package sqlstore

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/lib/pq"

	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/guard/sqlguard"
	"rescind/internal/storage/sessionstore"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

// roleConnector makes connections whose server seems to change its role between statements, as it does behind a pooler.
type roleConnector struct {
	driver.Connector
	demote, promote string
	isStandby       func(query string) bool
}

type roleConn struct {
	driver.Conn
	driver.ExecerContext
	*roleConnector
}

func (c *roleConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return roleConn{Conn: conn, ExecerContext: conn.(driver.ExecerContext), roleConnector: c}, nil
}

func (c roleConn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	role := c.promote
	if c.isStandby(query) {
		role = c.demote
	}
	if _, err := c.ExecContext(ctx, role, nil); err != nil {
		return nil, err
	}
	return c.Conn.(driver.QueryerContext).QueryContext(ctx, query, args)
}

func storeWithRoles(t *testing.T, d *sqltest.Database, isStandby func(query string) bool) sessionstore.Store {
	c := &roleConnector{isStandby: isStandby}
	if d.Server.Kind == sqltest.MariaDB {
		c.Connector = must(mysql.MySQLDriver{}.OpenConnector(d.DSN()))(t)
		c.demote = "SET autocommit = 0" // The condition for a primary includes this, and read_only would affect other tests.
		c.promote = "SET autocommit = 1"
	} else {
		c.Connector = must(pq.NewConnector(d.DSN()))(t)
		c.demote = "SET default_transaction_read_only = on"
		c.promote = "SET default_transaction_read_only = off"
	}
	return sessionstore.NewSQL(t.Context(), closing(t, sql.OpenDB(c)), "rescind")
}

func insertSession(t *testing.T, store sessionstore.Store) sessionstore.Row {
	row := sessionstore.Row{ID: "A", Issuer: "app", User: "ada", TokenHash: []byte{1}, Salt: []byte{1}}
	must(retrying(func() (any, error) { return nil, store.Insert(t.Context(), row) }))(t)
	return row
}

func TestSessionsAreReadOnlyFromAPrimary(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		insertSession(t, sessionstore.NewSQL(t.Context(), poolOf(t, d.URL()), "rescind"))
		store := storeWithRoles(t, d, func(query string) bool { return strings.Contains(query, "*/ id,") })
		for name, read := range map[string]func() ([]sessionstore.Row, error){
			"OfUser": func() ([]sessionstore.Row, error) { return store.OfUser(t.Context(), "ada") },
			"GetAll": func() ([]sessionstore.Row, error) { return store.GetAll(t.Context(), []string{"A"}) },
			"After":  func() ([]sessionstore.Row, error) { return store.After(t.Context(), "", 10) },
		} {
			if rows, err := read(); token.Status(err) != http.StatusServiceUnavailable {
				t.Errorf("%s: a standby has answered with %d rows and the error %v", name, len(rows), err)
			}
		}
	})
}

func TestPromotionAfterAQueryHidesNoSession(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		insertSession(t, sessionstore.NewSQL(t.Context(), poolOf(t, d.URL()), "rescind"))
		isPromoted := false
		store := storeWithRoles(t, d, func(query string) bool {
			isFirst := !isPromoted && strings.Contains(query, "rescind_sessions")
			isPromoted = isPromoted || isFirst
			return isFirst
		})

		for _, c := range []struct {
			user string
			rows int
		}{{user: "ada", rows: 1}, {user: "bob", rows: 0}} {
			rows := must(retrying(func() ([]sessionstore.Row, error) { return store.OfUser(t.Context(), c.user) }))(t)
			if len(rows) != c.rows {
				t.Errorf("%s has %d rows, want %d", c.user, len(rows), c.rows)
			}
		}
	})
}

// A deferred trigger runs at the commit, and so sees the level with which a write commits.
func TestSessionWritesCommitSynchronously(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	d := sqltest.New(t, sqltest.Postgres)
	store := sessionstore.NewSQL(t.Context(), openByName("pgx")(t, d.DSN()+"&synchronous_commit=off", 1), "rescind")
	must(retrying(func() ([]sessionstore.Row, error) { return store.After(ctx, "", 1) }))(t)
	admin(t, d, `CREATE TABLE levels (level text);
		CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS
			'BEGIN INSERT INTO levels VALUES (current_setting(''synchronous_commit'')); RETURN NULL; END';
		CREATE CONSTRAINT TRIGGER note AFTER INSERT OR UPDATE OR DELETE ON rescind_sessions INITIALLY DEFERRED
			FOR EACH ROW EXECUTE FUNCTION note()`)

	row := insertSession(t, store)
	must(store.Rotate(ctx, row.TokenHash, row))(t)
	must(row, store.Close(ctx, []string{row.ID}))(t)
	must(row, store.Delete(ctx, []string{row.ID}))(t)
	row = insertSession(t, store)
	must(store.CloseUnused(ctx, []string{row.ID}, row.AccessUntil))(t)
	must(store.DeleteUnused(ctx, []string{row.ID}, row.AccessUntil))(t)
	if levels := admin(t, d, "SELECT string_agg(level, ' ') FROM levels"); levels != "on on on on on on on" {
		t.Errorf("the writes have committed with the levels %q", levels)
	}
}

// Only the recorded settings tell another application's user from the same user under the issuer's next name.
func TestEndOthersBesideAnotherIssuer(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		declared := map[string]string{"RESCIND_TOKENS_CHANGE_UNTIL": time.Now().Add(time.Hour).Format(time.RFC3339)}
		openAs := func(issuer string, aliases ...string) sessionApp {
			g := must(sqlguard.Open(t.Context(), guard.Config{
				Secret:   secret,
				Issuer:   token.TrustedIssuer{Issuer: issuer, IssuerAliases: aliases},
				Lifetime: time.Hour,
				DB:       poolOf(t, d.URL()),
				Logger:   new(logbook).logger(),
				Getenv:   func(name string) string { return declared[name] },
			}))(t)
			t.Cleanup(func() { g.Close() })
			return sessionsOf(t, g, sessions.Config{})
		}
		shop := openAs("shop")

		openAs("admins").login(t, "1", sessions.Options{})
		must(retrying(func() (any, error) { return nil, shop.EndOthers(t.Context(), "1", "") }))(t)

		openAs("store", "shop").login(t, "1", sessions.Options{})
		wantError(t, shop.EndOthers(t.Context(), "1", ""), "IssuerAliases")
	})
}
