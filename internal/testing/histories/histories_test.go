package histories_test

// This test plays random histories of releases against real guards, which share a model of the database in virtual
// time. releases_test.go has the steps, platform_test.go rolls them out, oracle_test.go judges the tokens, and
// earlier_test.go writes the lists of earlier releases. Nothing in them asks package filing.
//
// It checks that
//
//  1. no ended token passes, unless a declaration has given it up,
//  2. no program opens and then refuses good tokens,
//  3. each procedure of the manual starts at once, and logs nobody out, and
//  4. each refused start names a cure, after which the program serves.
//
// To replay a history with its log, pass -histories.first N -histories 1.

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	_ "rescind/internal/testing/cleanenv" // No variable of the shell changes a test.
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqlmodel"
)

var (
	historyCount = flag.Int("histories", fixtures.Sample(8, 40), "how many histories of releases to play")
	firstHistory = flag.Int("histories.first", 1, "the seed of the first history")
)

// history is one application with its list.
type history struct {
	*testing.T
	random   *rand.Rand
	database *sqlmodel.Database
	oracle   oracle
	tally    *tally
	began    time.Time
	story    []string // These lines are printed if the history fails.

	services []*service // The first is the API.
	present  release
	incoming release   // This release is being rolled out. Between rollouts, it is the present one.
	past     []release // These releases have served, and the last is present.
	serial   int       // This is the number of the latest new name, secret or user.

	hasAdopted bool // A service without a name has served.

	hasServedLikeAScript bool // See service.isLikeAScript.
}

// tally counts what the histories have done. It is safe for concurrent use.
type tally struct {
	mu     sync.Mutex // mu guards counts.
	counts map[string]int
}

func (t *tally) add(what string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts[what]++
}

func TestHistoriesOfReleases(t *testing.T) {
	done := &tally{counts: map[string]int{}}
	for seed := *firstHistory; seed < *firstHistory+*historyCount; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				random := rand.New(rand.NewPCG(uint64(seed), 0))
				h := &history{T: t, random: random, database: new(sqlmodel.Database), tally: done, began: time.Now()}
				h.play()
			})
		})
	}
	for _, what := range slices.Sorted(maps.Keys(done.counts)) {
		t.Logf("%7d: %s", done.counts[what], what)
	}
}

func (h *history) play() {
	h.begin()

	var plan []step // These are the remaining rollouts of a procedure.
	var last step
	for range 3 + h.random.IntN(3) {
		switch {
		case len(h.past) > 1 && last.label != rollBackLabel && h.oneIn(4):
			plan = []step{h.rollBack(last)}
		case len(plan) == 0:
			plan = h.nextSteps()
		}

		last, plan = plan[0], plan[1:]
		if wasCured := h.rollOut(last); wasCured {
			last.canRollBack = false
			plan = nil
		}
		if len(h.services) == 1 && h.oneIn(6) {
			h.addService()
		}
		if h.oneIn(6) {
			h.runScript()
		}
	}
}

// begin starts the first release, on a new list or on that of an earlier release of Rescind.
func (h *history) begin() {
	h.present = h.firstRelease()
	h.services = []*service{h.newService(api)}
	if h.oneIn(3) {
		h.services = append(h.services, h.newService(pick(h, windowless, unnamed)))
	}

	first := step{label: "begin on a new list", release: h.present, mustStart: true}
	if earlier := pick(h, "", "", "0.14", "0.15"); earlier != "" {
		h.serveEarlierRelease(earlier)
		// That release has left no evidence, so the first upgraded service must be one that looks like a script.
		isUnlike := func(s *service) bool { return !s.isLikeAScript(h.present) }
		h.hasServedLikeAScript = !slices.ContainsFunc(h.services, isUnlike)
		time.Sleep(pick(h, 0, 15*time.Minute)) // The short tokens then depend on the window.
		first.label = "upgrade from " + earlier
		if h.oneIn(2) {
			first = h.nextSteps()[0]
			first.label = "upgrade from " + earlier + " with a change"
		}
	}
	h.rollOut(first)
}

func (h *history) oneIn(n int) bool { return h.random.IntN(n) == 0 }

func pick[T any](h *history, choices ...T) T { return choices[h.random.IntN(len(choices))] }

func (h *history) fresh(prefix string) string {
	h.serial++
	return fmt.Sprint(prefix, h.serial)
}

// note adds a line to the story.
func (h *history) note(format string, args ...any) {
	at := time.Since(h.began).Truncate(time.Second)
	h.story = append(h.story, fmt.Sprintf("%9v  ", at)+fmt.Sprintf(format, args...))
}

func (h *history) fail(format string, args ...any) {
	h.Helper()
	h.Fatalf("%s\n%s", fmt.Sprintf(format, args...), strings.Join(h.story, "\n"))
}

func (h *history) must(err error) {
	h.Helper()
	if err != nil {
		h.fail("%v", err)
	}
}
