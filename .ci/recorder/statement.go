//go:build ignore

// This file extends main.go for the releases whose lists state how each issuer's records are filed. An application with
// the issuer name "former" and the UserClaim "uid" bans the user "mallory". It then takes the name "shop", keeps
// "former" as an alias, gets a refresh window, and bans the user "eve". The lifetime is an hour.
//
// The zip file gets these entries:
//
//	statement/data/           the data directory of that application
//	statement/shared-log/     the store of a NATS server with the shared log of another one
//	statement/NAME.sql        the output of pg_dump or mariadb-dump, for the stores "postgres" and "mariadb"
//	statement/NAME.json       the type windowHistory, for those stores and for "data" and "shared-log"
//	statement/first-window/   the data directory of an application that has only ever run as "shop", with the window
package main

import (
	"encoding/base64"
	"encoding/json"
	"path/filepath"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cluster"
	"rescind/guard"
	"rescind/guard/sqlguard"
	"rescind/internal/testing/sqltest"
)

// windowHistory brackets the time since which the application has had its refresh window.
type windowHistory struct{ Before, After time.Time }

// guardOpener starts a guard on the list that is being recorded.
type guardOpener func(guard.Config) *guard.Guard

func init() {
	slowRecorders = append(slowRecorders, func(dir string) {
		time.Sleep(45 * time.Second) // By then the other recorders only wait.
		statementFiles(filepath.Join(dir, "statement"))
	})
}

func statementFiles(dir string) {
	withMember(cluster.Config{DataDir: filepath.Join(dir, "data")}, func(open guardOpener) {
		recordRename(dir, "data", open)
	})
	withMember(cluster.Config{DataDir: filepath.Join(dir, "first-window")}, func(open guardOpener) {
		stateAndBan(open, shopSettings(), "eve")
	})

	url, stop := startNATS(filepath.Join(dir, "shared-log"))
	inSharedLog := cluster.Config{
		NATS:      &cluster.NATS{URL: url},
		SharedLog: &cluster.SharedLog{MaxBytes: 16 << 20, DangerouslyAssumeSync: true},
	}
	withMember(inSharedLog, func(open guardOpener) { recordRename(dir, "shared-log", open) })
	stop()

	recordRenameInDatabase(dir, sqltest.Postgres, "pgx")
	recordRenameInDatabase(dir, sqltest.MariaDB, "mysql")
}

func withMember(cfg cluster.Config, record func(guardOpener)) {
	cfg.MaxLifetime = time.Hour
	node := openMember(cfg)
	record(func(cfg guard.Config) *guard.Guard { return must(guard.New(ctx, node, cfg)) })
	check(node.Close())
}

func recordRenameInDatabase(dir string, kind sqltest.Kind, driver string) {
	database, application, stop := startApplicationDatabase(kind, driver)
	defer stop()
	recordRename(dir, string(kind), func(cfg guard.Config) *guard.Guard {
		cfg.DB = application.DB
		cfg.Getenv = environment(map[string]string{
			"RESCIND_CLUSTER_KEY":       base64.StdEncoding.EncodeToString(clusterKey),
			"RESCIND_STORE_EMPTY_UNTIL": time.Now().Add(time.Hour).Format(time.RFC3339),
		})
		return must(sqlguard.Open(ctx, cfg))
	})
	writeFile(filepath.Join(dir, string(kind)+".sql"), []byte(must(database.Dump())))
}

func recordRename(dir, store string, open guardOpener) {
	stateAndBan(open, formerSettings(), "mallory")
	history := windowHistory{Before: time.Now()}

	time.Sleep(time.Second) // A window is dated in whole seconds.
	stateAndBan(open, shopSettings(), "eve")
	history.After = time.Now()
	writeFile(filepath.Join(dir, store+".json"), must(json.Marshal(history)))
}

func formerSettings() guard.Config {
	cfg := guard.Config{Secret: guardSecret, Lifetime: time.Hour, UserClaim: "uid", Logger: quiet}
	cfg.Issuer.Issuer = "former"
	return cfg
}

func shopSettings() guard.Config {
	cfg := formerSettings()
	cfg.Issuer.Issuer = "shop"
	cfg.Issuer.IssuerAliases = []string{"former"}
	cfg.Issuer.RefreshWindow = 50 * time.Minute
	return cfg
}

// stateAndBan lets a guard check a token first, because only then does it state its issuer.
func stateAndBan(open guardOpener, cfg guard.Config, user string) {
	g := open(cfg)
	now := time.Now()
	claims := jwt.MapClaims{
		"iss": cfg.Issuer.Issuer, "uid": user, "sid": "phone", "iat": now.Unix(), "exp": now.Add(lifetime).Unix(),
	}
	must(g.Check(ctx, must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(guardSecret))))
	check(g.Suspend(ctx, user))
	check(g.Close())
}
