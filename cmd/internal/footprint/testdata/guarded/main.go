// Command guarded is the program in ../plain with package sqlguard.
package main

import (
	"context"
	"database/sql"
	"log"
	"net/http"
	"os"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"rescind/guard"
	"rescind/guard/sqlguard"
)

func main() {
	db, err := sql.Open("pgx", os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	cfg := guard.Config{Secret: []byte(os.Getenv("SECRET")), Lifetime: time.Hour, DB: db}
	g, err := sqlguard.Open(context.Background(), cfg)
	if err != nil {
		log.Fatal(err)
	}
	http.Handle("GET /me", g.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := db.PingContext(r.Context()); err != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})))
	http.HandleFunc("POST /logout", g.Logout)
	http.HandleFunc("POST /logout-everywhere", g.LogoutEverywhere)
	log.Fatal(http.ListenAndServe("localhost:8080", nil))
}
