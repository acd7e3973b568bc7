package compare

// This file has the table of lab compare that times the checks of a replica with a database.

import (
	"context"
	"errors"
	"fmt"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
)

func (c *comparison) measureDatabase(ctx context.Context) error {
	const prefix = "compare.database.request."
	grid := report.Grid{
		Title: "A replica with PostgreSQL, compared with one in memory and with a blacklist table", Prefix: prefix + "*.",
		Columns: []report.Label{{"ns", "ns"}, {"times in memory", "ratio.memory"}},
		Caption: fmt.Sprintf("%d users have HS256 tokens. A request is the middleware and a handler that reads the "+
			"claims.", c.tokens),
	}
	err := fixture.With("", func(f *fixture.Fixture) error {
		apps, tokens, err := c.databaseApps(ctx, f)
		if err != nil {
			return err
		}
		var steps report.Steps
		for _, store := range []report.Label{{"in memory", "memory"}, {"PostgreSQL", "sql"}, {"blacklist", "blacklist"}} {
			key := store[1]
			grid.Row(store[0], key)
			steps.Add(key, func() error { return c.sampleApp(prefix+key+".ns", apps[key], atRandom(tokens)) })
		}
		return c.r.Interleave(ctx, c.rounds, steps)
	})
	if err != nil {
		return err
	}
	for _, key := range []string{"sql", "blacklist"} {
		c.r.Ratio(prefix+key+".ratio.memory", prefix+key+".ns", prefix+"memory.ns")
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
	apps := map[string]app{"memory": appOf(inMemory), "sql": appOf(inDatabase), "blacklist": denylistApp(signer, table)}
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
	return apps, tokens[:c.tokens], nil
}
