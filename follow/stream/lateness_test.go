package stream_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rescind"
	"rescind/internal/protocol/freshness"
	"rescind/internal/replica"
)

// stop ends a parent as a rollout does.
func (p *parent) stop() {
	p.server.Close()
	p.kill()
}

// wantExact fails if a logged-out token passes in the next d, or if a good one does not.
func (f *fleet) wantExact(d time.Duration) {
	f.t.Helper()
	var failed atomic.Int64
	var requests sync.WaitGroup
	requests.Go(func() { f.wantNoneToPass(d) })
	for range d / (10 * time.Millisecond) {
		requests.Go(func() { failed.Add(int64(len(f.followers) - f.check(rescind.Token{}, rescind.Valid))) })
		time.Sleep(10 * time.Millisecond)
	}
	requests.Wait()
	if failed.Load() > 0 {
		f.t.Errorf("%d good requests have failed", failed.Load())
	}
}

// moveSlowly lets the followers reach the next parent only after a logout has had time to return.
func moveSlowly(b *balancer, next *parent) {
	time.AfterFunc(600*time.Millisecond, func() { b.lead(inTurn(1), next) })
}

func TestChecksAreExactWhenAParentEndsSoonAfterSlowReads(t *testing.T) {
	ends := maps.Clone(faults)
	ends["stops"] = (*parent).stop
	for name, end := range ends {
		for _, isStrict := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, strict is %v", name, isStrict), func(t *testing.T) {
				inFleet(t, func(f *fleet) {
					f.isStrict = isStrict
					first, b := f.oneReplica()
					second := f.startParent("second")
					first.readTakes.Store(int64(200 * time.Millisecond))
					time.Sleep(500 * time.Millisecond)
					first.readTakes.Store(0)
					time.Sleep(500 * time.Millisecond)

					moveSlowly(b, second)
					end(first)
					f.wantExact(3 * time.Second)
					f.wantAll(second, nil)
				})
			})
		}
	}
}

// A busy machine makes reads slow now and then.
func TestRolloutsOnABusyMachineAreExact(t *testing.T) {
	for _, isStrict := range []bool{false, true} {
		t.Run(fmt.Sprint("strict is ", isStrict), func(t *testing.T) {
			inFleet(t, func(f *fleet) {
				f.isStrict = isStrict
				old, b := f.oneReplica()
				random := rand.New(rand.NewPCG(1, 2))
				upTo := func(d time.Duration) time.Duration { return time.Duration(random.Int64N(int64(d))) }

				for i := range 12 {
					next := f.startParent(fmt.Sprint("replica ", i))
					old.readTakes.Store(int64(200 * time.Millisecond))
					time.Sleep(200*time.Millisecond + upTo(time.Second))
					old.readTakes.Store(0)
					time.Sleep(upTo(time.Second))

					time.AfterFunc(upTo(600*time.Millisecond), func() { b.lead(inTurn(1), next) })
					old.stop()
					f.wantExact(2 * time.Second)
					f.wantAll(next, nil)
					old = next
				}
			})
		})
	}
}

func TestLatenessOfAParentEndsWithItsGoodbye(t *testing.T) {
	inFleet(t, func(f *fleet) {
		slow, b := f.oneReplica()
		healthy := f.startParent("healthy")
		slow.readTakes.Store(int64(200 * time.Millisecond))
		time.Sleep(time.Second)

		moveSlowly(b, healthy)
		slow.stop()
		f.wantExact(3 * time.Second)
		f.wantAll(healthy, nil)
	})
}

// The second parent is killed within a second of the first one's end.
func TestLatenessOfAParentDoesNotPassToItsSuccessor(t *testing.T) {
	inFleet(t, func(f *fleet) {
		first, b := f.oneReplica()
		second := f.startParent("second")
		third := f.startParent("third")
		first.lacksDatabase.Store(true)
		time.Sleep(2 * time.Second)

		b.lead(inTurn(1), second)
		first.kill()
		time.Sleep(700 * time.Millisecond)
		if parent := f.followers[0].Status().Parent; parent != second.name {
			f.t.Fatalf("the parent is %q", parent)
		}

		moveSlowly(b, third)
		second.kill()
		f.wantExact(3 * time.Second)
		f.wantAll(third, nil)
	})
}

func TestStrictFollowerOutwaitsASlowDatabase(t *testing.T) {
	for name, c := range map[string]struct{ read, slowFor, fastFor time.Duration }{
		"always 200 ms": {read: 200 * time.Millisecond, slowFor: time.Minute},
		"always 400 ms": {read: 400 * time.Millisecond, slowFor: time.Minute},
		"stalls":        {read: 350 * time.Millisecond, slowFor: 350 * time.Millisecond, fastFor: 1150 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			inFleet(t, func(f *fleet) {
				f.isStrict = true
				p, _ := f.oneReplica()
				var requests sync.WaitGroup
				requests.Go(func() { f.wantExact(10 * time.Second) })
				for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(c.fastFor) {
					p.readTakes.Store(int64(c.read))
					time.Sleep(c.slowFor)
					p.readTakes.Store(0)
				}
				requests.Wait()
			})
		})
	}
}

// Connections end in every rollout, and all parents share the database.
func TestStrictFollowerMovesWhileTheDatabaseIsSlow(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.isStrict = true
		first, second := f.twoReplicas(3, inTurn(1))
		first.readTakes.Store(int64(300 * time.Millisecond))
		second.readTakes.Store(int64(300 * time.Millisecond))
		time.AfterFunc(1500*time.Millisecond, first.stop)
		f.wantExact(5 * time.Second)
	})
}

func TestStrictFollowerWaitsOnceInAnOutage(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.isStrict = true
		p, _ := f.oneReplica()
		p.lacksDatabase.Store(true)
		leaseEnds := time.Duration(p.readAt.Load()) + freshness.Window
		time.Sleep(leaseEnds - replica.SteadyClock())

		for range 2 {
			failed := f.check(rescind.Token{}, rescind.Stale)
			expiredFor := replica.SteadyClock() - leaseEnds
			if failed != 1 || (expiredFor-1100*time.Millisecond).Abs() > freshness.TickEvery {
				f.t.Errorf("%d checks have failed, %v after the lease's end", failed, expiredFor)
			}
		}
	})
}
