package sqltest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"rescind/internal/testing/proc"
)

// Database is a database that User owns.
type Database struct {
	Server *Server
	Name   string
}

// NewDatabase creates an empty database.
func (s *Server) NewDatabase() (*Database, error) {
	return s.createDatabase(fmt.Sprintf("%s%d", s.Kind, s.databases.Add(1)))
}

func (s *Server) createDatabase(name string) (*Database, error) {
	create := fmt.Sprintf("CREATE DATABASE %s OWNER %s", name, User)
	if s.copiesFiles {
		create += " STRATEGY file_copy"
	}
	if s.Kind == MariaDB {
		create = fmt.Sprintf("CREATE DATABASE %s; GRANT ALL ON %[1]s.* TO %s", name, User)
	}
	_, err := s.admin("", create)
	return &Database{Server: s, Name: name}, err
}

// URL returns the database's URL, as store.url and the PostgreSQL drivers take it.
func (d *Database) URL() string {
	if d.Server.Kind == MariaDB {
		return fmt.Sprintf("mysql://%s:%s@%s/%s", User, Password, d.Server.Addr, d.Name)
	}
	return fmt.Sprintf("postgres://%s:%s@%s/%s?sslmode=disable", User, Password, d.Server.Addr, d.Name)
}

// DSN returns the argument of sql.Open. It differs from URL only for MariaDB.
func (d *Database) DSN() string {
	if d.Server.Kind == MariaDB {
		return fmt.Sprintf("%s:%s@tcp(%s)/%s", User, Password, d.Server.Addr, d.Name)
	}
	return d.URL()
}

// Admin runs statements as the server's administrator, and returns their rows, one on each line. It also restores the
// result of Dump.
func (d *Database) Admin(statements string) (string, error) {
	return d.Server.admin(d.Name, statements)
}

// RunAs is like Admin, but logs in as the given role. In MariaDB, that role must have no password.
func (d *Database) RunAs(role, statements string) (string, error) {
	return d.Server.runAs(role, d.Name, statements)
}

// Dump returns a dump that drops the tables and then creates them again, from pg_dump or mariadb-dump.
func (d *Database) Dump() (string, error) {
	if d.Server.Kind == MariaDB {
		return d.DumpAs(d.Server.administrator(), "--single-transaction")
	}
	return d.DumpAs(d.Server.administrator())
}

// DumpAs is like Dump, but logs in as the given role, and passes the options to the program. Without options,
// mariadb-dump locks the tables. In MariaDB, the role must have no password.
func (d *Database) DumpAs(role string, options ...string) (string, error) {
	client := d.Server.client(role,
		[]string{"pg_dump", "--clean", "--if-exists"},
		[]string{"mariadb-dump", "--hex-blob"})
	if d.Server.Kind == MariaDB && UsesMySQL() {
		client = append(client, "--set-gtid-purged=OFF", "--no-tablespaces")
	}
	dump, err := run("", slices.Concat(client, options, []string{d.Name})...)
	return dump + "\n", err
}

// shared holds the servers of New.
var shared = map[Kind]*sharedServer{Postgres: {}, MariaDB: {}, PgBouncer: {}}

type sharedServer struct {
	once   sync.Once
	server *Server
	err    error
}

func sharedOf(kind Kind) (*Server, error) {
	s := shared[kind]
	s.once.Do(func() {
		var backend *Server
		if kind == PgBouncer {
			backend, s.err = sharedOf(Postgres)
		}
		if s.err == nil {
			s.server, s.err = start(kind, backend)
		}
		if s.err == nil && kind == Postgres {
			s.err = s.server.tuneForManyDatabases()
		}
	})
	return s.server, s.err
}

// tuneForManyDatabases lowers what each database costs a PostgreSQL server. Tests create hundreds, and use each for
// seconds. Autovacuum would connect to every one of them once a minute.
func (s *Server) tuneForManyDatabases() error {
	if _, err := s.admin("", "ALTER SYSTEM SET autovacuum = off; SELECT pg_reload_conf()"); err != nil {
		return err
	}

	// From version 15 on, PostgreSQL copies a new database through its log, which takes more than twice the CPU time of
	// copying the files. But copying the files forces two checkpoints, which are cheap only in memory.
	usesLog, err := s.admin("", "SELECT current_setting('server_version_num')::int >= 150000")
	s.copiesFiles = usesLog == "t" && strings.HasPrefix(s.dir, memoryDir)
	return err
}

// New returns an empty database on the test binary's server of this kind, which the first call starts. It skips the
// test if the server is not installed.
func New(t testing.TB, kind Kind) *Database {
	t.Helper()
	s, err := sharedOf(kind)
	if missing, ok := errors.AsType[*proc.Missing](err); ok {
		t.Skip(missing)
	}
	var d *Database
	if err == nil {
		d, err = s.NewDatabase()
	}
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// StopShared stops the servers that New has started, and deletes their data. Call it in TestMain, after the tests.
func StopShared() {
	for _, s := range shared {
		if s.server != nil {
			s.server.stop()
		}
	}
}
