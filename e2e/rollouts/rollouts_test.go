package rollouts

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/sqltest"
)

var (
	rolloutFirst = flag.Uint64("rollouts.first", 1, "the first seed of TestRandomRollouts")
	rolloutSeeds = flag.Uint64("rollouts.seeds", 4, "the number of seeds of TestRandomRollouts")
	rolloutSteps = flag.Int("rollouts.steps", 5, "the number of changes for each seed of TestRandomRollouts")
	rolloutKills = flag.Float64("rollouts.kills", 0.2, "the share of stops in TestRandomRollouts that are kills")
)

func TestMain(m *testing.M) { launch.Main(m, 4) }

// TestRandomRollouts changes the store, the lifetime and the secret of real replicas in a random order, while users log
// in and out. Some replicas are killed instead of stopped. The seed fixes the changes, but not their timing.
func TestRandomRollouts(t *testing.T) {
	if testing.Short() {
		t.Skip("the test waits for dozens of replicas")
	}
	t.Parallel()
	for seed := *rolloutFirst; seed < *rolloutFirst+*rolloutSeeds; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			kind := []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB}[seed/12%2]
			f := newFleet(t, allTransports[seed%3], kind, rand.New(rand.NewPCG(seed, 2)))
			o := &operator{fleet: f, random: rand.New(rand.NewPCG(seed, 0))}
			o.current = release{store: inMemory, lifetime: lifetimes[1]}
			o.add(o.current, fleetSize)
			defer o.users.browse(o.fleet, seed)()
			o.restartAll() // From now on, only the start time keeps some logged-out tokens from passing.
			o.change(release{store: stores[seed%4], lifetime: o.current.lifetime})
			o.change(release{store: o.current.store, lifetime: lifetimes[0], rotation: 1})
			for range *rolloutSteps - 2 {
				o.step()
			}
		})
	}
}

const fleetSize = 3

var (
	stores    = []store{inJetStream, inDatabase, onDisk, following}
	lifetimes = []time.Duration{time.Hour, 8 * time.Hour, longestLifetime}
)

// operator makes the changes that docs/library/changes.md describes.
type operator struct {
	*fleet
	random  *rand.Rand
	current release // Between two steps, all replicas run this release.
}

func (o *operator) step() {
	next := o.current
	switch o.random.IntN(6) {
	case 0:
		o.restartAll()
		return
	case 1:
		next.lifetime = lifetimes[(slices.Index(lifetimes, next.lifetime)+1+o.random.IntN(2))%3]
	case 2:
		next.rotation++
	default:
		next.store = o.nextStore()
	}
	o.change(next)
}

// nextStore chooses a store that one rollout can reach. Memory and the database lead to every other store, and back.
func (o *operator) nextStore() store {
	choices := []store{inMemory, inDatabase}
	if slices.Contains(choices, o.current.store) {
		choices = append([]store{inMemory}, stores...)
	}
	choices = slices.DeleteFunc(choices, func(s store) bool { return s == o.current.store })
	return choices[o.random.IntN(len(choices))]
}

// change rolls the replicas to next. It may turn back at any point, and forward again.
func (o *operator) change(next release) {
	if next.store == following && o.current.store != following {
		o.addParents()
	}
	for o.random.IntN(3) == 0 {
		o.roll(next, 1+o.random.IntN(fleetSize))
		next, o.current = o.current, next
	}
	o.roll(next, fleetSize)
	if o.current = next; next.store != following {
		o.removeParents()
	}
}

// roll replaces up to n replicas that run another release.
func (o *operator) roll(to release, n int) {
	old := slices.DeleteFunc(slices.Clone(o.serving), func(m *member) bool { return m.release == to })
	old = old[:min(n, len(old))]
	atOnce, stopsFirst := 1+o.random.IntN(2), o.random.IntN(3) == 0
	o.T.Logf("roll %d replicas to %v, %d at once; stop first: %v", len(old), to, atOnce, stopsFirst)
	for group := range slices.Chunk(old, atOnce) {
		if stopsFirst {
			o.remove(group...)
		}
		o.add(to, len(group))
		o.users.awaitRounds(3)
		if !stopsFirst {
			o.remove(group...)
		}
	}
}

func (o *operator) restartAll() {
	o.users.awaitRounds(6)
	o.T.Logf("restart all replicas of %v", o.current)
	o.remove(slices.Clone(o.serving)...)
	switch o.current.store {
	case inMemory:
		o.users.loseList()
	case following:
		o.removeParents()
		o.addParents()
	}
	o.add(o.current, fleetSize)
	o.users.awaitRounds(6)
}
