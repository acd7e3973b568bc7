package sqllog

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"rescind"
	"rescind/internal/protocol/freshness"
	"rescind/internal/storage/sqldb"
	"rescind/internal/testing/fixtures"
)

// The freeze begins in the middle of a read, whose result is therefore old.
func TestCheckAfterAFreezeWaitsForOneRead(t *testing.T) {
	for _, length := range []time.Duration{time.Second, 5 * time.Minute} {
		inWorld(t, func(t *testing.T, w *world) {
			writer := w.start()
			frozen := w.start()
			thaw := frozen.freeze()
			time.Sleep(length)
			logout := writer.commit(records(0, 1))
			if peers, ok := writer.CurrentPeers(t.Context()); !ok || (len(peers) == 1) != (length < RegistrationTTL) {
				t.Errorf("after %v, the peers are %v (%v)", length, peers, ok)
			}
			thaw()
			if d := lasts(frozen.AwaitRead); d > 10*time.Millisecond || frozen.Waits() != 1 {
				t.Errorf("%d checks have waited, the last for %v", frozen.Waits(), d)
			}
			frozen.wantAll(logout)
			// The replica now answers without reading, so logouts must wait for it again.
			if peers, _ := writer.CurrentPeers(t.Context()); len(peers) != 1 || peers[0].Address != "10.0.0.1:7946" {
				t.Errorf("after the freeze, the peers are %v", peers)
			}
		})
	}
}

// checkFor makes a check every 10 ms, and returns how long the checks have waited in all.
func (n *node) checkFor(d time.Duration) (waited time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		waited += lasts(n.AwaitRead)
	}
	return waited
}

// badDatabases are the ways in which a database can be late.
var badDatabases = map[string]func(*node){
	"down":   func(n *node) { n.failure = errDown },
	"slow":   func(n *node) { n.latency = 250 * time.Millisecond },
	"silent": func(n *node) { n.latency = 20 * time.Second },
}

func TestBadDatabaseDelaysChecksOnce(t *testing.T) {
	for name, spoil := range badDatabases {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				n := w.start()
				w.change(func() { spoil(n) })
				if waited := n.checkFor(time.Minute); n.Waits() > 2 || waited > freshness.MaxWait {
					t.Errorf("%d checks have waited for %v", n.Waits(), waited)
				}
			})
		})
	}
}

// An application that keeps its pool busy makes some reads slow, and leaves others punctual.
func TestDatabaseThatIsOftenSlowDelaysChecksOnce(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		for round := range 20 {
			w.change(func() { n.latency = 600 * time.Millisecond })
			waited := n.checkFor(time.Second)
			w.change(func() { n.latency = time.Millisecond })
			waited += n.checkFor(3 * time.Second)
			if (waited > 0) != (round == 0) {
				t.Errorf("in round %d, the checks have waited for %v", round, waited)
			}
		}
	})
}

func TestFirstCheckAfterAFreezeWaitsForABadDatabaseToo(t *testing.T) {
	for name, spoil := range badDatabases {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				n := w.start()
				w.change(func() { spoil(n) })
				n.checkFor(5 * time.Second)
				before := n.Waits()
				n.skip(time.Second)
				waited := n.checkFor(5 * time.Second)
				if n.Waits() == before || waited > 2*freshness.MaxWait {
					t.Errorf("after the freeze, %d checks have waited for %v", n.Waits()-before, waited)
				}
			})
		})
	}
}

func TestOneSlowReadLetsNoLogoutPass(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		writer := w.start()
		n := w.start()
		thaw := n.freeze()
		time.Sleep(readEvery)
		logout := writer.commit(records(0, 1))
		time.Sleep(FreshFor)
		time.AfterFunc(freshness.MaxWait/2, thaw)
		n.AwaitRead()
		n.wantAll(logout)
	})
}

// The connection has died during the freeze, so the read that was under way fails.
func TestReadThatFailsOverAFreezeIsNotJudged(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		writer := w.start()
		n := w.start()

		// A failed listing of the peers does not fail the read, so no listing may be due when the freeze begins.
		time.Sleep(meetFor + readEvery/2) // The freeze begins halfway between two reads.
		n.CurrentPeers(t.Context())

		thaw := n.freeze()
		w.change(func() { n.failure = errDown })
		time.Sleep(readEvery)
		w.change(func() { n.failure = nil })
		logout := writer.commit(records(0, 1))
		n.skip(time.Minute)
		thaw()
		time.Sleep(5 * time.Millisecond)
		n.AwaitRead()
		n.wantAll(logout)
	})
}

func TestFreezeDuringACommitIsNoOutage(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		watch := n.outage.watch(n.ExplainDelay)
		defer watch.stop()
		watch.tick() // However long the freeze was, the timer fires once.
		if _, err := n.Trouble(); err != nil {
			t.Errorf("after one tick, the trouble is %v", err)
		}
		time.Sleep(reportOutageAfter)
		if _, err := n.Trouble(); !errors.Is(err, sqldb.ErrNoAnswer) {
			t.Errorf("after %v, the trouble is %v", reportOutageAfter, err)
		}
	})
}

// The replica runs in slices from a microsecond to a few reads, and is frozen in between, at any point of a read or of
// a check's wait. Another replica logs out just before each freeze. The database is healthy, or has been healthy since
// before the latest long freeze. Every check must then see each logout that is older than FreshFor.
func TestRandomFreezes(t *testing.T) {
	t.Parallel()
	for seed := range fixtures.Sample[uint64](10, 60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				r := &freezeRun{world: w, random: rand.New(rand.NewPCG(seed, 2))}
				r.writer = w.start()
				r.frozen = w.start()
				w.change(func() { r.writer.latency = 0 })
				r.heal()
				for range 150 {
					r.step()
				}
				if r.enforced == 0 {
					t.Error("no check had a logout to enforce")
				}
			})
		})
	}
}

// freezeRun is one run of TestRandomFreezes.
type freezeRun struct {
	*world
	random         *rand.Rand
	writer, frozen *node

	logouts  []rescind.Record
	times    []time.Duration // Each logout was committed at this time on the frozen replica's clock.
	enforced int             // The checks have seen this many of the logouts.
}

// upTo returns a duration of at most limit. Short durations are as likely as long ones.
func (r *freezeRun) upTo(limit time.Duration) time.Duration {
	return time.Duration(r.random.Int64N(int64(limit))) >> r.random.IntN(10)
}

// heal gives the database a latency at which the three statements of a read are punctual.
func (r *freezeRun) heal() {
	latency := r.upTo(20 * time.Millisecond)
	r.change(func() {
		r.frozen.failure = nil
		r.frozen.latency = latency
	})
}

func (r *freezeRun) step() {
	switch r.random.IntN(10) {
	case 0: // The database is late, until just before a freeze.
		r.change(func() { r.frozen.latency = 160 * time.Millisecond })
		r.frozen.checkFor(time.Second)
		r.heal()
		r.freeze(freshness.FrozenAfter + time.Millisecond + r.upTo(time.Minute))
	case 1: // The database is down, until just before a freeze that outlasts the pause between registrations.
		r.change(func() { r.frozen.failure = errDown })
		r.frozen.checkFor(time.Second)
		r.heal()
		r.freeze(maxPause + r.upTo(time.Minute))
	case 2, 3, 4:
		r.freeze(r.upTo(time.Minute))
	default:
		r.freeze(r.upTo(2 * FreshFor))
	}
	time.Sleep(r.upTo(readEvery))
	if r.random.IntN(3) > 0 {
		r.check()
	}
	time.Sleep(r.upTo(3 * readEvery))
}

func (r *freezeRun) freeze(d time.Duration) {
	r.logouts = append(r.logouts, r.writer.commit(records(len(r.logouts), 1))...)
	r.times = append(r.times, r.frozen.cfg.Steady())
	r.frozen.skip(d)
}

func (r *freezeRun) check() {
	arrived := r.frozen.cfg.Steady()
	for r.enforced < len(r.times) && r.times[r.enforced] < arrived-FreshFor {
		r.enforced++
	}
	length := r.upTo(time.Minute)
	duringTheWait := time.AfterFunc(time.Microsecond+r.upTo(50*time.Millisecond), func() { r.frozen.skip(length) })
	defer duringTheWait.Stop()
	r.frozen.AwaitRead()
	r.frozen.wantAll(r.logouts[:r.enforced])
}
