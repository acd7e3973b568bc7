package sqlstore

import (
	"database/sql"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"rescind/guard/sessions"
	"rescind/internal/storage/sqllog"
	"rescind/internal/testing/sqltest"
)

// hideRows gives the tables the row-level security with which release 0.6 creates them.
const hideRows = `ALTER TABLE rescind_clusters ENABLE ROW LEVEL SECURITY;
	ALTER TABLE rescind_log ENABLE ROW LEVEL SECURITY;
	ALTER TABLE rescind_peers ENABLE ROW LEVEL SECURITY;
	ALTER TABLE rescind_claims ENABLE ROW LEVEL SECURITY`

// site is a PostgreSQL database with the roles of an ordinary team.
type site struct {
	*sqltest.Database
	t *testing.T
}

func (s site) poolAs(role string) *sql.DB {
	return poolOf(s.t, strings.Replace(s.URL(), "//"+sqltest.User, "//"+role, 1))
}

// openAs starts a replica that logs in as another role.
func (s site) openAs(role string) (replica, error) { return tryOpen(s.t, s.poolAs(role)) }

// hide gives tables row-level security without a policy.
func (s site) hide(tables ...string) {
	for _, table := range tables {
		admin(s.t, s.Database, "ALTER TABLE "+table+" ENABLE ROW LEVEL SECURITY")
	}
}

// applyCure runs the statements with which err ends, as the tables' owner.
func (s site) applyCure(err error) {
	s.t.Helper()
	_, cure, isFound := strings.Cut(fmt.Sprint(err), "owner must also run: ")
	if !isFound {
		s.t.Fatalf("got the error %v, want one with statements for the owner", err)
	}
	must(s.RunAs(sqltest.User, cure))(s.t)
}

// logOut runs a replica as the tables' owner for one logout, and returns its log.
func (s site) logOut() string {
	r := open(s.t, s.Database)
	r.revoke(s.t, "token")
	r.Close()
	return r.log.String()
}

// wantUsable checks that the backup holds the logout, and that the second login finds it.
func (s site) wantUsable(dumpOptions ...string) {
	s.t.Helper()
	dump := must(s.DumpAs("backup", dumpOptions...))(s.t)
	admin(s.t, s.Database, "DELETE FROM rescind_log")
	admin(s.t, s.Database, dump)
	r := must(s.openAs("second"))(s.t)
	r.wantRevoked(s.t, "token")
	r.revoke(s.t, "another")
	r.Close()
}

// wantHiddenFrom checks that the roles can neither read nor delete a row.
func (s site) wantHiddenFrom(roles ...string) {
	s.t.Helper()
	for _, role := range roles {
		for _, table := range []string{"rescind_clusters", "rescind_log"} {
			for _, statement := range []string{"SELECT 1 FROM " + table, "DELETE FROM " + table + " RETURNING 1"} {
				if rows, _ := s.Admin("SET ROLE " + role + "; " + statement); rows != "" {
					s.t.Errorf("%s can run %s", role, statement)
				}
			}
		}
	}
}

func loggedSQL(t *testing.T, log string) string {
	t.Helper()
	match := regexp.MustCompile(`sql=(".*")`).FindStringSubmatch(log)
	if match == nil {
		t.Fatalf("the log names no statement:\n%s", log)
	}
	return must(strconv.Unquote(match[1]))(t)
}

func TestOtherRoles(t *testing.T) {
	t.Parallel()
	server := ownDatabase(t, sqltest.Postgres)
	admin(t, server, `CREATE ROLE backup LOGIN IN ROLE pg_read_all_data;
		CREATE ROLE reader LOGIN;
		CREATE ROLE second LOGIN PASSWORD '`+sqltest.Password+`';
		CREATE ROLE anon; CREATE ROLE authenticated; CREATE ROLE "Web User";
		CREATE ROLE authenticator NOINHERIT IN ROLE "Web User"`)
	web := []string{"anon", "authenticated", `"Web User"`}
	grantNewTablesTo := func(s site, roles string) {
		admin(s.t, s.Database, "ALTER DEFAULT PRIVILEGES FOR ROLE app GRANT ALL ON TABLES TO "+roles)
	}

	for name, test := range map[string]func(site){
		"new tables": func(s site) {
			s.logOut()
			s.wantUsable()
		},
		"a backup role with default privileges on tables": func(s site) {
			admin(s.t, s.Database, "ALTER DEFAULT PRIVILEGES FOR ROLE app GRANT SELECT ON TABLES TO reader")
			g, _, err := openGuard(s.t, poolOf(s.t, s.URL()), "RESCIND_GOSSIP_OFF=true")
			must(sessions.New(s.t.Context(), must(g, err)(s.t), sessions.Config{}))(s.t)
			must(s.DumpAs("reader"))(s.t)
		},
		"tables with row-level security": func(s site) {
			s.logOut()
			admin(s.t, s.Database, hideRows)
			if log := s.logOut(); strings.Contains(log, "sql=") {
				s.t.Errorf("the owner's log is:\n%s", log)
			}
			s.wantUsable()
		},
		"a login that does not own such tables": func(s site) {
			s.logOut()
			admin(s.t, s.Database, hideRows)
			_, err := s.openAs("second")
			s.applyCure(err)
			s.wantUsable()
		},
		"such a login without a given key": func(s site) {
			light.start(s.t, s.Database).Close()
			for _, tables := range []string{"rescind_keys", "rescind_log", "rescind_keys rescind_clusters rescind_log"} {
				s.hide(strings.Fields(tables)...)
				_, err := light.tryStart(s.t, s.poolAs("second"))
				s.applyCure(err)
				must(light.tryStart(s.t, s.poolAs("second")))(s.t).Close()
			}
		},
		"such a login in a command": func(s site) {
			s.logOut()
			s.hide("rescind_clusters")
			_, err := sqllog.InspectKey(s.t.Context(), s.poolAs("second"), "rescind", clusterKey)
			s.applyCure(err)
			must(sqllog.InspectKey(s.t.Context(), s.poolAs("second"), "rescind", clusterKey))(s.t)
		},
		"such a login with sessions": func(s site) {
			openLightSessions(s.t, s.Database, sessions.Config{}).guard.Close()
			s.hide("rescind_sessions")
			g := must(light.with(givenKey).tryStart(s.t, s.poolAs("second")))(s.t)
			_, err := sessions.New(s.t.Context(), g.Guard, sessions.Config{})
			s.applyCure(err)
			sessionsOf(s.t, g.Guard, sessions.Config{}).login(s.t, "ann", sessions.Options{})
		},
		"a backup that holds such tables": func(s site) {
			s.logOut()
			admin(s.t, s.Database, hideRows)
			backup := must(poolOf(s.t, s.URL()).Begin())(s.t)
			must(backup.Exec("LOCK rescind_log IN ACCESS SHARE MODE"))(s.t)
			cure := loggedSQL(s.t, s.logOut())
			must(backup, backup.Commit())(s.t)
			admin(s.t, s.Database, cure)
			s.wantUsable()
		},
		"a policy of the administrator": func(s site) {
			s.logOut()
			admin(s.t, s.Database, hideRows+"; CREATE POLICY own ON rescind_log USING (current_user <> 'second')")
			s.logOut()
			if got := admin(s.t, s.Database, "SELECT relname FROM pg_class WHERE relrowsecurity"); got != "rescind_log" {
				s.t.Errorf("these tables have row-level security: %q", got)
			}
		},
		"Supabase": func(s site) {
			grantNewTablesTo(s, strings.Join(web, ", "))
			s.logOut()
			s.wantHiddenFrom(web...)
			s.wantUsable()
		},
		"Supabase, with row-level security": func(s site) {
			s.logOut()
			admin(s.t, s.Database, hideRows+"; GRANT ALL ON ALL TABLES IN SCHEMA public TO "+strings.Join(web, ", "))
			s.logOut()
			s.wantHiddenFrom(web...)
			s.wantUsable()
		},
		"Supabase, with a migration": func(s site) {
			grantNewTablesTo(s, strings.Join(web, ", "))
			ddl := sqllog.LogTables.DDL().Postgres
			must(s.RunAs(sqltest.User, ddl+"INSERT INTO rescind_log VALUES ('other', 1, 1, '')"))(s.t)
			s.wantHiddenFrom(web...)
			must(s.openAs("second"))(s.t).revoke(s.t, "token")
		},
		"rights for everybody": func(s site) {
			grantNewTablesTo(s, "PUBLIC")
			s.logOut()
			s.wantHiddenFrom(web...)
			s.wantUsable("--enable-row-security")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := site{Database: must(server.Server.NewDatabase())(t), t: t}
			admin(t, s.Database,
				"ALTER DEFAULT PRIVILEGES FOR ROLE app GRANT SELECT, INSERT, UPDATE, DELETE ON TABLES TO second")
			test(s)
		})
	}
}
