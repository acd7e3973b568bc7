package follow

import (
	"errors"
	"flag"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rescind/internal/lease"
)

// These tests run followers that ask for proofs under members with a database. The rule throughout: while a follower
// says that the promise holds, no token passes whose logout has returned.

var proofSeeds = flag.Uint64("sim.proofs", 60, "how many seeds TestSimulationOfProofs runs, from -sim.first")

const (
	noFollowersRow mistake = "a member sends proofs without making logouts wait"
	answersAtStart mistake = "a member answers logouts before its followers have returned"

	simBound = 2 * time.Second // Every member states this staleness.
)

// databaseWorld uses a world's time, faults and links.
type databaseWorld struct {
	*world
	ring      int
	hasGossip bool
	isMixed   bool // Some members and followers speak version 7.

	db       simDatabase
	parents  []*databaseMember
	services []*simService
	started  int
	logouts  []*simLogout

	simCounts
	err error // This is the first broken rule.
}

type simCounts struct {
	promised, unpromised   int // This many checks have ended with and without the promise.
	passed                 int // This many checks have missed a logout that had returned.
	snapshots, memberLists int
}

// inDatabaseWorld runs script in a calm world that has no node yet, and returns the first broken rule.
func inDatabaseWorld(t *testing.T, seed uint64, plant mistake, script func(*databaseWorld)) error {
	w := &databaseWorld{
		world:     &world{rng: rand.New(rand.NewPCG(seed, 1)), plant: plant, calm: true, storm: 1},
		hasGossip: seed%2 == 0,
	}
	synctest.Test(t, func(*testing.T) {
		script(w)
		for _, s := range w.services {
			s.stop()
		}
	})
	return w.err
}

// populate starts the members and four services, and begins to count once they have settled.
func (w *databaseWorld) populate(members int) {
	for range members {
		w.parents = append(w.parents, w.startMember())
	}
	w.runFor(time.Second)
	for range 4 {
		w.services = append(w.services, w.startService())
	}
	w.runFor(time.Second)
	w.simCounts = simCounts{}
}

func (w *databaseWorld) runFor(d time.Duration) {
	for end := w.now + d; w.now < end; w.now += simTick {
		w.injectFaults()
		for i, m := range w.parents {
			switch {
			case m.down && w.now >= max(m.readyAt, w.db.downUntil):
				w.parents[i] = w.startMember()
			case !m.down && w.now >= m.frozen:
				m.step()
			}
		}
		for _, s := range w.services {
			if s.link != nil {
				w.serve(s.link, &s.parent.simNode)
			}
			if w.now >= s.frozen {
				s.step()
			}
		}
	}
}

func (w *databaseWorld) injectFaults() {
	switch {
	case w.happens(10 * time.Second):
		w.db.downUntil = w.aWhile()
	case w.happens(5 * time.Second):
		w.restore()
	}
	for _, m := range w.parents {
		switch {
		case w.happens(10 * time.Second):
			m.stopUntil(w.aWhile())
		case w.happens(10 * time.Second):
			m.frozen = w.aWhile()
		}
	}
	for i, s := range w.services {
		switch {
		case w.happens(20 * time.Second):
			s.stop()
			w.services[i] = w.startService()
		case w.happens(8 * time.Second):
			s.frozen = w.aWhile()
		case w.happens(2*time.Second) && s.link != nil:
			s.link.cut = true
		}
	}
}

func (m *databaseMember) stopUntil(at time.Duration) {
	m.down = true
	m.readyAt = at
}

func (w *databaseWorld) waits() (total uint64) {
	for _, s := range w.services {
		total += s.Waits()
	}
	return total
}

// wantPromise fails unless every service that speaks version 8 with its parent gives that reason.
func (w *databaseWorld) wantPromise(want error) {
	for _, s := range w.services {
		if got := s.Promise(); !errors.Is(got, want) && !s.isReleased && !s.parent.isReleased {
			w.fail("the reason against the promise is %v, want %v", got, want)
		}
	}
}

// faults runs ten seconds of random faults, after which the promise must return.
func faults(w *databaseWorld) {
	w.ring = 64 << w.rng.IntN(6)
	w.isMixed = w.rng.IntN(3) == 0
	w.calm = false
	w.populate(3)
	w.runFor(8 * time.Second)
	w.calm = true
	w.runFor(8 * time.Second)
	w.wantPromise(nil)
}

func TestSimulationOfProofs(t *testing.T) {
	t.Parallel()
	var total simCounts
	for seed := *simFirst; seed < *simFirst+*proofSeeds; seed++ {
		err := inDatabaseWorld(t, seed, noMistake, func(w *databaseWorld) {
			faults(w)
			total.promised += w.promised
			total.unpromised += w.unpromised
			total.passed += w.passed
		})
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
	t.Logf("%d checks had the promise; %d had not, and %d of those missed a logout",
		total.promised, total.unpromised, total.passed)
	if total.promised == 0 {
		t.Error("no check had the promise")
	}
}

// runScenario runs script with several seeds, and without random faults.
func runScenario(t *testing.T, script func(*databaseWorld)) {
	t.Parallel()
	for seed := range uint64(6) {
		if err := inDatabaseWorld(t, seed, noMistake, script); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func TestNoCheckWaitsWhileAllIsHealthy(t *testing.T) {
	runScenario(t, func(w *databaseWorld) {
		w.populate(3)
		before := w.waits()
		w.runFor(3 * simLease)
		if waits := w.waits() - before; waits > 0 || w.unpromised > 0 {
			w.fail("%d checks have waited, and %d had no promise", waits, w.unpromised)
		}
	})
}

func TestMembersAreNamedOnceForEachConnection(t *testing.T) {
	runScenario(t, func(w *databaseWorld) {
		w.populate(1)
		w.parents[0].stopUntil(w.now + simTick)
		w.runFor(2 * time.Second)
		_, report := w.services[0].child.Parent()
		if w.memberLists != len(w.services) || !slices.Contains(report.Members, w.parents[0].name) {
			w.fail("after %d lists, a follower knows the members %v", w.memberLists, report.Members)
		}
	})
}

func TestRolloutKeepsThePromiseWithoutSnapshots(t *testing.T) {
	runScenario(t, func(w *databaseWorld) {
		w.populate(2)
		for i := range 6 {
			w.parents[i%2].stopUntil(w.now + 900*time.Millisecond)
			w.runFor(time.Second)
		}
		if w.unpromised > 0 || w.snapshots > 0 {
			w.fail("%d checks had no promise, and %d snapshots were sent", w.unpromised, w.snapshots)
		}
	})
}

// returnFromZero stops the only member for 20 s. Its successor accepts logouts at once.
func returnFromZero(w *databaseWorld) {
	w.populate(1)
	w.parents[0].stopUntil(w.now + 20*time.Second)
	for _, logout := range w.logouts {
		if logout.returnsAt > w.now { // The member has stopped before it could answer.
			logout.returnsAt = math.MaxInt64
		}
	}
	w.runFor(2 * time.Second)
	before := w.waits()
	w.runFor(18 * time.Second)
	w.wantPromise(lease.ErrOverdue)
	if w.waits() > before {
		w.fail("checks keep waiting for a parent that is gone")
	}

	w.simCounts = simCounts{}
	w.runFor(2 * time.Second)
	w.wantPromise(nil)
	if w.passed > 0 || w.snapshots > 0 {
		w.fail("%d checks have missed a logout, and %d snapshots were sent", w.passed, w.snapshots)
	}
}

func TestFollowersAreBackBeforeTheFirstLogoutReturns(t *testing.T) { runScenario(t, returnFromZero) }

func TestOutageDelaysNoCheck(t *testing.T) {
	runScenario(t, func(w *databaseWorld) {
		w.populate(2)
		before := w.waits()
		w.db.downUntil = w.now + 5*time.Second
		w.runFor(5*time.Second + 900*time.Millisecond)
		w.wantPromise(lease.ErrLate) // The proofs have not been fresh for a second yet.
		w.runFor(time.Second)
		w.wantPromise(nil)
		if waits := w.waits() - before; waits > 0 {
			w.fail("%d checks have waited", waits)
		}
	})
}

// The parent is late when the freeze begins, and healthy when it ends.
func TestFrozenFollowerWakesWithThePromise(t *testing.T) {
	runScenario(t, func(w *databaseWorld) {
		w.populate(2)
		w.db.downUntil = w.now + time.Second
		w.runFor(time.Second)
		for _, s := range w.services {
			s.frozen = w.now + 2*simLease
			s.link.cut = true
		}

		w.simCounts = simCounts{}
		w.runFor(2*simLease + time.Second)
		if w.unpromised > 0 || w.promised == 0 {
			w.fail("%d checks had the promise, and %d had not", w.promised, w.unpromised)
		}
	})
}

// The rules of the real code are removed by .ci/mutations. These two belong to the model of the members.
func TestSimulationOfProofsFindsMistakes(t *testing.T) {
	for plant, script := range map[mistake]func(*databaseWorld){noFollowersRow: faults, answersAtStart: returnFromZero} {
		t.Run(string(plant), func(t *testing.T) {
			for seed := range uint64(100) {
				if err := inDatabaseWorld(t, seed, plant, script); err != nil {
					t.Logf("seed %d: %v", seed, err)
					return
				}
			}
			t.Error("not found in 100 seeds")
		})
	}
}
