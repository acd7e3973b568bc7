// This program is the application around the samples. Its argument selects one. The test adds the samples' files.
package main

import (
	"context"
	"database/sql"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	_ "github.com/jackc/pgx/v5/stdlib"
)

// addr takes the place of the samples' port.
var addr = os.Getenv("ADDR")

func main() {
	if os.Args[1] == "readme" {
		readme()
		return
	}

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	db, err := sql.Open("pgx", os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()

	key := []byte(os.Getenv("JWT_SECRET"))
	echo := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.Copy(w, r.Body) })
	if err := serveSessions(ctx, db, key, everybody{}, echo); err != nil {
		log.Fatal(err)
	}
}

type everybody struct{}

func (everybody) HasPassword(context.Context, string, string) bool       { return true }
func (everybody) Claims(context.Context, string) (map[string]any, error) { return nil, nil }
