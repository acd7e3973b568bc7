package compare

// This file connects replicas to PostgreSQL, as the store of Rescind or as a blacklist table.

import (
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/base64"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
	"rescind/internal/testing/proc"
	"rescind/internal/testing/sqltest"
)

// databaseVariable names the application's database among the variables of a replica. It holds a URL of PostgreSQL,
// or a DSN of the MySQL driver.
const databaseVariable = "DATABASE_URL"

// database is a running PostgreSQL with an empty blacklist table.
type database struct {
	server *fixture.Service
	admin  *pgxpool.Pool // This pool is the benchmark's own.

	// environ holds the variables that all replicas of Rescind share.
	environ []string
}

func newDatabase(ctx context.Context, f *fixture.Fixture, r *report.Result) (*database, error) {
	server, err := newPostgres(ctx, f, "-c", "max_connections=300")
	if err != nil {
		return nil, err
	}
	db := &database{server: server, environ: sharedVariables(postgresURL(server.Addr))}
	if db.admin, err = openPgxPool(ctx, f, postgresURL(server.Addr)); err != nil {
		return nil, err
	}
	if err := notePostgresVersion(ctx, r, db.admin); err != nil {
		return nil, err
	}
	_, err = db.admin.Exec(ctx, postgresSchema)
	return db, err
}

// number runs a query whose result is one number.
func (db *database) number(ctx context.Context, query string) (n float64, err error) {
	err = db.admin.QueryRow(ctx, query).Scan(&n)
	return n, err
}

// sharedVariables returns the variables that all replicas of a new cluster with this database have.
func sharedVariables(dsn string) []string {
	key := make([]byte, 32)
	rand.Read(key)
	return []string{databaseVariable + "=" + dsn, "RESCIND_CLUSTER_KEY=" + base64.StdEncoding.EncodeToString(key)}
}

// replicaVariables adds the variables of one more replica of Rescind to the shared ones. Its gossip stays on loopback.
func replicaVariables(shared []string, gossip bool) ([]string, error) {
	if !gossip {
		return append(slices.Clone(shared), "RESCIND_GOSSIP_OFF=true"), nil
	}
	addr, err := proc.FreeAddr()
	return append(slices.Clone(shared), "RESCIND_GOSSIP_BIND="+addr), err
}

// openPool returns the application's pool with the defaults of database/sql, or nil if environ names no database.
func openPool(f *fixture.Fixture, environ []string) (*sql.DB, error) {
	url := fixture.LookUpVariable(environ, databaseVariable)
	if url == "" {
		return nil, nil
	}
	if kindOf(url) == sqltest.MariaDB {
		db, err := sql.Open("mysql", url)
		if err == nil {
			f.DeferErr(db.Close)
		}
		return db, err
	}

	cfg, err := pgx.ParseConfig(url)
	if err != nil {
		return nil, err
	}
	db := stdlib.OpenDB(*cfg)
	f.DeferErr(db.Close)
	return db, nil
}

// openPgxPool returns a pool with the defaults of pgx. The pool closes with f.
func openPgxPool(ctx context.Context, f *fixture.Fixture, url string) (*pgxpool.Pool, error) {
	pool, err := pgxpool.New(ctx, url)
	if err == nil {
		f.Defer(pool.Close)
	}
	return pool, err
}
