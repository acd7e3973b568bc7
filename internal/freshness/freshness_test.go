package freshness

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

var errLate = errors.New("late")

// plainSource has no rules of its own.
type plainSource struct{}

func (plainSource) Hurry()             {}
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

func (r *gateRig) wantCheck(wantWait time.Duration, wantLease bool) {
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
		r.wantCheck(0, true)

		time.Sleep(2 * time.Millisecond)
		time.AfterFunc(30*time.Millisecond, r.renew)
		r.wantCheck(30*time.Millisecond, true)
	})
}

func TestOnlyTheFirstCheckWaitsForALateSource(t *testing.T) {
	withGate(t, func(r *gateRig) {
		time.Sleep(time.Millisecond)
		r.wantCheck(MaxWait, false)
		time.Sleep(time.Minute)
		r.wantCheck(0, false)
	})
}

func TestFreshListNeedNotHaveALease(t *testing.T) {
	withGate(t, func(r *gateRig) {
		r.Change(func(s *State) { s.FreshUntil = Window })
		r.wantCheck(0, false)
	})
}

func TestFreezeCancelsLateness(t *testing.T) {
	withGate(t, func(r *gateRig) {
		time.Sleep(time.Millisecond)
		r.wantCheck(MaxWait, false)

		r.frozen.Add(int64(time.Minute))
		time.AfterFunc(30*time.Millisecond, r.renew)
		r.wantCheck(30*time.Millisecond, true)
	})
}

func TestCheckUnderALeaseDoesNotAllocate(t *testing.T) {
	withGate(t, func(r *gateRig) {
		r.renew()
		if allocations := testing.AllocsPerRun(10, func() { r.AwaitLease(r.now()) }); allocations > 0 {
			t.Errorf("a check allocates %v times", allocations)
		}
	})
}
