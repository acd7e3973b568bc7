//go:build ignore

// This file extends main.go for the releases that have package guard/sessions. An application without any variable
// opens a new database, and so stores its cluster key and its settings there. Its users then log in, refresh and log
// out in each way.
//
// The zip file gets these entries for each of the stores "postgres" and "mariadb":
//
//	logins/NAME.sql    the output of pg_dump or mariadb-dump, taken while the application runs
//	logins/NAME.json   an object of the type login for each user, whose name says what has happened to the session
package main

import (
	"database/sql"
	"encoding/json"
	"path/filepath"
	"time"

	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/guard/sqlguard"
	"rescind/internal/testing/sqltest"
)

// betweenRefreshes is long enough for every release to rotate a refresh token again.
const betweenRefreshes = 11 * time.Second

// login is the first session of a user.
type login struct {
	Tokens []sessions.Tokens  // These are the results of the login and of each refresh.
	Listed []sessions.Session // These are the user's live sessions at the end.
}

// startApplicationDatabase starts a server with an empty database, and returns the application's settings for it.
func startApplicationDatabase(kind sqltest.Kind, driver string) (_ *sqltest.Database, _ guard.Config, stop func()) {
	server := must(sqltest.Start(kind))
	database := must(server.NewDatabase())
	db := must(sql.Open(driver, database.DSN()))

	cfg := guard.Config{Secret: guardSecret, Lifetime: time.Hour, UserClaim: "uid", DB: db, Logger: quiet}
	cfg.Issuer.Issuer = issuer
	cfg.Getenv = func(string) string { return "" }
	return database, cfg, func() {
		db.Close()
		server.Stop()
	}
}

func recordLogins(dir string, kind sqltest.Kind, driver string) {
	database, cfg, stop := startApplicationDatabase(kind, driver)
	defer stop()
	g := must(sqlguard.Open(ctx, cfg))
	defer g.Close()

	logins := useSessions(g)
	writeFile(filepath.Join(dir, "logins", string(kind)+".sql"), []byte(must(database.Dump())))
	writeFile(filepath.Join(dir, "logins", string(kind)+".json"), must(json.Marshal(logins)))
}

func useSessions(g *guard.Guard) map[string]*login {
	m := must(sessions.New(ctx, g, sessions.Config{MaxPerUser: 1}))
	options := sessions.Options{Device: "Zoë's 📱", IP: "2001:db8::1", Claims: map[string]any{"tenant": "acme"}}
	logins := map[string]*login{}
	for _, user := range []string{
		"new", "refreshed once", "refreshed twice", "forced to refresh",
		"ended", "logged out", "logged out everywhere", "displaced",
	} {
		logins[user] = &login{Tokens: []sessions.Tokens{must(m.Login(ctx, user, options))}}
	}

	logins["refreshed once"].refresh(m)
	logins["refreshed twice"].refresh(m)
	time.Sleep(betweenRefreshes)
	logins["refreshed twice"].refresh(m)

	check(m.ForceRefresh(ctx, "forced to refresh"))
	check(m.End(ctx, "ended", logins["ended"].Tokens[0].SessionID))
	check(g.LogoutToken(ctx, logins["logged out"].Tokens[0].RefreshToken))
	check(g.LogoutUser(ctx, "logged out everywhere"))
	must(m.Login(ctx, "displaced", options))

	for user, l := range logins {
		l.Listed = must(m.List(ctx, user))
	}
	return logins
}

func (l *login) refresh(m *sessions.Manager) {
	newest := l.Tokens[len(l.Tokens)-1]
	l.Tokens = append(l.Tokens, must(m.Refresh(ctx, newest.RefreshToken)))
}
