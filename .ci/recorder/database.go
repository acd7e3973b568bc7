//go:build ignore

// This file extends main.go for the releases that store their list in a database. It runs real servers. The tables of
// each server get these rows, in this order:
//
//   - every record and claim of recordList, and the first round of the sessions of sessions.go;
//   - a compaction's copy of the list, after which the replica deletes the earlier rows;
//   - the second round of the sessions, which advances the counters in the copy;
//   - the starts and the registrations of two replicas with a rotated key, and one logout from each of them.
//
// The zip file gets these entries for each of the stores "postgres" and "mariadb":
//
//	database/NAME.sql    the output of pg_dump or mariadb-dump, taken while the two replicas run
//	database/NAME.json   the type databaseFacts
//	guard/NAME.json      see guard.go
//	sessions/NAME.json   see sessions.go
package main

import (
	"bytes"
	"database/sql"
	"encoding/json"
	"fmt"
	"log"
	"path/filepath"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"

	"rescind"
	"rescind/cluster"
	"rescind/internal/protocol/keys"
	"rescind/internal/testing/sqltest"
)

// databaseFacts is what a test needs to know besides the dump.
type databaseFacts struct {
	Key      []byte   // This is the content of cluster.key after the rotation.
	Ended    []string // These values of jti were logged out under the rotated key.
	Versions []string // These are the versions of receipts from each process run.
}

func init() {
	slowRecorders = append(slowRecorders,
		func(dir string) { recordDatabase(dir, sqltest.Postgres, "pgx") },
		func(dir string) { recordDatabase(dir, sqltest.MariaDB, "mysql") })
}

func recordDatabase(dir string, kind sqltest.Kind, driver string) {
	server := must(sqltest.Start(kind))
	defer server.Stop()
	database := must(server.NewDatabase())
	db := must(sql.Open(driver, database.DSN()))
	defer db.Close()
	store := string(kind)

	cfg := cluster.Config{SQL: db, Gossip: &cluster.Gossip{Bind: "127.0.0.1:0"}}
	cfg.RememberLifetime = true
	first := openMember(cfg)
	c := logIn(first)
	c.refresh(0)
	recordList(first, store)
	var facts databaseFacts
	for range 150 { // The log grows and the list does not, so the replica compacts the log.
		facts.Versions = []string{logOut(first, "repeated")}
	}
	c.refresh(1)
	c.finish(dir, store)
	awaitCompaction(db)
	check(first.Close())

	rotated := keys.Ring{Secrets: [][]byte{clusterKey, bytes.Repeat([]byte{9}, 32)}, Retired: 1, Current: 1}
	facts.Key = rotated.Text()
	cfg.Key = facts.Key
	for _, name := range []string{"n1", "n2"} {
		cfg.Name = name
		node := openMember(cfg)
		defer node.Close()
		id := "ended at " + name
		facts.Ended = append(facts.Ended, id)
		facts.Versions = append(facts.Versions, logOut(node, id))
	}
	writeFile(filepath.Join(dir, "database", store+".sql"), []byte(must(database.Dump())))
	writeFile(filepath.Join(dir, "database", store+".json"), must(json.Marshal(facts)))
}

func logOut(node *cluster.Node, id string) (version string) {
	key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: issuer, ID: id}
	return must(node.Revoke(ctx, rescind.Revocation{Key: key}, rescind.AckLocal)).Version
}

// awaitCompaction waits until the first rows of the log have been deleted.
func awaitCompaction(db *sql.DB) {
	for range 30 {
		var first int
		check(db.QueryRow("SELECT MIN(seq) FROM rescind_log").Scan(&first))
		if first > 1 {
			fmt.Println("the compacted log begins at row", first)
			return
		}
		time.Sleep(time.Second)
	}
	log.Fatal("the replica has not compacted the log")
}
