// Command sessions is a web application with a login form and the page "Your devices". It shows package
// rescind/guard/sessions, which docs/library/sessions.md explains. The user ada is an admin, and can change the role of
// bob. Run it from the top of the repository with "go run -C examples ./sessions", and these variables:
//
//	DATABASE_URL  a postgres:// database
//	JWT_SECRET    the secret that signs tokens: at least 32 bytes, and the same on all replicas
//	PASSWORD      the password of both users
//	LISTEN_ADDR   the address to listen on; the default is 127.0.0.1:8000
//	FRONT_ENDS    the origins of your pages on other hosts, if any, with spaces between them
//
// A browser's refresh token is in a cookie that needs HTTPS. Chrome and Firefox also accept it from http://localhost.
// A phone's client gets its refresh token in JSON, and sends it in the body:
//
//	curl localhost:8000/phone/login -d user=ada --data-urlencode "password=$PASSWORD"
//	curl localhost:8000/auth/refresh -d "refresh_token=$REFRESH_TOKEN"
//
// These are the parts:
//
//	app.go            the routes
//	frontends.go      what pages on other hosts need
//	users.go          the table of users
//	static/client.js  the client, which refreshes after a 401
//	static/app.js     the page
//	exchange          carries over the logins of an application that has refresh tokens already
package main

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"rescind/guard"
	"rescind/guard/gossipguard"
)

// lifetime is how long a login lasts.
const lifetime = 30 * 24 * time.Hour

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	databaseURL := os.Getenv("DATABASE_URL")
	secret := os.Getenv("JWT_SECRET")
	password := os.Getenv("PASSWORD")
	if databaseURL == "" || secret == "" || password == "" {
		return errors.New("set DATABASE_URL to a postgres:// URL, JWT_SECRET to at least 32 random bytes, and " +
			"PASSWORD to the users' password")
	}

	db, err := sql.Open("pgx", databaseURL)
	if err != nil {
		return err
	}
	defer db.Close()
	db.SetMaxOpenConns(10)
	db.SetMaxIdleConns(10)
	users, err := openUsers(ctx, db, password)
	if err != nil {
		return err
	}

	origins := strings.Fields(os.Getenv("FRONT_ENDS"))
	g, err := gossipguard.Open(ctx, guard.Config{
		Secret: []byte(secret), Lifetime: lifetime, DB: db, TrustedOrigins: origins,
	})
	if err != nil {
		return err
	}
	defer g.Close()
	handler, err := newApp(ctx, g, users, origins)
	if err != nil {
		return err
	}
	return serve(ctx, handler)
}

// serve answers requests until ctx ends, and then finishes those that have begun.
func serve(ctx context.Context, handler http.Handler) error {
	server := &http.Server{
		Addr:        cmp.Or(os.Getenv("LISTEN_ADDR"), "127.0.0.1:8000"),
		Handler:     handler,
		ReadTimeout: 10 * time.Second,
		IdleTimeout: 2 * time.Minute,
	}
	log.Printf("open http://%s, and log in as ada or bob", server.Addr)

	failed := make(chan error, 1)
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}

	deadline, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return server.Shutdown(deadline)
}
