package sqlstore

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"flag"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/lib/pq"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/cmd/node/internal/database"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/proc"
	"rescind/internal/testing/sqltest"
)

func TestMain(m *testing.M) {
	if os.Getenv(commandVariable) != "" {
		os.Exit(runAsCommand())
	}
	// The tests mostly wait, and each of the model's runs takes hundreds of statements. Arguments override both values.
	if err := errors.Join(flag.Set("test.parallel", "24"), flag.Set("rapid.checks", "8")); err != nil {
		panic(err)
	}
	code := m.Run()
	sqltest.StopShared()
	os.Exit(code)
}

var clusterKey = bytes.Repeat([]byte{7}, 32)

// eachServer runs a test in parallel on an empty database of each dialect.
func eachServer(t *testing.T, test func(*testing.T, *sqltest.Database)) {
	t.Parallel()
	for _, kind := range []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			test(t, sqltest.New(t, kind))
		})
	}
}

// ownDatabase returns an empty database on a new server, for a test that changes or crashes the server.
func ownDatabase(t *testing.T, kind sqltest.Kind) *sqltest.Database {
	t.Helper()
	server, err := sqltest.Start(kind)
	if missing, ok := errors.AsType[*proc.Missing](err); ok {
		t.Skip(missing)
	}
	t.Cleanup(must(server, err)(t).Stop)
	return must(server.NewDatabase())(t)
}

func must[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// closing returns db, which is closed at the end of the test.
func closing(t testing.TB, db *sql.DB) *sql.DB {
	t.Cleanup(func() { db.Close() })
	return db
}

func poolOf(t testing.TB, url string) *sql.DB { return closing(t, must(database.Open(url))(t)) }

func admin(t testing.TB, d *sqltest.Database, statements string) string {
	t.Helper()
	return must(d.Admin(statements))(t)
}

// logbook collects a log.
type logbook struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logbook) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logbook) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func (l *logbook) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

// replica is a node with its log.
type replica struct {
	*cluster.Node
	log *logbook
}

// withGossip makes a replica gossip on loopback.
func withGossip(seeds ...string) func(*cluster.Config) {
	return func(c *cluster.Config) { c.Gossip = &cluster.Gossip{Bind: "127.0.0.1:0", Join: seeds} }
}

func tryOpen(t testing.TB, db *sql.DB, changes ...func(*cluster.Config)) (replica, error) {
	log := new(logbook)
	cfg := cluster.Config{SQL: db, Key: clusterKey, Logger: log.logger()}
	cfg.EmptyUntil = fixtures.EmptyUntil() // The tokens of tokenOf have no time of issue.
	for _, change := range changes {
		change(&cfg)
	}
	if cfg.Memory != nil {
		cfg.EmptyUntil = time.Time{}
	}
	ctx, cancel := context.WithTimeout(t.Context(), fixtures.Patience)
	defer cancel()
	cfg.Drivers = drivers.All
	n, err := cluster.Open(ctx, cfg)
	t.Cleanup(func() {
		if n != nil {
			n.Close()
		}
		if t.Failed() {
			t.Log(log)
		}
	})
	return replica{n, log}, err
}

// open starts a replica with a pool of its own.
func open(t testing.TB, d *sqltest.Database, changes ...func(*cluster.Config)) replica {
	t.Helper()
	return must(tryOpen(t, poolOf(t, d.URL()), changes...))(t)
}

func tokenOf(id string) rescind.Token { return rescind.Token{Issuer: "app", ID: id} }

func (r replica) tryRevoke(ctx context.Context, id string) (rescind.Receipt, error) {
	key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: "app", ID: id}
	return r.Revoke(ctx, rescind.Revocation{Key: key}, rescind.AckDefault)
}

// revoke repeats a logout after a 503, as a client does. A busy machine can delay a statement for seconds.
func (r replica) revoke(t testing.TB, id string) (receipt rescind.Receipt) {
	t.Helper()
	var err error
	fixtures.Poll(func() bool {
		receipt, err = r.tryRevoke(t.Context(), id)
		return !errors.Is(err, rescind.ErrUnavailable)
	})
	if err != nil {
		t.Errorf("revoke %s: %v", id, err)
	}
	return receipt
}

func (r replica) wantRevoked(t testing.TB, ids ...string) {
	t.Helper()
	for _, id := range ids {
		if v := r.Check(tokenOf(id)); v != rescind.Revoked {
			t.Errorf("%s is %v", id, v)
		}
	}
}

// wantEnforced is wantRevoked just after a logout at another replica. That guarantee is suspended, and the log says so,
// if the machine is too busy to read within 200 ms.
func (r replica) wantEnforced(t testing.TB, id string) {
	t.Helper()
	if v := r.Check(tokenOf(id)); v != rescind.Revoked && !strings.Contains(r.log.String(), "checks do not wait") {
		t.Errorf("%s is %v after its logout has succeeded", id, v)
	}
	fixtures.Eventually(t, id+" is revoked", func() bool { return r.Check(tokenOf(id)) == rescind.Revoked })
}

func (r replica) knowsAPeer() bool {
	members := r.Status().Members
	return len(members) > 0 && members[0].Known && members[0].Protocol != 0
}

func (r replica) has(kind cluster.ReasonKind) func() bool {
	return func() bool { return cluster.Has(r.Status().Reasons, kind) }
}

// wantError fails the test unless err mentions want and hides the password.
func wantError(t testing.TB, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), sqltest.Password) {
		t.Errorf("got the error %v, want one with %q and without the password", err, want)
	}
}
