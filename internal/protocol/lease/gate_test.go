package lease

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind/internal/protocol/freshness"
)

const probeEvery = 250 * time.Millisecond

// gateRig is a Gate in virtual time, whose parent has just granted a lease.
type gateRig struct {
	*Gate
	t      *testing.T
	began  time.Time
	frozen atomic.Int64 // The clock has advanced by this much while nothing ran.
}

func withGate(t *testing.T, script func(*gateRig)) {
	synctest.Test(t, func(t *testing.T) {
		g := &gateRig{t: t, began: time.Now()}
		g.Gate = NewGate(g.now)
		defer g.SetOffered(false)
		g.SetOffered(true)
		g.Prove(g.now() + freshness.Window)
		script(g)
	})
}

func (g *gateRig) now() time.Duration {
	return time.Hour + time.Since(g.began) + time.Duration(g.frozen.Load())
}

// grantFor sends a lease after each probe. Each lease has that age when it arrives.
func (g *gateRig) grantFor(d, age time.Duration) {
	for range d / probeEvery {
		time.Sleep(probeEvery)
		g.Prove(g.now() - age + freshness.Window)
	}
}

// idleFor does what an idle follower does without a parent.
func (g *gateRig) idleFor(d time.Duration) {
	for range d / probeEvery {
		time.Sleep(probeEvery)
		_ = g.Promise()
	}
}

// check returns how long a check waits.
func (g *gateRig) check() time.Duration {
	began := time.Now()
	g.Await()
	return time.Since(began)
}

func (g *gateRig) want(promise error) {
	g.t.Helper()
	if got := g.Promise(); !errors.Is(got, promise) {
		g.t.Errorf("at %v, the promise is %v, want %v", time.Since(g.began), got, promise)
	}
}

func TestGatePromisesNothingWithoutAnOffer(t *testing.T) {
	g := NewGate(func() time.Duration { return time.Hour })
	if err := g.Promise(); !errors.Is(err, ErrNoParent) {
		t.Errorf("before the first parent: %v", err)
	}
	g.SetOffered(false)
	if err := g.Promise(); !errors.Is(err, ErrNotOffered) || g.IsOffered() || g.AwaitLease(time.Hour) || g.Waits() > 0 {
		t.Errorf("under a parent without leases: %v, after %d waits", err, g.Waits())
	}
}

func TestGateDelaysNoCheckUnderALease(t *testing.T) {
	withGate(t, func(g *gateRig) {
		for range 20 {
			g.grantFor(probeEvery, 0)
			if !g.AwaitLease(g.now()) || g.Waits() > 0 {
				g.t.Fatalf("a check has no lease, or %d have waited", g.Waits())
			}
		}
		g.want(nil)
	})
}

func TestGateHoldsChecksThroughAMove(t *testing.T) {
	withGate(t, func(g *gateRig) {
		const move = MoveWait - 100*time.Millisecond
		time.Sleep(freshness.Window + time.Millisecond)
		time.AfterFunc(move-time.Millisecond, func() { g.Prove(g.now() - time.Minute) }) // It comes before the new read.
		time.AfterFunc(move, func() { g.Prove(g.now() + freshness.Window) })
		if waited := g.check(); waited != move {
			g.t.Errorf("a check has waited for %v", waited)
		}
		g.want(nil)
	})
}

func TestGateWaitsOnceForASilentParent(t *testing.T) {
	withGate(t, func(g *gateRig) {
		time.Sleep(freshness.Window + time.Millisecond)
		first, second := g.check(), g.check()
		if first < MoveWait-freshness.TickEvery || first > MoveWait || second > 0 || g.AwaitLease(g.now()) {
			g.t.Errorf("the checks have waited for %v and %v", first, second)
		}
		g.want(ErrOverdue)
	})
}

func TestGateWaitsLessForAParentThatSendsExpiredLeases(t *testing.T) {
	withGate(t, func(g *gateRig) {
		g.grantFor(time.Second, 0)
		waited := make(chan time.Duration)
		time.AfterFunc(freshness.Window+time.Millisecond, func() { waited <- g.check() })
		g.grantFor(MoveWait, time.Minute)
		if got := <-waited; got == 0 || got > freshness.MaxWait+freshness.TickEvery {
			g.t.Errorf("a check has waited for %v", got)
		}
	})
}

func TestGateJudgesAnIdleFollower(t *testing.T) {
	withGate(t, func(g *gateRig) {
		g.idleFor(MoveWait)
		g.want(nil)
		g.idleFor(time.Second)
		g.want(ErrOverdue)
		if waited := g.check(); waited > 0 {
			g.t.Errorf("the first check has waited for %v", waited)
		}
	})
}

func TestGateKeepsItsVerdictOnASlowLink(t *testing.T) {
	withGate(t, func(g *gateRig) {
		const roundTrip = 700 * time.Millisecond // Just after a lease has arrived, a check could wait for the next.
		g.grantFor(2*time.Second, roundTrip)
		for range 20 {
			g.grantFor(probeEvery, roundTrip)
			g.want(ErrOverdue)
		}
	})
}

func TestGateTrustsALateParentAfterASecondOfFreshLeases(t *testing.T) {
	withGate(t, func(g *gateRig) {
		g.NoteLate()
		time.Sleep(time.Second)
		if waited := g.check(); waited > 0 {
			g.t.Errorf("a check has waited for %v", waited)
		}
		g.grantFor(recoverAfter, 0)
		g.want(ErrLate)
		g.grantFor(probeEvery, 0)
		g.want(nil)
	})
}

func TestGateWaitsForAParentThatHasJustRecovered(t *testing.T) {
	withGate(t, func(g *gateRig) {
		g.NoteLate()
		g.grantFor(probeEvery, 0)
		g.want(ErrLate)

		time.Sleep(freshness.Window + time.Millisecond)
		g.want(nil)
		time.AfterFunc(time.Second, func() { g.Prove(g.now() + freshness.Window) })
		if waited := g.check(); waited != time.Second {
			g.t.Errorf("a check has waited for %v", waited)
		}
	})
}

func TestGateForgetsTheLatenessOfAParentThatItLeaves(t *testing.T) {
	withGate(t, func(g *gateRig) {
		g.NoteLate()
		g.EndLease()
		g.want(nil)

		time.Sleep(time.Millisecond)
		time.AfterFunc(time.Second, func() { g.Prove(g.now() + freshness.Window) })
		if waited := g.check(); waited != time.Second {
			g.t.Errorf("a check has waited for %v", waited)
		}
	})
}

// A follower keeps hanging up while all parents are silent.
func TestGateWaitsOnceForSeveralSilentParents(t *testing.T) {
	withGate(t, func(g *gateRig) {
		g.idleFor(2 * time.Second)
		g.EndLease()
		g.want(ErrOverdue)
		if waited := g.check(); waited > 0 {
			g.t.Errorf("a check has waited for %v", waited)
		}
	})
}

func TestGateBlamesTheDatabaseOnlyWhileTheParentDoes(t *testing.T) {
	withGate(t, func(g *gateRig) {
		for range 20 {
			g.NoteLate()
			g.idleFor(probeEvery)
			g.want(ErrLate)
		}
		g.idleFor(MoveWait)
		g.want(ErrOverdue)
	})
}

func TestGateWaitsAgainAfterAFreeze(t *testing.T) {
	withGate(t, func(g *gateRig) {
		g.NoteLate()
		g.frozen.Add(int64(time.Minute))
		g.want(ErrOverdue)
		time.AfterFunc(time.Second, func() { g.Prove(g.now() + freshness.Window) })
		if !g.AwaitLease(g.now()) {
			g.t.Error("the first check has not waited for a lease")
		}
		g.want(nil)
	})
}

func TestGateBoundsAWaitUnderRepeatedFreezes(t *testing.T) {
	withGate(t, func(g *gateRig) {
		time.Sleep(freshness.Window + time.Millisecond)
		waited := make(chan time.Duration)
		go func() { waited <- g.check() }()
		for range 30 {
			time.Sleep(100 * time.Millisecond)
			g.frozen.Add(int64(time.Second))
		}
		if got := <-waited; got > MoveWait {
			g.t.Errorf("a check has waited for %v of running time", got)
		}
		g.want(ErrOverdue)
	})
}

func TestGateUsesNoLeaseThatHasEnded(t *testing.T) {
	withGate(t, func(g *gateRig) {
		g.EndLease()
		time.Sleep(time.Millisecond)
		if g.AwaitLease(g.now()) || g.Waits() != 1 {
			g.t.Errorf("a check has a lease, or %d have waited", g.Waits())
		}
	})
}

func TestGateSignalsAChangeOfThePromise(t *testing.T) {
	withGate(t, func(g *gateRig) {
		<-g.Changed()
		g.idleFor(time.Second)
		<-g.Changed()
		if waited := time.Since(g.began); waited > freshness.Window+MoveWait+probeEvery {
			g.t.Errorf("the signal has come after %v", waited)
		}
		g.want(ErrOverdue)
	})
}
