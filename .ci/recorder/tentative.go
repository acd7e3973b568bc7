//go:build ignore

// This file extends logins.go for the releases that mark a script's settings as tentative. A script with all of the
// application's settings opens a new database, and suspends the user "mallory" before any service has started.
//
// The zip file gets this entry for each of the stores "postgres" and "mariadb":
//
//	tentative/NAME.sql    the output of pg_dump or mariadb-dump, taken after the script has ended
package main

import (
	"log"
	"path/filepath"
	"strings"

	"rescind/guard/sqlguard"
	"rescind/internal/testing/sqltest"
)

func init() {
	slowRecorders = append(slowRecorders, func(dir string) {
		recordTentative(dir, sqltest.Postgres, "pgx")
		recordTentative(dir, sqltest.MariaDB, "mysql")
	})
}

func recordTentative(dir string, kind sqltest.Kind, driver string) {
	database, cfg, stop := startApplicationDatabase(kind, driver)
	defer stop()
	g := must(sqlguard.Open(ctx, cfg))
	check(g.Suspend(ctx, "mallory"))
	check(g.Close())

	dump := must(database.Dump())
	if !strings.Contains(dump, "tentative") {
		log.Fatal("the script has left no tentative settings")
	}
	writeFile(filepath.Join(dir, "tentative", string(kind)+".sql"), []byte(dump))
}
