// Package sqltest runs real PostgreSQL, MariaDB and PgBouncer servers on loopback, for tests and benchmarks. It uses
// the servers' own command-line clients, and so imports no driver. As root, it runs each server as that server's user.
//
// A test calls [New] for a fresh database on a server that the whole test binary shares, and its TestMain calls
// [StopShared]. A test that crashes a server, creates roles or calls [Database.SwitchOver] calls [Start] for a
// server of its own. Several such servers can form a Galera cluster, or stand behind a [Proxy].
//
// Every test can also run against other programs. If SQLTEST_MYSQL names a directory with mysqld, mysql and mysqldump,
// MySQL takes the place of MariaDB. SQLTEST_POSTGRES names the directory of another PostgreSQL in the same way.
package sqltest

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"rescind/internal/testing/proc"
)

// Kind names a server.
type Kind string

// These are the kinds of server. PgBouncer runs in transaction mode, in front of a PostgreSQL server.
const (
	Postgres  Kind = "postgres"
	MariaDB   Kind = "mariadb"
	PgBouncer Kind = "pgbouncer"
)

// User owns every test database, and logs in with Password.
const User, Password = "app", "test-password"

// Server is a running server. It syncs its writes, as in production.
type Server struct {
	Kind Kind
	Addr string // Addr is the host:port on which the server listens.

	dir       string
	backend   *Server // This is the PostgreSQL server behind PgBouncer.
	command   []string
	process   *proc.Process
	databases atomic.Int64

	copiesFiles bool // If copiesFiles is set, PostgreSQL creates a database by copying the files of its template.
}

// Start starts a new server. The caller must stop it. If the server is not installed, the error is *proc.Missing.
func Start(kind Kind) (*Server, error) {
	if kind != PgBouncer {
		return start(kind, nil)
	}
	backend, err := start(Postgres, nil)
	if err != nil {
		return nil, err
	}
	s, err := start(kind, backend)
	if err != nil {
		backend.Stop()
	}
	return s, err
}

func start(kind Kind, backend *Server) (_ *Server, err error) {
	if runtime.GOOS == "windows" {
		return nil, &proc.Missing{What: "the tests control their database servers with Unix sockets and signals"}
	}

	s := &Server{Kind: kind, backend: backend}
	for _, program := range map[Kind][]string{
		Postgres: {"postgres", "initdb", "psql"}, MariaDB: {"mariadbd", "mariadb"}, PgBouncer: {"pgbouncer"},
	}[kind] {
		if find(program) == "" {
			return nil, &proc.Missing{What: program + " is not installed (Debian: apt-get install postgresql " +
				"mariadb-server pgbouncer)"}
		}
	}
	if s.Addr, err = proc.FreeAddr(); err != nil {
		return nil, err
	}
	if s.dir, err = os.MkdirTemp(parentDir(), "rescind-"+string(kind)); err != nil {
		return nil, err
	}
	if os.Geteuid() == 0 {
		_, err = run("", "chown", s.account().Uid, s.dir)
	}
	if err == nil {
		err = s.initialise()
	}
	if err == nil {
		err = s.Restart()
	}
	if err == nil && kind != PgBouncer {
		_, err = s.admin("", createUser[kind])
	}
	if err != nil {
		s.stop()
		return nil, err
	}
	return s, nil
}

const memoryDir = "/dev/shm"

// parentDir returns where a server keeps its data, or "" for the temporary directory. Tests create hundreds of
// databases and crash only processes, so they use memory if there is plenty. Benchmarks need a real disk.
func parentDir() string {
	const plenty = 6 << 30
	if testing.Testing() && freeBytes(memoryDir) >= plenty {
		return memoryDir
	}
	return ""
}

var createUser = map[Kind]string{
	Postgres: "CREATE ROLE " + User + " LOGIN PASSWORD '" + Password + "'",
	MariaDB:  "CREATE USER " + User + " IDENTIFIED BY '" + Password + "'",
}

func (s *Server) port() string { return portOf(s.Addr) }

func portOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}

// dataDir is the name of the data directory within the server's directory.
const dataDir = "data"

// initialise creates the server's files, and sets its command line.
func (s *Server) initialise() (err error) {
	data := filepath.Join(s.dir, dataDir)
	switch s.Kind {
	case Postgres:
		s.command = s.asServer("postgres", "-D", data, "-h", "127.0.0.1", "-p", s.port(), "-k", s.dir,
			"-c", "max_connections=500")
		err = s.createData(s.asServer("initdb", "-D", data, "-U", "postgres", "--no-sync", "--no-locale", "-E", "UTF8",
			"--auth-local=trust", "--auth-host=scram-sha-256"))
	case MariaDB:
		err = s.initialiseMySQL(data)
	case PgBouncer:
		err = s.configurePgBouncer(s.backend)
	}
	return err
}

// Restart starts the server again after Crash, with its data and address, and waits until it answers.
func (s *Server) Restart() (err error) {
	cmd := exec.Command(s.command[0], s.command[1:]...) // #nosec G204 -- the command is built above
	cmd.Dir = s.dir
	if s.process, err = proc.Start(string(s.Kind), cmd); err != nil {
		return err
	}
	return s.process.Await(context.Background(), 2*time.Minute, func(context.Context) bool {
		conn, err := net.Dial("tcp", s.Addr)
		if err != nil || conn.Close() != nil {
			return false
		}
		_, err = s.admin("", "SELECT 1")
		return err == nil
	})
}

// RestartWith crashes the server, and starts it again with further options.
func (s *Server) RestartWith(options ...string) error {
	s.Crash()
	s.command = append(s.command, options...)
	return s.Restart()
}

// Crash ends the server without letting it save anything.
func (s *Server) Crash() {
	if s.Kind == Postgres {
		s.process.Stop(syscall.SIGQUIT, time.Minute) // SIGKILL would leave the server's child processes running.
	} else {
		s.process.Kill()
	}
}

// Process returns the server's main process.
func (s *Server) Process() *proc.Process { return s.process }

// Stop ends the server, and a server behind it, and deletes their data.
func (s *Server) Stop() {
	if s.stop(); s.backend != nil {
		s.backend.stop()
	}
}

func (s *Server) stop() {
	if s.process != nil {
		s.Crash()
	}
	_ = os.RemoveAll(s.dir) // A leftover is in the temporary directory.
}

// administrator returns the name of the server's superuser.
func (s *Server) administrator() string {
	if s.Kind == MariaDB {
		return "root"
	}
	return "postgres"
}

// client returns the command line of a client program. It connects through the server's Unix socket, which every
// network namespace reaches, and sends no password.
func (s *Server) client(role string, ofPostgres, ofMariaDB []string) []string {
	if s.Kind == MariaDB {
		return append([]string{find(ofMariaDB[0]), "--no-defaults", "-u", role, "-S", filepath.Join(s.dir, "socket")},
			ofMariaDB[1:]...)
	}
	if s.backend != nil {
		s = s.backend
	}
	return append([]string{find(ofPostgres[0]), "-h", s.dir, "-p", s.port(), "-U", role}, ofPostgres[1:]...)
}

// admin runs statements as the administrator, in the given database or in none.
func (s *Server) admin(database, statements string) (string, error) {
	return s.runAs(s.administrator(), database, statements)
}

func (s *Server) runAs(role, database, statements string) (string, error) {
	return run(statements, s.client(role,
		[]string{"psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "--dbname=" + database},
		[]string{"mariadb", "-BN", "--binary-mode", "--database=" + database})...)
}

// run runs a program to its end, and returns its output.
func run(input string, line ...string) (string, error) {
	cmd := exec.Command(line[0], line[1:]...) // #nosec G204 -- the callers name the programs
	var errs strings.Builder
	cmd.Dir, cmd.Stdin, cmd.Stderr = os.TempDir(), strings.NewReader(input), &errs
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", strings.Join(line, " "), err, errs.String())
	}
	return strings.TrimSpace(string(out)), nil
}
