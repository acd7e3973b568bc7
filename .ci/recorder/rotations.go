//go:build ignore

// This file extends logins.go for the releases whose sessions date each rotation in the row's salt. That date
// matters for ten seconds only, so these sessions get a database of their own, which is dumped right after them.
//
// The zip file gets these entries for each of the stores "postgres" and "mariadb":
//
//	rotations/NAME.sql    the output of pg_dump or mariadb-dump
//	rotations/NAME.json   the type rotations
package main

import (
	"encoding/json"
	"log"
	"path/filepath"
	"time"

	"rescind/guard/sessions"
	"rescind/guard/sqlguard"
	"rescind/internal/testing/sqltest"
)

// rotations is what a test needs to know besides the dump.
type rotations struct {
	At     time.Time         // The last rotation had ended by this time.
	Logins map[string]*login // The user's name says what has happened to the session.
}

func init() {
	slowRecorders = append(slowRecorders, func(dir string) {
		time.Sleep(time.Minute) // By then the other recorders only wait, and cannot delay a burst.
		recordRotations(dir, sqltest.Postgres, "pgx")
		recordRotations(dir, sqltest.MariaDB, "mysql")
	})
}

func recordRotations(dir string, kind sqltest.Kind, driver string) {
	database, cfg, stop := startApplicationDatabase(kind, driver)
	defer stop()
	g := must(sqlguard.Open(ctx, cfg))
	defer g.Close()
	m := must(sessions.New(ctx, g, sessions.Config{}))

	logins := map[string]*login{}
	for _, user := range []string{"rotated twice", "overtaken", "phone"} {
		options := sessions.Options{NoCookie: user == "phone"}
		logins[user] = &login{Tokens: []sessions.Tokens{must(m.Login(ctx, user, options))}}
		logins[user].refresh(m)
	}
	time.Sleep(betweenRefreshes)

	began := time.Now()
	logins["rotated twice"].refresh(m)

	// A burst that begins with a retry rotates the token while other requests with the first token are on their way.
	overtaken := logins["overtaken"]
	must(m.Refresh(ctx, overtaken.Tokens[0].RefreshToken))
	overtaken.refresh(m)

	recorded := rotations{At: time.Now(), Logins: logins}
	if recorded.At.Sub(began) > 3*time.Second {
		log.Fatal("the machine is too busy to record a burst of refreshes")
	}
	writeFile(filepath.Join(dir, "rotations", string(kind)+".sql"), []byte(must(database.Dump())))
	writeFile(filepath.Join(dir, "rotations", string(kind)+".json"), must(json.Marshal(recorded)))
}
