// This program is an API with the back office of docs/library/bans.md. The test adds that page's file, and gives its
// Office a heldGuard.
package main

import (
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	_ "github.com/go-sql-driver/mysql"
	"github.com/golang-jwt/jwt/v5"
	_ "github.com/jackc/pgx/v5/stdlib"

	"rescind/guard"
	"rescind/guard/gossipguard"
	"rescind/token"
)

var secret = []byte(os.Getenv("JWT_SECRET"))

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	db := must(sql.Open(os.Getenv("DRIVER"), os.Getenv("DATABASE_DSN")))
	defer db.Close()
	db.SetMaxOpenConns(2) // The guard keeps one of them.

	g := must(gossipguard.Open(ctx, guard.Config{Secret: secret, Lifetime: time.Hour, DB: db}))
	defer g.Close()
	office := &Office{
		Guard:    &heldGuard{Guard: g, released: make(chan struct{})},
		DB:       db,
		MySQL:    os.Getenv("DRIVER") == "mysql",
		Staff:    staff,
		FindUser: findUser,
	}
	var running sync.WaitGroup
	defer running.Wait()
	if os.Getenv("RESTORE") != "on-request" {
		running.Go(func() { office.Run(ctx) })
	}

	server := &http.Server{Addr: os.Getenv("ADDR"), Handler: routes(office)}
	running.Go(func() {
		if err := server.ListenAndServe(); err != http.ErrServerClosed {
			log.Fatal(err)
		}
	})
	<-ctx.Done()
	server.Shutdown(context.Background())
}

func staff(r *http.Request) (actor string, isAllowed bool) {
	return strings.CutPrefix(r.Header.Get("Authorization"), "Bearer staff-")
}

// findUser knows every name but one, and ignores the case.
func findUser(_ context.Context, name string) (string, error) {
	if name == "nobody" {
		return "", sql.ErrNoRows
	}
	return strings.ToLower(name), nil
}

func routes(office *Office) http.Handler {
	g := office.Guard
	mux := http.NewServeMux()
	mux.Handle("/bans/", office.Handler())
	mux.Handle("GET /user", g.Protect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
	mux.HandleFunc("POST /login", func(w http.ResponseWriter, r *http.Request) {
		now, user := time.Now().Unix(), r.FormValue("name")
		if err := office.CheckLogin(r.Context(), user); err != nil {
			token.WriteError(w, err, "api")
			return
		}
		claims := jwt.MapClaims{"sub": user, "sid": rand.Text(), "iat": now, "exp": now + 3600}
		fmt.Fprint(w, must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret)))
	})

	// The remaining routes are for the test.
	mux.HandleFunc("POST /restore", func(w http.ResponseWriter, r *http.Request) {
		if err := office.Restore(r.Context()); err != nil {
			http.Error(w, err.Error(), token.Status(err))
		}
	})
	mux.HandleFunc("GET /status", func(w http.ResponseWriter, r *http.Request) {
		status, err := g.UserStatus(r.FormValue("user"))
		if err != nil {
			token.WriteError(w, err, "api")
			return
		}
		json.NewEncoder(w).Encode(status)
	})
	mux.HandleFunc("GET /calls", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, g.calls.Load()) })
	mux.HandleFunc("POST /hold", func(_ http.ResponseWriter, r *http.Request) {
		g.holds.Store(r.FormValue("at"), true)
	})
	mux.HandleFunc("POST /release", func(http.ResponseWriter, *http.Request) { g.released <- struct{}{} })
	return mux
}

// heldGuard lets the test stop a goroutine just before or after its call about a user.
type heldGuard struct {
	*guard.Guard

	holds    sync.Map // A key such as "before-ada" stops one goroutine.
	released chan struct{}
	calls    atomic.Int64
}

func (g *heldGuard) Suspend(ctx context.Context, user string) error {
	return g.call(user, func() error { return g.Guard.Suspend(ctx, user) })
}

func (g *heldGuard) SuspendUntil(ctx context.Context, user string, until time.Time) error {
	return g.call(user, func() error { return g.Guard.SuspendUntil(ctx, user, until) })
}

func (g *heldGuard) Reinstate(ctx context.Context, user string) error {
	return g.call(user, func() error { return g.Guard.Reinstate(ctx, user) })
}

func (g *heldGuard) call(user string, call func() error) error {
	g.calls.Add(1)
	g.pass("before-" + user)
	defer g.pass("after-" + user)
	return call()
}

func (g *heldGuard) pass(point string) {
	if _, isHeld := g.holds.LoadAndDelete(point); isHeld {
		log.Printf("held at %s.", point)
		<-g.released
	}
}
