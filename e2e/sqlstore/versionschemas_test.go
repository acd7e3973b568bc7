package sqlstore

import (
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"rescind/guard/sessions"
	"rescind/internal/storage/sqllog"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

const onlyViews = "the default schema holds only views"

var givenKey = "RESCIND_CLUSTER_KEY=" + base64.StdEncoding.EncodeToString(clusterKey)

// rolled is a database that is migrated as pgroll does it. Each release gets a schema with a view of every table in
// public, and that schema is dropped when the next migration completes.
type rolled struct {
	*sqltest.Database
	t *testing.T
}

func newRolled(t *testing.T) rolled {
	t.Parallel()
	r := rolled{Database: sqltest.New(t, sqltest.Postgres), t: t}
	r.run("CREATE TABLE users (id bigint PRIMARY KEY)")
	r.migrate("public_01")
	return r
}

func (r rolled) run(statements string) {
	r.t.Helper()
	must(r.RunAs(sqltest.User, statements))(r.t)
}

func (r rolled) migrate(schema string) {
	r.t.Helper()
	r.run(fmt.Sprintf(`CREATE SCHEMA %s; DO $$ DECLARE t text; BEGIN
		FOR t IN SELECT tablename FROM pg_tables WHERE schemaname = 'public' LOOP
			EXECUTE format('CREATE VIEW %[1]s.%%I AS TABLE public.%%1$I', t);
		END LOOP; END $$`, schema))
}

func (r rolled) tryStart(p program, searchPath string) (app, error) {
	return p.tryStart(r.t, poolOf(r.t, r.URL()+"&search_path="+searchPath))
}

func (r rolled) start(searchPath string) sessionApp {
	r.t.Helper()
	return sessionsOf(r.t, must(r.tryStart(light, searchPath))(r.t).Guard, sessions.Config{})
}

// schemas returns the schemas that have one of Rescind's tables.
func (r rolled) schemas() string {
	return admin(r.t, r.Database, "SELECT DISTINCT schemaname FROM pg_tables WHERE tablename LIKE 'rescind%'")
}

// blockOfManual returns the block of SQL in database.md that begins with this comment.
func blockOfManual(t *testing.T, comment string) string {
	t.Helper()
	page := must(os.ReadFile("../../docs/library/database.md"))(t)
	block := regexp.MustCompile("(?s)```sql\n-- " + comment + "\n(.*?)```").FindSubmatch(page)
	if block == nil {
		t.Fatalf("the page has no block %q", comment)
	}
	return string(block[1])
}

// banAnn bans the user of mint.
func (a sessionApp) banAnn(t *testing.T) {
	t.Helper()
	must(retrying(func() (any, error) { return nil, a.guard.Suspend(t.Context(), "ann") }))(t)
}

func (a sessionApp) refusesAnn(t *testing.T) bool {
	_, err := a.guard.Check(t.Context(), mint(t, "token"))
	return errors.Is(err, token.ErrRevoked)
}

func TestAVersionSchemaGetsNoList(t *testing.T) {
	r := newRolled(t)
	for _, p := range []program{light, light.with(givenKey)} {
		for _, searchPath := range []string{"public_01", "public_01,public"} {
			_, err := r.tryStart(p, searchPath)
			wantError(t, err, onlyViews)
		}
	}
	if got := r.schemas(); got != "" {
		t.Fatalf("the failed starts have left tables in %q", got)
	}

	// This is the cure that the error names. It leaves the table of sessions to package sessions.
	r.run(blockOfManual(t, "PostgreSQL"))
	first := r.start("public_01,public")
	first.banAnn(t)
	bob := first.login(t, "bob", sessions.Options{})

	r.migrate("public_02")
	second := r.start("public_02,public")
	first.guard.Close()
	r.run("DROP SCHEMA public_01 CASCADE")
	if !second.refusesAnn(t) {
		t.Error("the next release has lost the ban")
	}
	must(second.tryRefresh(t, bob))(t)
	if got := r.schemas(); got != "public" {
		t.Errorf("the tables are in %q, want public", got)
	}
}

// A migration has created the list's tables, so the version schema has views of them.
func TestViewsLeadToTheTables(t *testing.T) {
	r := newRolled(t)
	r.run(blockOfManual(t, "PostgreSQL"))
	r.migrate("public_02")
	a := r.start("public_02")
	if got := r.schemas(); got != "public" {
		t.Errorf("the tables are in %q, want public", got)
	}

	r.run("DROP SCHEMA public_02 CASCADE")
	a.banAnn(t)
	must(a.tryRefresh(t, a.login(t, "bob", sessions.Options{})))(t)
}

// Release 0.15 creates its tables in the version schema.
func TestAListMovesOutOfAVersionSchema(t *testing.T) {
	r := newRolled(t)
	r.run("SET search_path = public_01; " + sqllog.LogTables.DDL().Postgres)
	first := r.start("public_01")
	bob := first.login(t, "bob", sessions.Options{})

	r.migrate("public_02")
	_, err := r.tryStart(light, "public_02")
	wantError(t, err, onlyViews)

	r.run(blockOfManual(t, "Move the tables out of a version schema"))
	second := r.start("public_02,public")
	first.banAnn(t)
	bob = must(first.tryRefresh(t, bob))(t)
	first.login(t, "eve", sessions.Options{})
	first.guard.Close()

	r.run("DROP SCHEMA public_01 CASCADE")
	fixtures.Eventually(t, "the ban holds", func() bool { return second.refusesAnn(t) })
	must(second.tryRefresh(t, bob))(t)
}

func TestOtherViewsPreventNoStart(t *testing.T) {
	t.Parallel()
	const own = "CREATE SCHEMA app AUTHORIZATION app; " // The default search_path begins with the role's name.
	for name, prepare := range map[string]string{
		"an extension":                  "CREATE EXTENSION pg_stat_statements",
		"an extension in an own schema": own + "CREATE EXTENSION pg_stat_statements SCHEMA app",
		"a view in public":              "CREATE VIEW one AS SELECT 1",
		"a view beside a table":         own + "CREATE TABLE app.users (); CREATE VIEW app.one AS SELECT 1",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := sqltest.New(t, sqltest.Postgres)
			admin(t, d, prepare)
			openLightSessions(t, d, sessions.Config{})
		})
	}
}

// The schema has proved that it stays, so a loss of the tables needs no operator.
func TestLostTablesReturnToASchemaOfViews(t *testing.T) {
	r := newRolled(t)
	r.run("SET search_path = public_01; " + sqllog.LogTables.DDL().Postgres)
	a := must(r.tryStart(light, "public_01"))(t)
	r.run("SET search_path = public_01; DROP TABLE rescind_keys, rescind_settings, " + sqllog.LogTables.Names)
	fixtures.Eventually(t, "the tables are back", func() bool { return strings.Contains(r.schemas(), "public_01") })
	a.logOut(t, mint(t, "token"))
}
