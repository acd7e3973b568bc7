package compare

// This file has the table of bench compare that times the checks of a replica with a database.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
	"rescind/guard"
)

func (c *comparison) measureDatabase(ctx context.Context) error {
	const prefix = "compare.database."
	grid := report.Grid{
		Title: "A replica with PostgreSQL, compared with one in memory and with a blacklist table", Prefix: prefix + "*.",
		Columns: []report.Label{
			{"ns", "ns"}, {"times in memory", "ratio.memory"}, {"requests a second", "per_second"},
			{"statements a second", "statements_per_second"},
		},
		Caption: fmt.Sprintf("%d users have HS256 tokens. A request is the middleware and a handler that reads the "+
			"claims, and a check is Guard.Check alone. A replica with a database reads its log five times a second, "+
			"with or without requests.", c.tokens),
	}
	err := fixture.With("", func(f *fixture.Fixture) error {
		apps, tokens, err := c.databaseApps(ctx, f)
		if err != nil {
			return err
		}
		var steps report.Steps
		for _, kind := range []string{"request", "check"} {
			for _, store := range []report.Label{{"in memory", "memory"}, {"PostgreSQL", "sql"}, {"blacklist", "blacklist"}} {
				key := kind + "." + store[1]
				if a, ok := apps[key]; ok {
					grid.Row(kind+", "+store[0], key)
					steps.Add(key, func() error { return c.sampleStatements(prefix+key+".", a, tokens) })
				}
			}
		}
		return c.r.Interleave(ctx, c.rounds, steps)
	})
	if err != nil {
		return err
	}
	for _, row := range grid.Rows {
		if kind, store, _ := strings.Cut(row[1], "."); store != "memory" {
			c.r.Ratio(prefix+row[1]+".ratio.memory", prefix+row[1]+".ns", prefix+kind+".memory.ns", report.Lower)
		}
	}
	c.r.Grid(grid)
	return nil
}

// databaseApps returns the applications by their keys in figures, and tokens that all of them accept.
func (c *comparison) databaseApps(ctx context.Context, f *fixture.Fixture) (map[string]app, []string, error) {
	signer, err1 := fixture.NewSigner("HS256")
	db, err2 := newDatabase(ctx, f, c.r)
	if err := errors.Join(err1, err2); err != nil {
		return nil, nil, err
	}
	environ, err := replicaVariables(db.environ, true)
	if err != nil {
		return nil, nil, err
	}
	inMemory, err1 := openGuard(ctx, f, signer, []string{"RESCIND_CLUSTER_ALONE=true"})
	inDatabase, err2 := openGuard(ctx, f, signer, environ)
	table, err3 := openBlacklist(ctx, f, environ)
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, nil, err
	}
	apps := map[string]app{
		"request.memory": appOf(inMemory), "request.sql": appOf(inDatabase), "request.blacklist": denylistApp(signer, table),
	}
	tokens := make([]string, c.tokens+loggedOutUsers)
	for i := range tokens {
		if tokens[i], err = logIn(signer, i); err != nil {
			return nil, nil, err
		}
	}
	for _, a := range apps {
		for i := c.tokens; i < len(tokens); i++ {
			if _, err := timeRequests(a.logout, tokens[i:i+1], 1); err != nil {
				return nil, nil, err
			}
		}
	}
	apps["check.memory"], apps["check.sql"] = checkOnly(ctx, inMemory), checkOnly(ctx, inDatabase)
	return apps, tokens[:c.tokens], nil
}

// checkOnly returns an application that does nothing but call Check.
func checkOnly(ctx context.Context, g *guard.Guard) app {
	return app{hello: func(w http.ResponseWriter, r *http.Request) {
		if _, err := g.Check(ctx, r.Header["Authorization"][0][len("Bearer "):]); err != nil {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}}
}

// sampleStatements is like sampleApp, and also records the rates of requests and statements. The replica with a
// database runs throughout, so its reads count in every row.
func (c *comparison) sampleStatements(prefix string, a app, tokens []string) error {
	before, began := statements.Load(), time.Now()
	requests, err := c.sampleApp(prefix+"ns", a, atRandom(tokens))
	seconds := time.Since(began).Seconds()
	c.r.Sample(prefix+"per_second", float64(requests)/seconds)
	if !strings.HasSuffix(prefix, ".memory.") {
		c.r.Sample(prefix+"statements_per_second", float64(statements.Load()-before)/seconds)
	}
	return err
}
