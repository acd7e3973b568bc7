package freshness

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

var errLate = errors.New("late")

// plainSource has no rules of its own.
type plainSource struct{}

func (plainSource) Hurry(*State)       {}
func (plainSource) GiveUp(s *State)    { s.Lateness = errLate }
func (plainSource) Forget(s *State)    { s.Lateness = nil }
func (plainSource) Review(*State) bool { return false }

// gateRig is an enabled Gate in virtual time.
type gateRig struct {
	*Gate
	t      *testing.T
	start  time.Time
	frozen atomic.Int64 // The steady clock has advanced this much while no timer ran.
}

func withGate(t *testing.T, test func(*gateRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &gateRig{t: t, start: time.Now()}
		r.Gate = NewGate(r.now, plainSource{})
		r.Change(func(s *State) { s.IsEnabled = true })
		defer r.Change(func(s *State) { s.IsEnabled = false })
		test(r)
	})
}

func (r *gateRig) now() time.Duration { return time.Since(r.start) + time.Duration(r.frozen.Load()) }

func (r *gateRig) renew() {
	r.Change(func(s *State) {
		s.FreshUntil = s.Now + Window
		s.LeasedUntil = s.FreshUntil
	})
}

func (r *gateRig) wantCheck(wantWait time.Duration) {
	r.t.Helper()
	began := time.Now()
	r.Await()
	if took := time.Since(began); took != wantWait {
		r.t.Errorf("the check waits %v, want %v", took, wantWait)
	}
}

func (r *gateRig) wantStrictCheck(wantWait time.Duration, wantLease bool) {
	r.t.Helper()
	began := time.Now()
	hasLease := r.AwaitLease(r.now())
	if took := time.Since(began); took != wantWait || hasLease != wantLease {
		r.t.Errorf("the check waits %v with a lease: %v; want %v and %v", took, hasLease, wantWait, wantLease)
	}
}

func TestCheckWaitsForTheNextLease(t *testing.T) {
	withGate(t, func(r *gateRig) {
		r.renew()
		time.Sleep(Window - time.Millisecond)
		r.wantCheck(0)
		r.wantStrictCheck(0, true)

		time.Sleep(time.Millisecond)
		time.AfterFunc(30*time.Millisecond, r.renew)
		r.wantStrictCheck(30*time.Millisecond, true)

		time.Sleep(Window + time.Millisecond)
		time.AfterFunc(30*time.Millisecond, r.renew)
		r.wantCheck(30 * time.Millisecond)
	})
}

func TestOnlyTheFirstCheckWaitsForALateSource(t *testing.T) {
	withGate(t, func(r *gateRig) {
		time.Sleep(TickEvery)
		r.wantCheck(MaxWait)
		time.Sleep(time.Minute)
		r.wantCheck(0)
	})
}

func TestStrictCheckWaitsForALateSource(t *testing.T) {
	withGate(t, func(r *gateRig) {
		r.renew()
		r.Change(func(s *State) { s.Lateness = errLate })
		time.Sleep(Window + TickEvery)
		r.wantCheck(0)
		time.AfterFunc(time.Second, r.renew)
		r.wantStrictCheck(time.Second, true)
	})
}

func TestStrictChecksStopWaitingByTheAgeOfTheLease(t *testing.T) {
	withGate(t, func(r *gateRig) {
		time.Sleep(time.Second)
		r.wantStrictCheck(LeaseWait-time.Second, false)
		r.wantCheck(0)
		time.Sleep(time.Minute)
		r.wantStrictCheck(0, false)

		r.renew()
		time.Sleep(Window)
		r.wantStrictCheck(LeaseWait, false)
	})
}

func TestFreshListNeedNotHaveALease(t *testing.T) {
	withGate(t, func(r *gateRig) {
		r.Change(func(s *State) { s.FreshUntil = Window })
		r.wantCheck(0)
		r.wantStrictCheck(LeaseWait, false)
	})
}

func TestFreezeCancelsLateness(t *testing.T) {
	withGate(t, func(r *gateRig) {
		time.Sleep(TickEvery)
		r.wantCheck(MaxWait)

		r.frozen.Add(int64(time.Minute))
		time.AfterFunc(30*time.Millisecond, r.renew)
		r.wantCheck(30 * time.Millisecond)
	})
}

func TestStrictCheckWaitsAgainAfterAFreeze(t *testing.T) {
	withGate(t, func(r *gateRig) {
		r.wantStrictCheck(LeaseWait, false)

		r.frozen.Add(int64(time.Minute))
		time.AfterFunc(time.Second, r.renew)
		r.wantStrictCheck(time.Second, true)
	})
}

func TestRepeatedFreezesDoNotProlongAStrictCheck(t *testing.T) {
	withGate(t, func(r *gateRig) {
		var freezes sync.WaitGroup
		freezes.Go(func() {
			for range 30 {
				time.Sleep(110 * time.Millisecond)
				r.frozen.Add(int64(time.Second))
			}
		})
		began := time.Now()
		if r.AwaitLease(r.now()) || time.Since(began) > LeaseWait {
			t.Errorf("the check has a lease, or has waited for %v of running time", time.Since(began))
		}
		freezes.Wait()
	})
}

func TestCheckThatDoesNotWaitDoesNotAllocate(t *testing.T) {
	withGate(t, func(r *gateRig) {
		check := func() {
			r.AwaitLease(r.now())
			r.Await()
		}
		time.Sleep(TickEvery)
		check()
		inAnOutage := testing.AllocsPerRun(10, check)
		r.renew()
		underALease := testing.AllocsPerRun(10, check)
		if inAnOutage > 0 || underALease > 0 || r.Waits() != 1 {
			t.Errorf("a check allocates %v and %v times, and %d have waited", inAnOutage, underALease, r.Waits())
		}
	})
}
