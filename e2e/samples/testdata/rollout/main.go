// This program is the API of docs/library/first-rollout.md. Its argument selects the release: "old" has no Rescind,
// "new" follows that page, and "laptop" follows docs/library/database.md. The test adds the pages' files.
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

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
	db := must(sql.Open("pgx", os.Getenv("DATABASE_URL")))
	defer db.Close()

	mux := http.NewServeMux()
	switch os.Args[1] {
	case "old":
		oldRoutes(mux, db)
	case "new":
		g := must(gossipguard.Open(ctx, GuardConfig(db, secret)))
		defer g.Close()
		newRoutes(mux, db, g)
	case "laptop":
		g := must(OpenGuard(ctx, db, secret))
		defer g.Close()
		mux.Handle("GET /user", g.Protect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
		mux.HandleFunc("POST /logout", g.Logout)
	}

	server := &http.Server{Addr: os.Getenv("ADDR"), Handler: mux}
	go func() {
		if err := server.ListenAndServe(); err != http.ErrServerClosed {
			log.Fatal(err)
		}
	}()
	<-ctx.Done()
	server.Shutdown(context.Background())
}

func checkPassword(db *sql.DB, r *http.Request) (user int64, err error) {
	const query = "SELECT id FROM users WHERE name = $1 AND password = $2"
	err = db.QueryRow(query, r.FormValue("name"), r.FormValue("password")).Scan(&user)
	return user, err
}

func answer(w http.ResponseWriter, body string, err error) {
	switch {
	case errors.Is(err, sql.ErrNoRows):
		http.Error(w, "wrong user or password", http.StatusUnauthorized)
	case err != nil:
		http.Error(w, err.Error(), token.Status(err))
	default:
		fmt.Fprint(w, body)
	}
}

func oldRoutes(mux *http.ServeMux, db *sql.DB) {
	mint := func(user any) string {
		claims := jwt.MapClaims{"id": user, "exp": time.Now().Add(72 * time.Hour).Unix()}
		return must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret))
	}
	mux.HandleFunc("POST /login", func(w http.ResponseWriter, r *http.Request) {
		user, err := checkPassword(db, r)
		answer(w, mint(user), err)
	})
	mux.HandleFunc("GET /user", func(w http.ResponseWriter, r *http.Request) {
		raw := strings.TrimPrefix(r.Header.Get("Authorization"), "Token ")
		claims := jwt.MapClaims{}
		_, err := jwt.ParseWithClaims(raw, claims, func(*jwt.Token) (any, error) { return secret, nil })
		user, isNumber := claims["id"].(float64)
		if err != nil || !isNumber {
			http.Error(w, "the token is invalid", http.StatusUnauthorized)
			return
		}
		fmt.Fprint(w, mint(int64(user)))
	})
}

func newRoutes(mux *http.ServeMux, db *sql.DB, g *guard.Guard) {
	mux.HandleFunc("POST /login", func(w http.ResponseWriter, r *http.Request) {
		raw, err := LogIn(g, secret, func() (int64, error) { return checkPassword(db, r) })
		answer(w, raw, err)
	})
	mux.Handle("GET /user", g.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		raw, err := Renew(r, secret)
		answer(w, raw, err)
	})))
	mux.HandleFunc("POST /logout", g.Logout)
	mux.HandleFunc("POST /logout-everywhere", g.LogoutEverywhere)

	mux.Handle("POST /password", g.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		caller, _ := token.FromContext(r.Context())
		user := must(strconv.ParseInt(caller.Token.Subject, 10, 64))
		must(db.Exec("UPDATE users SET password = $1 WHERE id = $2", r.FormValue("password"), user))
		answer(w, "", g.LogoutUser(r.Context(), caller.Token.Subject))
	})))
	mux.HandleFunc("POST /ban", func(w http.ResponseWriter, r *http.Request) {
		answer(w, "", g.Suspend(r.Context(), r.FormValue("id")))
	})
}
