package compare

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
	"rescind/internal/testing/proc"
)

const (
	postgresSchema = "CREATE TABLE IF NOT EXISTS revoked_tokens (jti text PRIMARY KEY, expires_at timestamptz NOT " +
		"NULL); CREATE INDEX IF NOT EXISTS by_expiry ON revoked_tokens (expires_at)"
	postgresQuery = "SELECT EXISTS (SELECT 1 FROM revoked_tokens WHERE jti = $1)"
	postgresSetup = "pgxpool with its defaults (statements prepared on first use, pool of 4 or one connection per " +
		"processor), initdb's settings, loopback TCP"
)

// newPostgres starts a PostgreSQL, with any further arguments of the server.
func newPostgres(ctx context.Context, f *fixture.Fixture, args ...string) (*fixture.Service, error) {
	server, err := findPostgres(ctx)
	if err != nil {
		return nil, err
	}
	uid, gid, err := postgresOwner()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(f.Dir, "postgres")
	if err != nil {
		return nil, err
	}
	// #nosec G302 -- another user must pass through the fixture's directory
	if err := cmp.Or(os.Chmod(f.Dir, 0o711), os.Chown(dir, uid, gid)); err != nil {
		return nil, err
	}
	command := func(program string, args ...string) *exec.Cmd {
		cmd := exec.Command(filepath.Join(filepath.Dir(server), program), append(args, "-D", "data")...)
		cmd.Dir, cmd.Env = dir, []string{"LC_ALL=C", "PATH=" + os.Getenv("PATH")}
		if uid >= 0 {
			proc.RunAs(cmd, uint32(uid), uint32(gid))
		}
		return cmd
	}
	if out, err := command("initdb", "-U", "bench", "-A", "trust", "-E", "UTF8").CombinedOutput(); err != nil {
		return nil, &proc.Missing{What: fmt.Sprintf("initdb fails here: %v: %s", err, bytes.TrimSpace(out))}
	}
	return f.Service(ctx, fixture.Service{
		Name:   "PostgreSQL",
		Signal: syscall.SIGQUIT, // an immediate shutdown: no checkpoint, recovery at the next start
		Command: func(addr string) *exec.Cmd {
			host, port, _ := strings.Cut(addr, ":")
			return command("postgres", append([]string{"-k", "", "-h", host, "-p", port}, args...)...)
		},
		Ready: func(ctx context.Context, addr string) bool {
			c, err := pgx.Connect(ctx, postgresURL(addr))
			return err == nil && c.Close(ctx) == nil
		},
	})
}

// postgresOwner returns the user that runs the server, or -1 for the current user. PostgreSQL refuses to run as root,
// so for root the result is the user of Debian's package.
func postgresOwner() (uid, gid int, err error) {
	if os.Geteuid() != 0 {
		return -1, -1, nil
	}
	u, err := user.Lookup("postgres")
	if err != nil {
		return 0, 0, &proc.Missing{What: "PostgreSQL does not run as root, and there is no user postgres"}
	}
	_, err = fmt.Sscan(u.Uid+" "+u.Gid, &uid, &gid)
	return uid, gid, err
}

func (c *comparison) startPostgres(ctx context.Context) error {
	server, err := newPostgres(ctx, c.f)
	if err != nil {
		return err
	}
	var tables [2]postgresTable
	for i := range tables {
		if tables[i].pool, err = openPgxPool(ctx, c.f, postgresURL(server.Addr)); err != nil {
			return err
		}
	}
	if err := notePostgresVersion(ctx, c.r, tables[0].pool); err != nil {
		return err
	}
	return c.addStore(ctx, tables[0], tables[1], &contender{
		key: "postgres", name: "golang-jwt + PostgreSQL primary key",
		setup: postgresSchema + "; " + postgresQuery + "; " + postgresSetup,
	})
}

// notePostgresVersion records the server's version, once in a run.
func notePostgresVersion(ctx context.Context, r *report.Result, pool *pgxpool.Pool) error {
	var version string
	err := pool.QueryRow(ctx, "SHOW server_version").Scan(&version)
	if err == nil {
		r.Uses("PostgreSQL", version)
	}
	return err
}

// findPostgres returns the path of the server, because only the initdb beside it works. The error is a *proc.Missing.
func findPostgres(ctx context.Context) (string, error) {
	return proc.Find(ctx, "postgres", "postgresql", "/usr/lib/postgresql/*/bin")
}

func postgresURL(addr string) string {
	return "postgres://bench@" + addr + "/postgres?sslmode=disable"
}

// postgresTable is a row per token.
type postgresTable struct{ pool *pgxpool.Pool }

func (p postgresTable) revoked(ctx context.Context, id string) (found bool, err error) {
	err = p.pool.QueryRow(ctx, postgresQuery, id).Scan(&found)
	return found, err
}

func (p postgresTable) revoke(ctx context.Context, id string) error {
	_, err := p.pool.Exec(ctx, "INSERT INTO revoked_tokens VALUES ($1, $2) ON CONFLICT DO NOTHING", id,
		time.Now().Add(fixture.TokenLifetime))
	return err
}

func (p postgresTable) fill(ctx context.Context, n int) error {
	if _, err := p.pool.Exec(ctx, postgresSchema); err != nil {
		return fmt.Errorf("make the table: %w", err)
	}
	expires := time.Now().Add(fixture.TokenLifetime)
	rows := pgx.CopyFromSlice(n, func(i int) ([]any, error) { return []any{fixture.TokenID(uint64(i)), expires}, nil })
	_, err := p.pool.CopyFrom(ctx, pgx.Identifier{"revoked_tokens"}, []string{"jti", "expires_at"}, rows)
	if err != nil {
		return fmt.Errorf("fill the table: %w", err)
	}
	_, err = p.pool.Exec(ctx, "VACUUM ANALYZE revoked_tokens")
	return err
}
