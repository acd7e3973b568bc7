//go:build unix

package database

import (
	"context"
	"database/sql"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	_ "github.com/lib/pq"

	"rescind/internal/testing/sqltest"
)

// These are the values of apiSettings.Driver.
const (
	withPgx     = "pgx"
	withPgxpool = "pgxpool"
	withPq      = "pq"
	withMySQL   = "mysql"
)

// drivers holds the usual driver of each server.
var drivers = map[sqltest.Kind]string{sqltest.Postgres: withPgx, sqltest.MariaDB: withMySQL}

// documentedDrivers holds every driver that docs/database.md names, with its server. They differ in what they do when
// a context ends during a statement, and when database/sql discards a connection after driver.ErrBadConn:
//
//	driver   a cancelled context                                       a discarded connection
//	pgx      ends the call; the socket is drained for up to 15 s more  is closed
//	pgxpool  does the same; the socket keeps its place in the pool     goes back to the pgxpool, and is used again
//	pq       only asks the server to cancel, over a new connection     is closed
//	mysql    ends the call, and closes the socket                      is closed
//
// Both pgx and pgxpool also ping a connection that was idle for a second, before they hand it out.
var documentedDrivers = map[string]sqltest.Kind{
	withPgx:     sqltest.Postgres,
	withPgxpool: sqltest.Postgres,
	withPq:      sqltest.Postgres,
	withMySQL:   sqltest.MariaDB,
}

const defaultPoolSize = 4

// openPool opens the pool of an application. The pool keeps its idle connections, and sets no limit on their age.
func openPool(driver, dsn string, size int) (db *sql.DB, closePool func(), err error) {
	switch driver {
	case withPgxpool:
		return openPgxpool(dsn, size)
	case withPq:
		driver = "postgres" // lib/pq registers this name.
	}

	db, err = sql.Open(driver, dsn)
	if err != nil {
		return nil, nil, err
	}
	db.SetMaxOpenConns(size)
	db.SetMaxIdleConns(size)
	return db, func() { db.Close() }, nil
}

func openPgxpool(dsn string, size int) (db *sql.DB, closePool func(), err error) {
	config, err := pgxpool.ParseConfig(dsn)
	if err != nil {
		return nil, nil, err
	}
	config.MaxConns = int32(size)
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	if err != nil {
		return nil, nil, err
	}

	db = stdlib.OpenDBFromPool(pool)
	closePool = func() {
		db.Close()
		pool.Close()
	}
	return db, closePool, nil
}
