package sqltest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// StartPgBouncer starts a PgBouncer in front of a running server. Stopping the result also stops that server.
func StartPgBouncer(backend *Server) (*Server, error) { return start(PgBouncer, backend) }

// configurePgBouncer writes the files that lead PgBouncer to target, and sets its command line.
func (s *Server) configurePgBouncer(target *Server) error {
	usersFile := filepath.Join(s.dir, "users")
	settingsFile := filepath.Join(s.dir, "pgbouncer.ini")
	s.command = s.asServer("pgbouncer", settingsFile)

	settings := fmt.Appendf(nil, `[databases]
* = host=127.0.0.1 port=%s
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %s
unix_socket_dir =
auth_type = scram-sha-256
auth_file = %s
admin_users = %s
pool_mode = transaction
default_pool_size = 3
server_round_robin = 1
max_client_conn = 300
ignore_startup_parameters = extra_float_digits
`, target.port(), s.port(), usersFile, User)

	// #nosec G306 -- the server's user reads these files
	return errors.Join(
		os.WriteFile(usersFile, fmt.Appendf(nil, "%q %q\n", User, Password), 0o644),
		os.WriteFile(settingsFile, settings, 0o644))
}

// UseSessionMode makes PgBouncer give each client a connection of its own, and open at most size of them.
func (s *Server) UseSessionMode(size int) error {
	return s.commandPgBouncer(fmt.Sprintf("SET pool_mode = 'session'; SET default_pool_size = %d", size))
}

// Pause makes PgBouncer hold new statements back, and returns when those under way have ended.
func (s *Server) Pause() error { return s.commandPgBouncer("PAUSE") }

// ResumeAt ends a Pause, and leads the statements of all clients to another server. The clients stay connected.
func (s *Server) ResumeAt(successor *Server) error {
	if err := s.configurePgBouncer(successor); err != nil {
		return err
	}
	return s.commandPgBouncer("RELOAD; RESUME")
}

func (s *Server) commandPgBouncer(commands string) error {
	console := Database{Server: s, Name: "pgbouncer"}
	_, err := run(commands, find("psql"), "-Xq", "-v", "ON_ERROR_STOP=1", console.URL())
	return err
}
