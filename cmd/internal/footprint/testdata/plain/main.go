// Command plain is an API with pgx and golang-jwt, and without Rescind.
package main

import (
	"database/sql"
	"log"
	"net/http"
	"os"

	"github.com/golang-jwt/jwt/v5"
	_ "github.com/jackc/pgx/v5/stdlib"
)

func main() {
	db, err := sql.Open("pgx", os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	secret := func(*jwt.Token) (any, error) { return []byte(os.Getenv("SECRET")), nil }
	http.HandleFunc("GET /me", func(w http.ResponseWriter, r *http.Request) {
		if _, err := jwt.Parse(r.Header.Get("Authorization"), secret); err != nil {
			w.WriteHeader(http.StatusUnauthorized)
		} else if err := db.PingContext(r.Context()); err != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	log.Fatal(http.ListenAndServe("localhost:8080", nil))
}
