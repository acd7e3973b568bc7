//go:build ignore

// This file extends main.go for the releases that give a new list in a store a start time, and that record a raise of
// its lifetime. In each store, one member creates a list, and a second one raises the lifetime to an hour.
//
// The zip file gets these entries:
//
//	creation/data/         the data directory of such a list
//	creation/shared-log/   the store of a NATS server with the shared log of another one
//	creation/NAME.sql      the output of pg_dump or mariadb-dump, for the stores "postgres" and "mariadb"
//	creation/NAME.json     the type listHistory, for those stores and for "data" and "shared-log"
package main

import (
	"database/sql"
	"encoding/json"
	"path/filepath"
	"time"

	"rescind/cluster"
	"rescind/internal/testing/sqltest"
)

const raisedLifetime = time.Hour

// listHistory says when a list has started, and brackets the raise of its lifetime.
type listHistory struct{ Start, BeforeRaise, AfterRaise time.Time }

func creationFiles(dir string) {
	dir = filepath.Join(dir, "creation")
	recordHistory(dir, "data", cluster.Config{DataDir: filepath.Join(dir, "data")})

	url, stop := startNATS(filepath.Join(dir, "shared-log"))
	defer stop()
	recordHistory(dir, "shared-log", cluster.Config{
		NATS:      &cluster.NATS{URL: url},
		SharedLog: &cluster.SharedLog{MaxBytes: 16 << 20, DangerouslyAssumeSync: true},
	})
}

func init() {
	slowRecorders = append(slowRecorders, func(dir string) {
		time.Sleep(time.Minute) // By then the other recorders only wait.
		recordDatabaseHistory(filepath.Join(dir, "creation"), sqltest.Postgres, "pgx")
		recordDatabaseHistory(filepath.Join(dir, "creation"), sqltest.MariaDB, "mysql")
	})
}

func recordDatabaseHistory(dir string, kind sqltest.Kind, driver string) {
	server := must(sqltest.Start(kind))
	defer server.Stop()
	database := must(server.NewDatabase())
	db := must(sql.Open(driver, database.DSN()))
	defer db.Close()

	recordHistory(dir, string(kind), cluster.Config{SQL: db})
	writeFile(filepath.Join(dir, string(kind)+".sql"), []byte(must(database.Dump())))
}

func recordHistory(dir, store string, cfg cluster.Config) {
	cfg.EmptyUntil = time.Now().AddDate(-1, 0, 0) // This time has no effect.
	cfg.RememberLifetime = true
	first := openMember(cfg)
	history := listHistory{Start: first.ListStart(), BeforeRaise: time.Now()}
	check(first.Close())

	time.Sleep(time.Second) // A raise is dated in whole seconds.
	cfg.MaxLifetime = raisedLifetime
	second := openMember(cfg)
	history.AfterRaise = time.Now()
	check(second.Close())
	writeFile(filepath.Join(dir, store+".json"), must(json.Marshal(history)))
}
