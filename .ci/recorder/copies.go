//go:build ignore

// This file extends logins.go for the releases that mark a parent's settings. A login service has a follower. A script
// with only the secret then suspends the user "mallory" under the application's name. Up to release 0.14, it also
// stores a copy of that ban under the default name.
//
// The zip file gets this entry for each of the stores "postgres" and "mariadb":
//
//	copies/NAME.sql    the output of pg_dump or mariadb-dump, taken after the script has ended
package main

import (
	"encoding/base64"
	"log"
	"path/filepath"
	"strings"
	"time"

	"rescind/follow/stream"
	"rescind/guard"
	"rescind/guard/auto"
	"rescind/guard/followguard"
	"rescind/guard/sqlguard"
	"rescind/internal/testing/proc"
	"rescind/internal/testing/sqltest"
)

func init() {
	slowRecorders = append(slowRecorders, func(dir string) {
		recordCopies(dir, sqltest.Postgres, "pgx")
		recordCopies(dir, sqltest.MariaDB, "mysql")
	})
}

func recordCopies(dir string, kind sqltest.Kind, driver string) {
	database, cfg, stop := startApplicationDatabase(kind, driver)
	defer stop()
	key := base64.StdEncoding.EncodeToString(clusterKey)
	address := must(proc.FreeAddr())
	cfg.Getenv = environment(map[string]string{
		"RESCIND_CLUSTER_KEY":   key,
		"RESCIND_GOSSIP_OFF":    "true",
		"RESCIND_FOLLOW_LISTEN": address,
	})
	parent := must(auto.Open(ctx, cfg))
	defer parent.Close()

	ofFollower := cfg
	ofFollower.DB = nil
	ofFollower.Getenv = environment(map[string]string{
		"RESCIND_CLUSTER_FOLLOW": address,
		"RESCIND_FOLLOW_KEY":     stream.DeriveKeys(clusterKey, "rescind").FollowerText(),
	})
	follower := must(followguard.Open(ctx, ofFollower))
	defer follower.Close()
	awaitParentsRow(database)

	script := must(sqlguard.Open(ctx, guard.Config{
		Secret:   cfg.Secret,
		Lifetime: cfg.Lifetime,
		DB:       cfg.DB,
		Logger:   quiet,
		Getenv:   environment(map[string]string{"RESCIND_CLUSTER_KEY": key}),
	}))
	check(script.Suspend(ctx, "mallory"))
	check(script.Close())
	writeFile(filepath.Join(dir, "copies", string(kind)+".sql"), []byte(must(database.Dump())))
}

func awaitParentsRow(database *sqltest.Database) {
	for range 60 {
		if strings.Contains(must(database.Admin("SELECT claims FROM rescind_settings")), `"parent"`) {
			return
		}
		time.Sleep(time.Second)
	}
	log.Fatal("the login service has not marked its settings as a parent's")
}
