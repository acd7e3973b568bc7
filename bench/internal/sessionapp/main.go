// Command sessionapp is the replica that the system tests of sessions run. It logs any user in, without a password.
// Its routes and variables are those of examples/sessions.
//
// This file is also built against the last release, so it may use only what that release has.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"flag"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"

	"rescind/guard"
	"rescind/guard/auto"
	"rescind/guard/sessions"
	"rescind/guard/sqlguard"
)

var (
	usesAuto = flag.Bool("auto", false, "open the guard with package auto, and not with sqlguard")
	maxOpen  = flag.Int("open", 4, "connections that the pool may open")
	maxIdle  = flag.Int("idle", 4, "idle connections that the pool keeps")
)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != http.ErrServerClosed {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	db, err := openPool(os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	defer db.Close()
	db.SetMaxOpenConns(*maxOpen)
	db.SetMaxIdleConns(*maxIdle)

	open := sqlguard.Open
	if *usesAuto {
		open = auto.Open
	}
	g, err := open(ctx, guard.Config{Secret: []byte(os.Getenv("JWT_SECRET")), Lifetime: 24 * time.Hour, DB: db})
	if err != nil {
		return err
	}
	defer g.Close()
	s, err := sessions.New(ctx, g, sessions.Config{Cookie: "refresh"})
	if err != nil {
		return err
	}

	server := &http.Server{Addr: os.Getenv("LISTEN_ADDR"), Handler: routes(g, s), ReadHeaderTimeout: time.Minute}
	context.AfterFunc(ctx, func() { server.Close() })
	return server.ListenAndServe()
}

func openPool(dsn string) (*sql.DB, error) {
	if strings.HasPrefix(dsn, "postgres://") {
		return sql.Open("pgx", dsn)
	}
	return sql.Open("mysql", dsn)
}

func routes(g *guard.Guard, s *sessions.Manager) http.Handler {
	logIn := func(r *http.Request) (sessions.Tokens, error) {
		return s.Login(r.Context(), r.PostFormValue("user"), sessions.From(r))
	}

	mux := http.NewServeMux()
	mux.Handle("/auth/", http.StripPrefix("/auth", s.Handler()))
	mux.Handle("GET /me", g.Protect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
	mux.HandleFunc("GET /ready", g.Ready)
	mux.HandleFunc("POST /login", func(w http.ResponseWriter, r *http.Request) {
		tokens, err := logIn(r)
		s.Respond(w, tokens, err)
	})
	mux.HandleFunc("POST /phone/login", func(w http.ResponseWriter, r *http.Request) {
		tokens, err := logIn(r)
		if err != nil {
			s.Respond(w, tokens, err)
			return
		}
		json.NewEncoder(w).Encode(tokens)
	})
	return mux
}
