//go:build ignore

// This file extends logins.go for the releases whose settings say which claims a guard needs. The application allows
// refresh tokens without sid, and ignores auth_time.
//
// The zip file gets this entry for each of the stores "postgres" and "mariadb":
//
//	claims/NAME.sql    the output of pg_dump or mariadb-dump, taken after the application has checked a token
package main

import (
	"path/filepath"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard/sqlguard"
	"rescind/internal/testing/sqltest"
)

func init() {
	slowRecorders = append(slowRecorders, func(dir string) {
		time.Sleep(80 * time.Second) // By then the other recorders only wait.
		recordClaims(dir, sqltest.Postgres, "pgx")
		recordClaims(dir, sqltest.MariaDB, "mysql")
	})
}

func recordClaims(dir string, kind sqltest.Kind, driver string) {
	database, cfg, stop := startApplicationDatabase(kind, driver)
	defer stop()
	cfg.AllowMissing = []string{"sid"}
	cfg.Issuer.IgnoreAuthTime = true
	g := must(sqlguard.Open(ctx, cfg))

	now := time.Now()
	claims := jwt.MapClaims{"iss": issuer, "uid": "alice", "iat": now.Unix(), "exp": now.Add(time.Minute).Unix()}
	must(g.Check(ctx, must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(guardSecret))))
	check(g.Close())
	writeFile(filepath.Join(dir, "claims", string(kind)+".sql"), []byte(must(database.Dump())))
}
