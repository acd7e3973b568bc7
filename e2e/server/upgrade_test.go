package server

import (
	"net/http"
	"os"
	"slices"
	"testing"

	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/sqltest"
)

// upgradeEmptyLists changes the release of lists without a single logout, which look most like new ones. A user who has
// logged in under the first release must stay logged in.
func upgradeEmptyLists(t *testing.T, old, next string) {
	for name, store := range map[string]struct {
		database sqltest.Kind
		settings []string
		isAlone  bool
	}{
		"named":      {settings: namedMembers},
		"open":       {settings: []string{"--checks.on-stale", "serve"}},
		"alone":      {isAlone: true},
		"shared log": {settings: sharedLog},
		"PostgreSQL": {database: sqltest.Postgres},
		"MariaDB":    {database: sqltest.MariaDB},
	} {
		run := func(steps string, test func(*cluster, func(string, ...*site.Node))) {
			t.Run("empty list/"+name+"/"+steps, func(t *testing.T) {
				t.Parallel()
				count, config := drillMembers, site.Config{Database: store.database, Gossip: !store.isAlone}
				if store.isAlone {
					count = 1
				}
				c := newCluster(t, count, config)
				if slices.Equal(store.settings, sharedLog) {
					c.Env = append(c.Env, c.AddNATS(jetStream(t)).Variable())
				}
				for _, n := range c.nodes {
					n.Args = store.settings
				}
				test(c, func(program string, nodes ...*site.Node) {
					c.Program.Path = program
					c.Run(nodes...)
					c.newSession("ada")
					for _, token := range c.Good() {
						c.AwaitStatus(token, http.StatusOK, c.nodes...)
					}
				})
			})
		}

		run("all at once", func(c *cluster, start func(string, ...*site.Node)) {
			for _, program := range []string{old, next, old, next} {
				start(program, c.nodes...)
				stopAll(c.nodes)
			}
		})
		run("created by this release", func(c *cluster, start func(string, ...*site.Node)) {
			for _, program := range []string{next, old, next} {
				start(program, c.nodes...)
				stopAll(c.nodes)
			}
		})
		if store.isAlone {
			continue
		}
		run("onto new machines", func(c *cluster, start func(string, ...*site.Node)) {
			start(old, c.nodes...)
			for _, n := range c.nodes {
				n.Stop()
				c.Must(os.RemoveAll(dataDir(n)))
				start(next, n)
			}
		})
	}
}

func stopAll(nodes []*site.Node) {
	for _, n := range nodes {
		n.Stop()
	}
}
