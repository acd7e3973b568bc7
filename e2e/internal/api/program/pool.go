package main

import (
	"context"
	"database/sql"

	_ "github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	_ "github.com/lib/pq"

	"rescind/cmd/node/e2e/internal/api"
)

// openPool opens the pool of an application. The pool keeps its idle connections, and sets no limit on their age.
func openPool(driver, dsn string, size int) (db *sql.DB, closePool func(), err error) {
	switch driver {
	case api.Pgxpool:
		return openPgxpool(dsn, size)
	case api.Pq:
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
