// Command replica is an API with a database, which exports its guard's metrics as the manual shows. It serves the paths
// of 'rescind serve' at the address in its argument, and reads these variables:
//
//	DATABASE_URL, JWT_SECRET, USER_CLAIM
//	OPEN    "sqlguard" opens that package, and "clock" a member whose clock POST /clock?ahead=2m can set wrong
package main

import (
	"context"
	"database/sql"
	"log"
	"net/http"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/guard"
	"rescind/guard/gossipguard"
	"rescind/guard/guardmetrics"
	"rescind/guard/sqlguard"
)

// ahead is the error of the member's clock, because Linux gives no process a wall clock of its own.
var ahead atomic.Int64

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	db, err := sql.Open("pgx", os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	open := map[string]func(context.Context, guard.Config) (*guard.Guard, error){
		"": gossipguard.Open, "sqlguard": sqlguard.Open, "clock": openWithClock,
	}[os.Getenv("OPEN")]
	g, err := open(ctx, guard.Config{
		Secret: []byte(os.Getenv("JWT_SECRET")), UserClaim: os.Getenv("USER_CLAIM"), Lifetime: time.Hour, DB: db,
	})
	if err != nil {
		log.Fatal(err)
	}
	defer g.Close()

	registry := prometheus.NewRegistry()
	registry.MustRegister(guardmetrics.Of(g))
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	mux.HandleFunc("GET /readyz", g.Ready)
	mux.Handle("GET /v1/check", g.Protect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
	mux.HandleFunc("POST /logout", g.Logout)
	mux.HandleFunc("POST /clock", func(_ http.ResponseWriter, r *http.Request) {
		by, _ := time.ParseDuration(r.FormValue("ahead")) // Anything else sets the clock right.
		ahead.Store(int64(by))
	})

	server := &http.Server{Addr: os.Args[1], Handler: mux}
	go server.ListenAndServe() // It ends with the process.
	<-ctx.Done()
	server.Shutdown(context.Background())
}

func openWithClock(ctx context.Context, cfg guard.Config) (*guard.Guard, error) {
	member, err := cluster.Config{
		Name:        "clock",
		SQL:         cfg.DB,
		MaxLifetime: cfg.Lifetime,
		Gossip:      &cluster.Gossip{Bind: os.Getenv("RESCIND_GOSSIP_BIND")},
		Now:         func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) },
	}.WithStoredKey(ctx)
	if err != nil {
		return nil, err
	}
	member.Drivers = drivers.All
	node, err := cluster.Open(ctx, member)
	if err != nil {
		return nil, err
	}
	cfg.DB = nil
	return guard.New(ctx, node, cfg)
}
