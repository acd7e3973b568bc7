package database

import (
	"os"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/sqltest"
)

// rotation is a way to give each deployment a login of its own. In its statements, {login} and {password} stand for
// those of the login, and {database} for the database's name.
type rotation struct {
	name    string
	kind    sqltest.Kind
	prepare string // These statements run once, before the first login is created.
	create  string
}

var rotations = []rotation{
	{
		name: "PostgreSQL, grants to each login",
		kind: sqltest.Postgres,
		create: `CREATE ROLE {login} LOGIN PASSWORD '{password}';
			GRANT CREATE ON SCHEMA public TO {login};
			GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO {login}`,
	},
	{
		name:    "PostgreSQL, logins that act as their group",
		kind:    sqltest.Postgres,
		prepare: "CREATE ROLE api; GRANT CREATE ON SCHEMA public TO api",
		create:  "CREATE ROLE {login} LOGIN PASSWORD '{password}' IN ROLE api; ALTER ROLE {login} SET role = api",
	},
	{
		name:    "PostgreSQL, logins that share their tables with their group",
		kind:    sqltest.Postgres,
		prepare: "CREATE ROLE api; GRANT CREATE ON SCHEMA public TO api",
		create: `CREATE ROLE {login} LOGIN PASSWORD '{password}' IN ROLE api;
			ALTER DEFAULT PRIVILEGES FOR ROLE {login} GRANT SELECT, INSERT, UPDATE, DELETE ON TABLES TO api`,
	},
	{
		name:   "MariaDB, grants to each login",
		kind:   sqltest.MariaDB,
		create: "CREATE USER {login} IDENTIFIED BY '{password}'; GRANT ALL ON {database}.* TO {login}",
	},
	{
		name:    "MariaDB, logins with a default role",
		kind:    sqltest.MariaDB,
		prepare: "CREATE ROLE api; GRANT ALL ON {database}.* TO api",
		// MySQL runs only the first comment, and MariaDB only the second.
		create: `CREATE USER {login} IDENTIFIED BY '{password}';
			GRANT api TO {login};
			SET DEFAULT ROLE api /*!80000 TO */ /*M! FOR */ {login}`,
	},
}

// changePassword locks a login out. Its open connections go on working.
var changePassword = map[sqltest.Kind]string{
	sqltest.Postgres: "ALTER ROLE {login} PASSWORD 'changed'",
	sqltest.MariaDB:  "ALTER USER {login} IDENTIFIED BY 'changed'",
}

var dropLogin = map[sqltest.Kind]string{
	sqltest.Postgres: "REASSIGN OWNED BY {login} TO postgres; DROP OWNED BY {login}; DROP ROLE {login}",
	sqltest.MariaDB:  "DROP USER {login}",
}

// TestDatabaseFaultsRotatedLogins lets one login create the tables, and rolls the replicas over to another, as with
// Vault's database credentials. The first login loses its password during the rollout, and is dropped afterwards.
func TestDatabaseFaultsRotatedLogins(t *testing.T) {
	site.OnlyLong(t)
	for _, how := range rotations {
		scenario(t, how.name, how.kind, func(r *run) { r.rotateLogin(how) })
	}
}

func (r *run) rotateLogin(how rotation) {
	r.adminFor("", how.prepare)
	r.adminFor("first_login", how.create)
	r.login = "first_login"
	r.startAll(true)
	r.admit(r.replicas[:]...)
	r.logOutSome()

	r.adminFor("second_login", how.create)
	r.login = "second_login"
	for host, old := range r.replicas {
		r.drain(old)
		old.Stop()
		r.admitChecked(r.start(host, true))
		if host == 0 {
			r.adminFor("first_login", changePassword[how.kind])
		}
		r.logOutSome()
	}

	r.adminFor("first_login", dropLogin[how.kind])
	r.killAll()
	r.logOutSome()
}

// adminFor runs statements as the administrator, with their placeholders filled in for a login.
func (r *run) adminFor(login, statements string) {
	r.T.Helper()
	placeholders := strings.NewReplacer("{login}", login, "{password}", sqltest.Password, "{database}", r.Database.Name)
	r.Database.SQL(placeholders.Replace(statements))
}

// migration separates the role "migrator", which owns the tables, from the application's role, which has only SELECT,
// INSERT, UPDATE and DELETE. Its statements have the placeholders of a rotation.
type migration struct {
	kind    sqltest.Kind
	heading string // The DDL in docs/library/database.md begins with this comment.
	roles   string
}

var migrations = []migration{
	{
		kind:    sqltest.Postgres,
		heading: "-- PostgreSQL",
		roles: `CREATE ROLE migrator LOGIN;
			ALTER DATABASE {database} OWNER TO migrator;
			REVOKE CREATE ON SCHEMA public FROM PUBLIC;
			GRANT CREATE ON SCHEMA public TO migrator;
			ALTER DEFAULT PRIVILEGES FOR ROLE migrator GRANT SELECT, INSERT, UPDATE, DELETE ON TABLES TO {login}`,
	},
	{
		kind:    sqltest.MariaDB,
		heading: "-- MySQL",
		roles: `CREATE USER migrator;
			GRANT ALL ON {database}.* TO migrator;
			REVOKE ALL ON {database}.* FROM {login};
			GRANT SELECT, INSERT, UPDATE, DELETE ON {database}.* TO {login}`,
	},
}

// TestDatabaseFaultsMigrationRole lets another role run the manual's DDL: before the first start, and again while the
// replicas work, as a deployment does that repeats its migrations.
func TestDatabaseFaultsMigrationRole(t *testing.T) {
	site.OnlyLong(t)
	for _, m := range migrations {
		scenario(t, string(m.kind), m.kind, func(r *run) { r.migrate(m) })
	}
}

func (r *run) migrate(m migration) {
	ddl := documentedSQL(r.T, m.heading)
	runDDL := func() {
		_, err := r.Database.RunAs("migrator", ddl)
		r.Must(err)
	}
	r.adminFor(r.login, m.roles)
	runDDL()
	r.startAll(true)
	r.admit(r.replicas[:]...)

	r.duringCompaction(func() {
		r.logOutSome()
		runDDL()
		r.logOutSome()
	})
	r.killAll()
}

// documentedSQL returns the block of SQL in docs/library/database.md that begins with a heading.
func documentedSQL(t *testing.T, heading string) string {
	page, err := os.ReadFile("../../docs/library/database.md")
	launch.Must(t, err)
	_, rest, isFound := strings.Cut(string(page), "```sql\n"+heading)
	if !isFound {
		t.Fatalf("no block of SQL in docs/library/database.md begins with %q", heading)
	}
	block, _, _ := strings.Cut(rest, "```")
	return heading + block
}
