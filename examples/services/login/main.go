// Command login is the only service of the shop with a database and the private key. It keeps the sessions and the
// revocation list in PostgreSQL, and the other services follow it.
//
//	DATABASE_URL           a postgres:// database
//	PRIVATE_KEY            the key that signs tokens: the output of "openssl genpkey -algorithm ed25519"
//	PASSWORD               the password of every user; ada is the admin
//	RESCIND_FOLLOW_LISTEN  the address for the other services, such as :7947
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/golang-jwt/jwt/v5"
	_ "github.com/jackc/pgx/v5/stdlib"

	"rescind/examples/services/internal/service"
	"rescind/guard"
	"rescind/guard/auto"
	"rescind/guard/sessions"
)

// lifetime is how long a login lasts.
const lifetime = 30 * 24 * time.Hour

func main() { service.Main(run) }

func run(ctx context.Context) error {
	databaseURL := os.Getenv("DATABASE_URL")
	password := os.Getenv("PASSWORD")
	if databaseURL == "" || password == "" {
		return errors.New("set DATABASE_URL to a postgres:// URL, and PASSWORD to the users' password")
	}
	key, err := jwt.ParseEdPrivateKeyFromPEM([]byte(os.Getenv("PRIVATE_KEY")))
	if err != nil {
		return fmt.Errorf("set PRIVATE_KEY to an Ed25519 key: %w", err)
	}
	issuer, err := service.Issuer()
	if err != nil {
		return err
	}

	db, err := sql.Open("pgx", databaseURL)
	if err != nil {
		return err
	}
	defer db.Close()
	db.SetMaxOpenConns(10)

	g, err := auto.Open(ctx, guard.Config{Issuer: issuer, Lifetime: lifetime, DB: db})
	if err != nil {
		return err
	}
	defer g.Close()

	sign := func(claims jwt.MapClaims) (string, error) {
		return jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims).SignedString(key)
	}
	s, err := sessions.New(ctx, g, sessions.Config{Sign: sign})
	if err != nil {
		return err
	}
	return service.Serve(ctx, app{guard: g, sessions: s, password: password}.routes())
}
