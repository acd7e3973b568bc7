package bans

import (
	"flag"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/sqltest"
)

var (
	runsAll  = flag.Bool("bans.all", false, "run every set-up, on PostgreSQL and on MariaDB")
	updates  = flag.Bool("bans.update", false, "rewrite each golden file whose set-ups have all run")
	previous = flag.String("bans.previous", "", "a directory with the programs rescind and service of the last release")
)

func TestMain(m *testing.M) { launch.Main(m, 2) }

func TestBans(t *testing.T) {
	t.Parallel()
	kinds := []sqltest.Kind{sqltest.Postgres}
	if *runsAll {
		kinds = append(kinds, sqltest.MariaDB)
	}
	for _, kind := range kinds {
		t.Run(string(kind), func(t *testing.T) {
			template := newTemplate(t, kind)
			for _, name := range slices.Sorted(maps.Keys(matrices)) {
				t.Run(name, func(t *testing.T) { testMatrix(t, template, name) })
			}
		})
	}
}

// testMatrix plays the set-ups of one golden file.
func testMatrix(t *testing.T, template template, name string) {
	t.Parallel()
	setUps := matrices[name]
	if setUps[0].fleet.needsLastRelease() && *previous == "" {
		t.Skip("the test needs -bans.previous")
	}
	path := filepath.Join("testdata", name+".txt")
	golden, err := os.ReadFile(path)
	launch.Must(t, err)
	rewrites := *updates && template.kind == sqltest.Postgres

	var mu sync.Mutex // mu guards results.
	results := map[setUp][]row{}
	t.Cleanup(func() {
		if rewrites && !t.Failed() && len(results) == len(setUps) {
			launch.Must(t, os.WriteFile(path, []byte(goldenOf(setUps, results)), 0o644))
		}
	})

	for _, s := range setUps {
		if !*runsAll && !s.isInShortRun() {
			continue
		}
		t.Run(s.testName(), func(t *testing.T) {
			t.Parallel()
			rows := play(t, s, template.clone(t))
			if got, want := gridOf(rows), gridIn(string(golden), s); got != want && !rewrites {
				t.Errorf("the results are\n%s\nbut %s has\n%s", got, path, want)
			}
			for _, c := range slices.Concat(rows...) {
				if promise := c.brokenPromise(s); promise != "" {
					t.Errorf("%s; but after a ban by %s, %s has the result %s for %q: %s",
						promise, c.banner.label, c.by.label, c.mark(), c.action, c.reply.text)
				}
			}

			mu.Lock()
			defer mu.Unlock()
			results[s] = rows
		})
	}
}

// brokenPromise returns the promise that a cell of s breaks, or "". No golden file excuses that.
func (c *cell) brokenPromise(s setUp) string {
	isFalse := c.outcome == tokenPasses || c.outcome == staysBanned || c.outcome == wrongLookUp
	isByAPI := c.by.column == "Ag" || c.by.column == "Aa"
	switch {
	case s.hasOneConfig() && c.mark() != string(works):
		return "programs that share one Config never fail or warn"
	case c.outcome == staysBanned && (isByAPI || c.by.column == c.banner.column):
		return "the API, and whoever has made a ban, can lift or shorten all of its copies"
	case isFalse && !c.by.isMethod && !c.reply.isAboutNames():
		return "an admin API or a command warns of a false success"
	}
	return ""
}

// play plays a set-up. Guards in this process get a virtual clock, which stands still while the database works. Their
// waits then cost nothing, and a busy machine does not move two bans apart.
func play(t *testing.T, s setUp, db *sqltest.Database) (rows []row) {
	playIn := func(t *testing.T) {
		running := &site{T: t, setUp: s, db: db, pool: openPool(t, db)}
		rows = running.play()
	}
	if s.fleet == inProcess {
		inVirtualTime(t, playIn)
	} else {
		playIn(t)
	}
	return rows
}

func inVirtualTime(t *testing.T, test func(*testing.T)) {
	now := time.Now()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(now)) // The virtual clock begins in the year 2000.
		test(t)
	})
}

// template is the dump of a list without settings. A guard that finds no tables would wait for a restore.
type template struct {
	kind sqltest.Kind
	dump string
}

func newTemplate(t *testing.T, kind sqltest.Kind) template {
	db := sqltest.New(t, kind)
	launch.Must(t, openGuard(t, db, named.settings).Close())
	_, err := db.Admin("DELETE FROM rescind_settings")
	launch.Must(t, err)

	dump, err := db.Dump()
	launch.Must(t, err)
	return template{kind: kind, dump: dump}
}

func (from template) clone(t *testing.T) *sqltest.Database {
	db := sqltest.New(t, from.kind)
	_, err := db.Admin(from.dump)
	launch.Must(t, err)
	return db
}
