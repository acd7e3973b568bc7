// Program is a small API with a guard. It states its staleness and its waits with each answer, and can exhaust its own
// pool of connections. Package api describes its settings and replies.
package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/signal"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/cmd/node/e2e/internal/api"
	"rescind/guard"
	"rescind/guard/auto"
	"rescind/guard/sqlguard"
	"rescind/internal/protocol/keys"
	"rescind/internal/server/diagnosis"
	"rescind/token"
)

func main() {
	if err := serve(os.Getenv(api.Variable)); err != nil {
		log.Fatal(err)
	}
}

const tick = 20 * time.Millisecond

// application is the state of the process.
type application struct {
	guard    *guard.Guard
	db       *sql.DB
	poolSize int

	ticks             atomic.Int64
	clockLead         atomic.Int64 // This is Settings.ClockLead, until /set-clock changes it.
	hasStoppedWaiting atomic.Bool

	mu   sync.Mutex // mu guards held.
	held []*sql.Conn
}

// serve serves until SIGTERM, or until the test has died.
func serve(settings string) (err error) {
	var s api.Settings
	if err := json.Unmarshal([]byte(settings), &s); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	test := os.Getppid()
	a := &application{poolSize: cmp.Or(s.PoolSize, api.DefaultPoolSize)}
	if s.Driver != "" {
		var closePool func()
		if a.db, closePool, err = openPool(s.Driver, s.DSN, a.poolSize); err != nil {
			return err
		}
		defer closePool() // With pgxpool, this waits for every connection that the guard has not returned.
	}
	a.guard, err = a.open(ctx, s, guard.Config{
		Secret: s.Secrets[0], OtherSecrets: s.Secrets[1:], Lifetime: s.Lifetime, DB: a.db,
		Logger: slog.New(slog.NewTextHandler(a, nil)),
	})
	if err != nil {
		return err
	}
	listener, err := net.Listen("unix", s.Socket)
	if err != nil {
		return err
	}
	// #nosec G112 -- only a test connects
	server := &http.Server{Handler: a.measured(a.routes())}
	go server.Serve(listener) // It ends with server.Close.
	for ticker := time.Tick(tick); ctx.Err() == nil && os.Getppid() == test; <-ticker {
		a.ticks.Add(1)
	}
	return errors.Join(server.Close(), a.guard.Close())
}

func (a *application) open(ctx context.Context, s api.Settings, cfg guard.Config) (*guard.Guard, error) {
	switch {
	case s.IsLight:
		return sqlguard.Open(ctx, cfg)
	case s.ClockLead == 0:
		return auto.Open(ctx, cfg)
	}

	a.clockLead.Store(int64(s.ClockLead))
	key, _ := keys.Decode(os.Getenv("RESCIND_CLUSTER_KEY")) // The node refuses an empty key.
	node := &ownNode{config: cluster.Config{
		Name:        os.Getenv("RESCIND_NODE_NAME"),
		Key:         key,
		SQL:         cfg.DB,
		Gossip:      &cluster.Gossip{Bind: "127.0.0.1:0"},
		MaxLifetime: cfg.Lifetime,
		Logger:      cfg.Logger,
		Now:         func() time.Time { return time.Now().Add(time.Duration(a.clockLead.Load())) },
	}}
	cfg.DB = nil
	return guard.Open(ctx, node, cfg)
}

// ownNode is a guard.Backend with settings that no variable offers.
type ownNode struct {
	*cluster.Node
	config cluster.Config
}

func (n *ownNode) Start() (_ guard.Node, err error) {
	n.config.Drivers = drivers.All
	n.Node, err = cluster.Open(context.Background(), n.config)
	return n.Node, err
}

func (*ownNode) Serve(context.Context, *token.Verifier, string) error { return nil }

var auditLine = regexp.MustCompile(` msg=(revoked|suspended) `)

// Write takes one line of the guard's log. It leaves out the audit lines, which would hide all others.
func (a *application) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("checks do not wait for the database")) {
		a.hasStoppedWaiting.Store(true)
	}
	if auditLine.Match(line) {
		return len(line), nil
	}
	return os.Stderr.Write(line)
}

func (a *application) routes() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/hello", a.guard.Protect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
	mux.HandleFunc("/check-each", a.checkEach)
	mux.HandleFunc("/logout", a.guard.Logout)
	mux.HandleFunc("/suspend", func(w http.ResponseWriter, r *http.Request) {
		err := a.guard.Suspend(r.Context(), r.FormValue("user"))
		if errors.Is(err, rescind.ErrUnconfirmed) || errors.Is(err, context.DeadlineExceeded) {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		} else if err != nil {
			http.Error(w, err.Error(), token.Status(err))
		}
	})
	mux.HandleFunc("/end-older", a.endOlder)
	mux.HandleFunc("/status", func(w http.ResponseWriter, _ *http.Request) {
		s := a.guard.Node().(interface{ Status() cluster.Status }).Status()
		_ = json.NewEncoder(w).Encode(statusOf(s))
	})
	mux.HandleFunc("/set-clock", func(w http.ResponseWriter, r *http.Request) {
		lead, err := time.ParseDuration(r.FormValue("lead"))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		a.clockLead.Store(int64(lead))
	})
	mux.HandleFunc("/exhaust-pool", a.exhaustPool)
	mux.HandleFunc("/release-pool", a.releasePool)
	return mux
}

func statusOf(s cluster.Status) api.Status {
	status := api.Status{Members: len(s.Members), CheckWaits: s.Store.CheckWaits}
	for _, m := range s.Members {
		if m.State == cluster.MemberAlive && m.Protocol != 0 {
			status.Heard++
		}
	}
	for _, p := range diagnosis.Problems(diagnosis.View{Status: s}) {
		status.Problems = append(status.Problems, p.Name)
	}
	return status
}

// measured wraps each response of next in a reply.
func (a *application) measured(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var got api.Reply
		if node, ok := a.guard.Node().(interface{ Staleness() cluster.Staleness }); ok {
			got.Staleness = api.Staleness(node.Staleness())
		}
		response := httptest.NewRecorder()
		began := a.ticks.Load()
		next.ServeHTTP(response, r)
		got.Took = time.Duration(a.ticks.Load()-began) * tick
		got.Status = response.Code
		got.Body = response.Body.String()
		got.HasStoppedWaiting = a.hasStoppedWaiting.Load()
		_ = json.NewEncoder(w).Encode(got) // The test notices a broken connection.
	})
}

// endOlder does what "rescind revoke --scope iss" does, with the parameter "issued-before".
func (a *application) endOlder(w http.ResponseWriter, r *http.Request) {
	cutoff, err := time.Parse(time.RFC3339, r.FormValue("issued-before"))
	if err == nil {
		key := rescind.Key{Scope: rescind.ScopeIss, Issuer: guard.DefaultIssuer, ID: guard.DefaultIssuer}
		_, err = a.guard.Node().Revoke(r.Context(), rescind.Revocation{Key: key, IssuedBefore: cutoff}, rescind.AckLocal)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}

// checkEach answers with the status of each token in the body. Thousands of requests would take much longer.
func (a *application) checkEach(w http.ResponseWriter, r *http.Request) {
	var statuses []int
	for lines := bufio.NewScanner(r.Body); lines.Scan(); {
		status := http.StatusOK
		if _, err := a.guard.Check(r.Context(), lines.Text()); err != nil {
			status = token.Status(err)
		}
		statuses = append(statuses, status)
	}
	_ = json.NewEncoder(w).Encode(statuses)
}

// exhaustPool holds the pool's connections, except for as many as the parameter "spare" says. It waits a second
// for the last connection, which a replica may keep for itself.
func (a *application) exhaustPool(w http.ResponseWriter, r *http.Request) {
	spare, _ := strconv.Atoi(r.FormValue("spare")) // Without the parameter, no connection is spared.
	a.mu.Lock()
	defer a.mu.Unlock()
	for len(a.held) < a.poolSize-spare {
		isLast := len(a.held) == a.poolSize-1
		patience := time.Minute
		if isLast {
			patience = time.Second
		}
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		conn, err := a.db.Conn(ctx)
		cancel()
		if isLast && errors.Is(err, context.DeadlineExceeded) {
			return
		}
		if err != nil {
			http.Error(w, fmt.Sprint("take a connection: ", err), http.StatusInternalServerError)
			return
		}
		a.held = append(a.held, conn)
	}
}

func (a *application) releasePool(http.ResponseWriter, *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, conn := range a.held {
		conn.Close()
	}
	a.held = nil
}
