package database

import (
	"context"
	"database/sql"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"rescind/cmd/node/e2e/internal/api"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/guard"
	"rescind/guard/sqlguard"
	"rescind/internal/base/retry"
	"rescind/internal/testing/fixtures"
)

// queryEvery is the pause between two queries of an application, and between two checks at a guard.
const queryEvery = 100 * time.Millisecond

// hosts holds the applications of TestDatabaseFaultsGuest. They run in the test's process. Those with a guard and a
// roomy pool connect from one machine, which a server can therefore block alone. Any login of the others that succeeded
// would make the server forget that machine's errors.
type hosts struct {
	*site.Site
	guarded, unguarded []*application // Twins have the same index.
	users              *guestUsers
	latecomer          *sql.DB // This pool is on that machine, and has no connection before the freeze ends.
}

func startHosts(s *site.Site, layouts []layout) *hosts {
	h := &hosts{Site: s}
	roomy, crowded, twins := s.AddMachine(), s.AddMachine(), s.AddMachine()
	usual := layout{driver: site.UsualDrivers[s.Database.Server.Kind], size: 4}
	author := openGuard(s, openPoolAt(s.AddMachine(), usual))
	h.latecomer = openPoolAt(roomy, usual)
	for _, l := range layouts {
		machine := roomy
		if l.held == l.size-1 {
			machine = crowded
		}
		h.guarded = append(h.guarded, newApplication(machine, l))
		h.unguarded = append(h.unguarded, newApplication(twins, l))
	}
	for _, a := range h.guarded {
		a.guard = openGuard(s, a.db)
	}

	var running sync.WaitGroup
	s.T.Cleanup(running.Wait)
	for _, a := range h.applications() {
		running.Go(a.keepQuerying)
	}
	h.users = &guestUsers{site: s, author: author, applications: h.guarded, rightAt: map[*application]time.Time{}}
	running.Go(h.users.keepLoggingOut)
	for _, a := range h.guarded {
		running.Go(func() { h.users.keepChecking(a) })
	}
	return h
}

func (h *hosts) applications() []*application { return slices.Concat(h.guarded, h.unguarded) }

// limitQueries gives all further queries a timeout.
func (h *hosts) limitQueries(timeout time.Duration) {
	for _, a := range h.applications() {
		a.timeout.Store(int64(timeout))
	}
	h.Observe(5 * queryEvery) // The queries without a timeout end meanwhile.
}

func openPoolAt(m *site.Machine, l layout) (db *sql.DB) {
	s := m.Site
	defer func() { s.T.Cleanup(func() { db.Close() }) }()

	if l.driver == api.MySQL {
		cfg, err := mysql.ParseDSN(s.Database.NodeDSN)
		s.Must(err)
		cfg.DialFunc = m.Dial
		cfg.Logger = &mysql.NopLogger{}
		connector, err := mysql.NewConnector(cfg)
		s.Must(err)
		db = sql.OpenDB(connector)
		db.SetMaxOpenConns(l.size)
		return db
	}

	cfg, err := pgxpool.ParseConfig(s.Database.NodeDSN)
	s.Must(err)
	cfg.ConnConfig.DialFunc = m.Dial
	if l.driver == api.Pgx {
		db = stdlib.OpenDB(*cfg.ConnConfig)
		db.SetMaxOpenConns(l.size)
		return db
	}

	cfg.MaxConns = int32(l.size)
	pool, err := pgxpool.NewWithConfig(s.T.Context(), cfg)
	s.Must(err)
	s.T.Cleanup(pool.Close)
	return stdlib.OpenDBFromPool(pool)
}

func openGuard(s *site.Site, db *sql.DB) *guard.Guard {
	environ := map[string]string{"RESCIND_CLUSTER_KEY": s.Key, "RESCIND_STORE_EMPTY_UNTIL": fixtures.EmptyUntilText()}
	g, err := sqlguard.Open(fixtures.PatientContext(s.T), guard.Config{
		Secret: []byte(s.Secret), Lifetime: time.Hour, DB: db, Logger: slog.New(slog.DiscardHandler),
		Getenv: func(name string) string { return environ[name] },
	})
	s.Must(err)
	s.T.Cleanup(func() { g.Close() })
	return g
}

// application sends one query after the other through its pool.
type application struct {
	layout
	site    *site.Site
	db      *sql.DB
	guard   *guard.Guard // A twin has none.
	timeout atomic.Int64 // This is the time.Duration that a query may take.

	mu       sync.Mutex // mu guards these fields.
	answers  []answer
	failures int
	err      error
}

// answer is a query that has succeeded.
type answer struct{ sent, received time.Time }

func newApplication(m *site.Machine, l layout) *application {
	a := &application{layout: l, site: m.Site, db: openPoolAt(m, l)}
	a.timeout.Store(int64(2 * fixtures.Patience))
	if !l.isLate {
		a.startTool()
	}
	return a
}

// startTool takes the migration tool's connections, and holds them until the test ends.
func (a *application) startTool() {
	for range a.held {
		conn, err := a.db.Conn(fixtures.PatientContext(a.site.T))
		a.site.Must(err)
		context.AfterFunc(a.site.T.Context(), func() { conn.Close() })
	}
}

// fillPool asks for more connections than the pool has, and holds all that it gets.
func (a *application) fillPool() (release func()) {
	ctx, cancel := context.WithCancel(a.site.T.Context())
	var holders sync.WaitGroup
	for range a.size {
		holders.Go(func() {
			if conn, err := a.db.Conn(ctx); err == nil {
				<-ctx.Done()
				conn.Close()
			}
		})
	}
	return func() {
		cancel()
		holders.Wait()
	}
}

func (a *application) keepQuerying() {
	for retry.Pause(a.site.T.Context(), queryEvery) {
		sent := time.Now()
		ctx, cancel := context.WithTimeout(a.site.T.Context(), time.Duration(a.timeout.Load()))
		_, err := a.db.ExecContext(ctx, "SELECT 1")
		cancel()
		a.note(sent, err)
	}
}

func (a *application) note(sent time.Time, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.err = err
	if err != nil {
		a.failures++
		return
	}
	a.answers = append(a.answers, answer{sent: sent, received: time.Now()})
}

// recoveryAfter returns how long it took until a query that was sent after the given time was answered.
func (a *application) recoveryAfter(since time.Time) (_ time.Duration, isAnswered bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	i := slices.IndexFunc(a.answers, func(one answer) bool { return one.sent.After(since) })
	if i < 0 {
		return 0, false
	}
	return a.answers[i].received.Sub(since), true
}

func (a *application) latestError() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.err
}

func answeredSince(since time.Time, applications []*application) bool {
	return !slices.ContainsFunc(applications, func(a *application) bool {
		_, isAnswered := a.recoveryAfter(since)
		return !isAnswered
	})
}

// takeFailures returns how many queries have failed since the last call.
func takeFailures(applications []*application) (count int) {
	for _, a := range applications {
		a.mu.Lock()
		count += a.failures
		a.failures = 0
		a.mu.Unlock()
	}
	return count
}
