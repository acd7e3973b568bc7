package cluster

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqlmodel"
)

var (
	databaseSeeds     = flag.Int("sim.database", fixtures.Sample(3, 12), "the number of seeds of TestSimDatabase")
	firstDatabaseSeed = flag.Int("sim.first", 1, "the first seed of TestSimDatabase")
)

var (
	databaseSilent = sqlmodel.Faults{IsSilent: true}
	outageKinds    = []sqlmodel.Faults{databaseDown, databaseReadOnly, databaseSilent}
)

// TestSimDatabase plays random faults, and lets the oracle judge every answer. A seed fixes the faults and their times,
// but neither the replicas' IDs nor the order of goroutines, so a failure may need -count to recur.
func TestSimDatabase(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex // mu guards total.
	var total oracleTally
	t.Cleanup(func() { t.Logf("%+v", total) })

	for seed := *firstDatabaseSeed; seed < *firstDatabaseSeed+*databaseSeeds; seed++ {
		runInVirtualTime(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(uint64(seed), 0))
			s := databaseScript{databaseWorld: newDatabaseWorld(t, 0), random: random}
			s.begin()
			s.play()

			mu.Lock()
			defer mu.Unlock()
			total.checks += s.oracle.checks
			total.refused += s.oracle.refused
			total.owedInOutage += s.oracle.owedInOutage
			total.longestPass = max(total.longestPass, s.oracle.longestPass)
		})
	}
}

// databaseScript chooses the events of one seed.
type databaseScript struct {
	*databaseWorld
	random *rand.Rand
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// begin starts a fleet that gossips, or that has only NATS. The latter may take over from replicas in memory.
func (s databaseScript) begin() {
	count := pick(s.random, 1, 2, 2, 3)
	if s.random.IntN(3) == 0 {
		s.useNATS()
		if s.random.IntN(2) == 0 {
			s.takeOver(pick(s.random, false, true), s.someStall())
			count--
		}
	}
	s.add(count)
}

func (s databaseScript) someStall() time.Duration {
	return pick(s.random, 2*time.Second, 12*time.Second)
}

// play lets a few events precede an outage, and a few more fall into it.
func (s databaseScript) play() {
	s.latency = pick(s.random, 0, 0, 2*time.Millisecond, 20*time.Millisecond)
	s.setOutage(sqlmodel.Faults{})
	for range pick(s.random, 1, 1, 1, 2) {
		for range s.random.IntN(4) {
			pick(s.random, s.scaleUp, s.scaleDown, s.restart, s.restart, s.replace, s.disturb, s.disturb, s.fillPools,
				s.stepClock, s.stallStart, s.interruptNATS)()
			s.pause()
		}

		s.lose()
		for range pick(s.random, 0, 0, 1, 2) {
			s.pause()
			pick(s.random, s.scaleUp, s.scaleDown, s.hangAndStop, s.restart, s.disturb, s.regainAlone,
				s.interruptNATS)()
		}
		s.pass(promisedLag + 2*time.Second)
		s.regain()
	}
}

// pause favours short times, which let the next event interrupt a start.
func (s databaseScript) pause() {
	longest := pick(s.random, 50*time.Millisecond, 500*time.Millisecond, 500*time.Millisecond, 7*time.Second)
	s.pass(time.Duration(s.random.Int64N(int64(longest))))
}

// withOne calls f with a replica that has been ready and is not frozen, if there is one.
func (s databaseScript) withOne(f func(*worldReplica)) {
	isStartingOrFrozen := func(r *worldReplica) bool { return r.readyAt == 0 || r.thaw != nil }
	if serving := slices.DeleteFunc(s.running(), isStartingOrFrozen); len(serving) > 0 {
		f(pick(s.random, serving...))
	}
}

// launch starts a replica, sometimes behind a firewall, and usually waits for it.
func (s databaseScript) launch(address string) {
	r := s.start(address)
	if s.random.IntN(6) == 0 {
		s.setFirewall(r, s.someFirewall())
	}
	if s.random.IntN(3) > 0 {
		s.passUntil(r.node.Ready(), 3*time.Second)
	}
}

func (s databaseScript) someFirewall() firewall {
	f := pick(s.random, firewall{zone: 1}, firewall{zone: 2}, firewall{dropsIn: true}, firewall{dropsOut: true})
	f.rejects = s.random.IntN(2) == 0
	return f
}

func (s databaseScript) scaleUp()   { s.launch("") }
func (s databaseScript) scaleDown() { s.withOne(s.stop) }

func (s databaseScript) restart() {
	s.withOne(func(r *worldReplica) {
		pick(s.random, s.kill, s.kill, s.stop)(r)
		s.pause()
		s.launch(r.address)
	})
}

func (s databaseScript) replace() {
	s.withOne(func(r *worldReplica) {
		s.launch("")
		pick(s.random, s.kill, s.stop)(r)
	})
}

func (s databaseScript) hangAndStop() {
	s.withOne(func(r *worldReplica) {
		s.freeze(r)
		s.pass(pick(s.random, 3*time.Second, 13*time.Second, 35*time.Second))
		s.stop(r)
		s.pass(repairedWithin)
	})
}

// disturb gives one replica a fault, which may be brief.
func (s databaseScript) disturb() {
	s.withOne(func(r *worldReplica) {
		switch s.random.IntN(4) {
		case 0:
			s.freeze(r)
		case 1:
			s.setFirewall(r, s.someFirewall())
		case 2:
			s.setLink(r, pick(s.random, outageKinds...))
		default:
			s.setFirewall(r, s.someFirewall())
			s.setLink(r, pick(s.random, outageKinds...))
		}

		s.pass(pick(s.random, 0, 2*time.Second, 13*time.Second))
		if s.random.IntN(3) > 0 {
			s.repair(r)
		}
	})
}

// stepClock gives one replica a wrong clock for a while. Only peers that it reaches can reveal that.
func (s databaseScript) stepClock() {
	for _, r := range s.running() {
		s.repair(r)
		if !s.passUntil(r.node.Ready(), 20*time.Second) { // A start fails if the database is read-only.
			s.kill(r)
		}
	}
	metAt := s.oracle.reachesAt
	for _, r := range s.running() { // Replicas meet only once each has read the other's registration.
		metAt = max(metAt, r.readsFrom+listedWithin)
	}
	s.pass(max(metAt-s.now(), time.Second))
	if len(s.running()) < 2 {
		return
	}

	wrong := pick(s.random, s.running()...)
	s.setClock(wrong, pick(s.random, 2*time.Minute, -2*time.Minute, 24*time.Hour))
	s.pass(pick(s.random, time.Second, 13*time.Second))
	s.setClock(wrong, 0)
	s.pass(time.Second)
}

func (s databaseScript) stallStart() { s.startAndStall(pick(s.random, false, true), s.someStall()) }

func (s databaseScript) interruptNATS() {
	if s.nats != nil {
		s.restartNATS(pick(s.random, worldStep, 2*time.Second, 13*time.Second))
	}
}

// fillPools lets an autoscaler react to the load, with a replica that the others may not reach.
func (s databaseScript) fillPools() {
	for _, r := range s.running() {
		if r.readyAt != 0 && r.freePool == nil {
			s.fillPool(r)
		}
	}
	s.pause()
	if s.random.IntN(2) == 0 {
		s.setFirewall(s.start(""), pick(s.random, firewall{}, s.someFirewall()))
		s.pass(promisedLag + 3*time.Second)
	}
}

func (s databaseScript) lose() { s.setOutage(pick(s.random, outageKinds...)) }

// moveDatabase ends the outage by a failover. The running replicas keep the former address in their caches of DNS.
func (s databaseScript) moveDatabase() {
	for _, r := range s.running() {
		r.linkFault = cmp.Or(r.linkFault, s.outage)
	}
	s.setOutage(sqlmodel.Faults{})
}

// regainAlone lets only one replica find the database after a failover.
func (s databaseScript) regainAlone() {
	s.moveDatabase()
	s.withOne(func(r *worldReplica) { s.setLink(r, sqlmodel.Faults{}) })
}

// regain repairs everything, but DNS may be late at some replicas.
func (s databaseScript) regain() {
	s.moveDatabase()
	isLate := s.random.IntN(4) == 0
	for _, r := range s.running() {
		s.repair(r)
		if isLate {
			s.pause()
		}
	}
	s.pass(pick(s.random, 2*time.Second, 2*time.Second, readsAfterSilence+time.Second))
}
