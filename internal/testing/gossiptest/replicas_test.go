package gossiptest

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/internal/testing/fixtures"
)

var (
	replicaSeeds     = flag.Int("sim.replicas", fixtures.Sample(1, 6), "the number of seeds for TestSimReplicas")
	firstReplicaSeed = flag.Int("sim.replicas.from", 0, "the first seed for TestSimReplicas")
)

// TestSimReplicas runs replicas without disks through scaling, kills, total restarts, partitions, slow and failing DNS
// and NATS outages. The type oracle lists the rules that it checks.
func TestSimReplicas(t *testing.T) {
	t.Parallel()
	var settled, lists, merges, alone int
	for seed := *firstReplicaSeed; seed < *firstReplicaSeed+*replicaSeeds; seed++ {
		f := newFleet(uint64(seed))
		if err := f.runFaults(2 * time.Minute); err != nil {
			t.Fatalf("seed %d (gossip %v, NATS %v) at %v: %v\n%s", seed, f.gossip, f.nats, f.now, err,
				strings.Join(f.oracle.history, "\n"))
		}
		o := f.oracle
		settled, lists, merges, alone = settled+o.settled, lists+o.lists, merges+o.merges, alone+o.confirmedAlone
	}
	t.Logf("%d settled logouts, %d of them confirmed alone; %d lists, %d merges", settled, alone, lists, merges)
	if *replicaSeeds >= 12 && min(settled, lists, merges, alone) == 0 {
		t.Error("the runs do not reach every case")
	}
}

// TestReplicasMeetTheirDeadlines checks the times that users are promised, in virtual time.
func TestReplicasMeetTheirDeadlines(t *testing.T) {
	t.Parallel()
	for seed := range uint64(6) {
		f := newFleet(seed)
		f.loss = 0
		await := func(what string, limit time.Duration, done func() bool) {
			t.Helper()
			if err := f.await(limit, done); err != nil {
				t.Fatalf("seed %d: %s: %v\n%s", seed, what, err, strings.Join(f.oracle.history, "\n"))
			}
		}
		logOut := func(what string, limit time.Duration) {
			t.Helper()
			r := f.replicas[0]
			f.logOut(r, f.wall(r))
			await(what, limit, func() bool { return len(r.waiting) == 0 })
		}
		f.scaleTo(3, f.kill)
		await("a cold start", 10*time.Second, f.hasOneList)
		f.scaleTo(8, f.kill)
		await("scaling up", 3*time.Second, f.hasOneList)
		f.scaleTo(2, f.kill)
		logOut("a logout after six kills", 100*time.Millisecond)
		await("dropping the killed replicas", 5*time.Second, func() bool {
			return len(f.replicas[0].core.Members(f.now)) == 1
		})
		f.scaleTo(1, f.kill)
		logOut("a logout at the last replica", 5*time.Second)
		logOut("the next logout", fleetTick)
	}
}

// A version vector omits replicas that are long gone, so it cannot tell a replica that it holds the whole list.
func TestLogoutsOutliveTheMemoryOfTheirReplica(t *testing.T) {
	t.Parallel()
	f := newFleet(2)
	f.loss = 0
	f.scaleTo(2, f.kill)
	err := f.await(10*time.Second, f.hasOneList)
	first := f.logOut(f.replicas[0], f.wall(f.replicas[0])+1000)
	for range 40 {
		f.start()
		f.logOut(f.replicas[0], f.wall(f.replicas[0])) // Only replicas with records take up entries of a vector.
		err = errors.Join(err, f.await(10*time.Second, f.hasOneList), f.pass(2*time.Second))
		f.kill(f.replicas[0])
	}
	if err != nil || !f.replicas[1].holds(first) {
		t.Errorf("after 40 replacements, the newest replica holds the first logout: %v; %v", f.replicas[1].holds(first), err)
	}
}

// A joining replica must download the snapshot even if the version vector shows nothing missing. The test above cannot
// show that, because the entries of its departed replicas already cause a download.
func TestLogoutsOutliveEveryEntryOfTheVector(t *testing.T) {
	t.Parallel()
	f := newFleet(2)
	f.loss = 0
	holder := f.start()
	if err := f.await(10*time.Second, f.hasOneList); err != nil {
		t.Fatal(err)
	}
	unlisted := f.newLogout(f.wall(holder) + 1000)
	holder.set.Merge(unlisted.record)
	joining := f.start()
	if err := f.await(10*time.Second, func() bool { return isReady(joining) }); err != nil {
		t.Fatal(err)
	}
	if !joining.holds(unlisted) {
		t.Error("a replica is ready without a logout that no version vector lists")
	}
}

// After a long partition, a logout whose replica is long gone must not wait for the periodic anti-entropy round.
func TestLogoutsOutliveALongPartition(t *testing.T) {
	t.Parallel()
	for seed := range fixtures.Sample[uint64](1, 3) {
		f := newFleet(seed)
		f.loss = 0
		f.scaleTo(4, f.kill)
		err := f.await(10*time.Second, f.hasOneList)
		cutOff := f.replicas[0]
		cutOff.apart, f.replicas[1].apart, f.apartUntil, f.isHidden = true, true, f.now+time.Hour, true
		missed := f.logOut(f.replicas[3], f.wall(f.replicas[3])+1000)
		for range 40 {
			f.start().apart = false
			err = errors.Join(err, f.pass(2*time.Second))
			f.kill(f.replicas[3])
		}
		// Both sides have two replicas, because a lone replica would compare with the first peer that it meets.
		f.apartUntil = 0
		if err := errors.Join(err, f.await(10*time.Second, func() bool { return cutOff.holds(missed) })); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func newFleet(seed uint64) *fleet {
	f := &fleet{
		rng: rand.New(rand.NewPCG(seed, 1)), now: time.Second, queue: map[time.Duration][]letter{},
		gossip: seed%3 != 1, nats: seed%3 != 0, listsUnready: seed%2 == 0, maxMembers: 64,
		oracle: oracle{starts: map[*replica]rescind.Millis{}, since: map[condition]period{}},
	}
	if f.largest = 8; seed%12 == 11 {
		f.largest = 24 // Such a fleet sends heartbeats much more slowly.
	}
	f.setServers(1, false, false)
	f.loss = []float64{0, 0.01, 0.05}[f.rng.IntN(3)]
	return f
}

func (f *fleet) await(limit time.Duration, done func() bool) error {
	for end := f.now + limit; !done(); {
		if f.now >= end {
			return fmt.Errorf("not done within %v", limit)
		}
		if err := f.step(); err != nil {
			return err
		}
	}
	return nil
}

func (f *fleet) pass(d time.Duration) error {
	end := f.now + d
	return f.await(d, func() bool { return f.now >= end })
}

// hasOneList reports whether all replicas are ready, have one start time, and have confirmed all their logouts.
func (f *fleet) hasOneList() bool {
	return !slices.ContainsFunc(f.replicas, func(r *replica) bool {
		return r.readyAt == 0 || len(r.waiting) > 0 ||
			r.core.InMemory().ListStart() != f.replicas[0].core.InMemory().ListStart()
	})
}

// runFaults injects faults for the given time, while users log out. It then waits for the replicas to recover.
func (f *fleet) runFaults(d time.Duration) error {
	f.scaleTo(3, f.kill)
	for end, faultAt := f.now+d, f.now; f.now < end; {
		if f.now >= faultAt {
			f.injectFault()
			faultAt = f.now + f.upTo([]time.Duration{time.Second, 10 * time.Second}[f.rng.IntN(2)])
		}
		if r := f.anyReplica(); f.rng.IntN(50) == 0 && r.readyAt != 0 && r.stopBy == 0 {
			f.logOut(r, f.wall(r).Add(-f.upTo([]time.Duration{0, time.Minute}[f.rng.IntN(2)])))
		}
		if err := f.step(); err != nil {
			return err
		}
	}
	f.note("the faults end")
	f.apartUntil, f.natsUpAt, f.dnsUpAt, f.dnsFastAt, f.pagesAt = 0, 0, 0, 0, 0
	for _, r := range f.replicas {
		r.dnsUpAt = 0
	}
	// A replica that has lost its source may know members without an address. It starts a list once it forgets them.
	if err := f.await(f.forgetAfter()+spreadTime, f.hasOneList); err != nil {
		return err
	}
	return f.pass(spreadTime + time.Second)
}

// anyReplica returns a random replica. It starts one if none is left.
func (f *fleet) anyReplica() *replica {
	if len(f.replicas) == 0 {
		f.oracle.totalRestart()
		return f.start()
	}
	return f.replicas[f.rng.IntN(len(f.replicas))]
}

func (f *fleet) scaleTo(n int, stop func(*replica)) {
	for len(f.replicas) < n {
		f.start()
	}
	replicas := f.replicas
	for _, i := range f.rng.Perm(len(replicas))[n:] {
		stop(replicas[i])
	}
}

func (f *fleet) stopGracefully(r *replica) { r.stopBy, r.tickAt = f.now+handOver, f.now }

func (f *fleet) injectFault() {
	until := f.now + f.upTo([]time.Duration{10 * time.Second, time.Minute}[f.rng.IntN(2)])
	switch f.rng.IntN(13) {
	case 0, 1:
		f.scaleTo(1+f.rng.IntN(f.largest), f.kill)
	case 2, 3:
		f.scaleTo(1+f.rng.IntN(f.largest), f.stopGracefully)
	case 4, 5: // The old replica may be gone before the new one has copied the list.
		f.kill(f.anyReplica())
		f.start()
	case 6:
		f.scaleTo(0, f.kill)
		f.oracle.totalRestart()
		f.scaleTo(1+f.rng.IntN(4), f.kill)
	case 7:
		f.apartUntil, f.isHidden = until, f.rng.IntN(2) == 0
		f.note("a partition until %v; hidden: %v", until, f.isHidden)
		for _, r := range f.replicas {
			if r.apart = f.rng.IntN(2) == 0; r.apart {
				f.note("%s is apart", r.name)
			}
		}
	case 8:
		f.dnsFastAt = until
		f.note("DNS is slow until %v", until)
	case 9:
		f.dnsUpAt = f.now + f.upTo(15*time.Second)
		f.note("DNS fails until %v", f.dnsUpAt)
	case 10:
		f.start().dnsUpAt = until
		f.note("its DNS fails until %v", until)
	case 11:
		f.natsUpAt = f.now + f.upTo(15*time.Second)
		f.note("NATS is down until %v", f.natsUpAt)
	case 12:
		f.pagesAt = f.now + f.upTo(10*time.Second)
		f.note("snapshot pages are lost until %v", f.pagesAt)
		f.start()
	}
}
