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
	"rescind/guard/sqlguard"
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
	results := map[setUp]result{}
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
			played := play(t, s, template.clone(t))
			if got, want := gridOf(played), gridIn(string(golden), s); got != want && !rewrites {
				t.Errorf("the results are\n%s\nbut %s has\n%s", got, path, want)
			}
			if played.refused != "" && s.hasOneConfig() {
				t.Errorf("%s is refused, although all programs share one Config", played.refused)
			}
			for _, c := range slices.Concat(played.rows...) {
				if promise := c.brokenPromise(s); promise != "" {
					t.Errorf("%s; but after a ban by %s, %s has the result %s for %q: %s",
						promise, c.banner.label, c.by.label, c.outcome, c.action, c.reply.text)
				}
			}

			mu.Lock()
			defer mu.Unlock()
			results[s] = played
		})
	}
}

// brokenPromise returns the promise that a cell of s breaks, or "". No golden file excuses that.
func (c *cell) brokenPromise(s setUp) string {
	isFalse := c.outcome != works && c.outcome != fails && c.outcome != notPlayed
	switch {
	case s.hasOneConfig() && c.outcome != works:
		return "programs that share one Config never fail"
	case isFalse && !s.looksCorrect() && !c.isKnownMiss(s):
		return "a call works or fails"
	}
	return ""
}

// isKnownMiss reports whether c may have a wrong result, although its set-up does not look correct.
func (c *cell) isKnownMiss(s setUp) bool {
	// A guard that the server's name has shut out accepts no token, but still answers look-ups under its own name.
	isShutOut := s.fleet == served && s.isSecondFirst
	return isShutOut && c.by.column == "Sa" && c.outcome == wrongLookUp
}

// play plays a set-up. Guards in this process get a virtual clock, which stands still while the database works. Their
// waits then cost nothing, and a busy machine does not move two bans apart.
func play(t *testing.T, s setUp, db *sqltest.Database) (played result) {
	playIn := func(t *testing.T) {
		running := &site{T: t, setUp: s, db: db, pool: openPool(t, db)}
		running.pool.SetMaxOpenConns(2 * cellsAtOnce) // The commands share this pool.
		running.pool.SetMaxIdleConns(2 * cellsAtOnce)
		played = running.play()
	}
	if s.fleet == inProcess {
		inVirtualTime(t, playIn)
	} else {
		playIn(t)
	}
	return played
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
	g, err := sqlguard.Open(t.Context(), configOf(t, db, named.settings))
	launch.Must(t, err)
	launch.Must(t, g.Close())
	_, err = db.Admin("DELETE FROM rescind_settings")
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
