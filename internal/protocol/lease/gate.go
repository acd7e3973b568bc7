package lease

import (
	"errors"
	"time"

	"rescind/internal/protocol/freshness"
)

const (
	// MoveWait is how long checks wait while no parent sends leases. The follower moves to another parent meanwhile.
	MoveWait = freshness.LeaseWait

	// heardWithin is the longest gap between the leases of a running parent, which sends one after each probe.
	heardWithin = 300 * time.Millisecond

	// recoverAfter is how long leases must have been fresh before Promise stops reporting a lateness. Without it, a parent
	// that is often slow would flood the log, and its followers would not leave it.
	recoverAfter = time.Second
)

// These errors say why a follower cannot promise that it refuses every token whose logout has returned.
var (
	ErrNotOffered = errors.New("the parent grants no leases, because it has no database, is a relay or needs an upgrade")
	ErrNoParent   = errors.New("no parent has sent its revocations yet")
	ErrLate       = errors.New("the parent's database is slow or unavailable")
	ErrOverdue    = errors.New("the parent is unreachable, refuses this follower's key, or sends its leases too late")
)

// Gate makes a follower's checks wait for a fresh lease, unless the parent is late. The parent is late
//
//   - when it says so,
//   - when it has kept sending leases for freshness.MaxWait, and the latest one has been expired for as long, or
//   - when the latest lease has been expired for MoveWait.
//
// A lease that is still fresh on arrival ends the lateness. Leaving the parent ends it too, unless one of the last two
// conditions holds. So checks wait while the follower moves away from a silent or lost parent, even if that parent was
// late a moment before. The rule does not depend on whether checks arrive, so Promise is also correct at an idle
// follower.
//
// All methods are safe for concurrent use.
type Gate struct {
	checks  *freshness.Gate
	changed chan struct{}

	// The lock of checks guards these fields.
	hasHadParent bool
	promise      error         // This is the result of Promise.
	recent       error         // This is the latest lateness, until leases have been fresh for recoverAfter.
	offeredAt    time.Duration // The parents have offered leases since this time.
	heardAt      time.Duration // The latest lease arrived at this time.
	heardSince   time.Duration // Leases have arrived since this time, with gaps below freshness.MaxWait.
	freshSince   time.Duration // Since this time, each lease has arrived while the one before it was fresh.
	toldLateAt   time.Duration // The parent last said at this time that it is late.
}

// NewGate returns a Gate at which no check waits yet. The owner's last change must be SetOffered(false).
func NewGate(steady func() time.Duration) *Gate {
	g := &Gate{changed: make(chan struct{}, 1), promise: ErrNoParent}
	g.checks = freshness.NewGate(steady, parent{Gate: g})
	return g
}

// Await is freshness.Gate.Await.
func (g *Gate) Await() { g.checks.Await() }

// AwaitFrom is Await for a check that has just read its time of arrival from the steady clock.
func (g *Gate) AwaitFrom(arrived time.Duration) { g.checks.AwaitFrom(arrived) }

// AwaitLease is freshness.Gate.AwaitLease.
func (g *Gate) AwaitLease(arrived time.Duration) bool { return g.checks.AwaitLease(arrived) }

// Waits returns how many calls of Await and AwaitLease have waited.
func (g *Gate) Waits() uint64 { return g.checks.Waits() }

// SetOffered is Receiver.SetOffered.
func (g *Gate) SetOffered(isOffered bool) {
	g.checks.Change(func(s *freshness.State) {
		if !s.IsEnabled {
			g.offeredAt = s.Now
			g.forgetLateness(s)
			s.ExtraWait = MoveWait - freshness.MaxWait
		}
		g.hasHadParent = true
		s.IsEnabled = isOffered
	})
}

// IsOffered returns the latest argument of SetOffered.
func (g *Gate) IsOffered() (isOffered bool) {
	g.checks.Change(func(s *freshness.State) { isOffered = s.IsEnabled })
	return isOffered
}

// Prove is Receiver.Prove.
func (g *Gate) Prove(until time.Duration) {
	g.checks.Change(func(s *freshness.State) {
		if s.Now-g.heardAt >= freshness.MaxWait {
			g.heardSince = s.Now
		}
		g.heardAt = s.Now

		if s.Now > s.FreshUntil {
			g.freshSince = s.Now
		}
		s.FreshUntil = max(s.FreshUntil, until)
		s.LeasedUntil = s.FreshUntil
		if until > s.Now {
			s.Lateness = nil
		}
		if s.Now-g.freshSince >= recoverAfter {
			g.recent = nil
		}
	})
}

// EndLease is Receiver.EndLease.
func (g *Gate) EndLease() {
	g.checks.Change(func(s *freshness.State) {
		s.FreshUntil = min(s.FreshUntil, s.Now)
		s.LeasedUntil = s.FreshUntil
		if !g.isOverdue(s) {
			g.forgetLateness(s)
		}
	})
}

// forgetLateness makes checks wait for an overdue lease again.
func (g *Gate) forgetLateness(s *freshness.State) {
	s.Lateness = nil
	g.recent = nil
}

// NoteLate is Receiver.NoteLate.
func (g *Gate) NoteLate() {
	g.checks.Change(func(s *freshness.State) {
		s.Lateness = ErrLate
		g.toldLateAt = s.Now
		g.freshSince = s.Now
	})
}

// Promise returns nil while every check refuses the tokens whose logouts have returned, and otherwise the reason.
func (g *Gate) Promise() (err error) {
	g.checks.Change(func(s *freshness.State) {
		g.judge(s)
		err = g.promise
	})
	return err
}

// Changed returns a channel that gets a value when the result of Promise has changed. It has one receiver. The Gate
// notices that a lease has expired only during a call, so its owner must call Promise at least once a second.
func (g *Gate) Changed() <-chan struct{} { return g.changed }

// judge decides whether the parent is late, and whether the promise holds.
func (g *Gate) judge(s *freshness.State) {
	isExplained := errors.Is(s.Lateness, ErrLate) && s.Now-g.toldLateAt < MoveWait
	if s.IsEnabled && !isExplained && g.isOverdue(s) {
		s.Lateness = ErrOverdue
	}
	switch {
	case s.Lateness != nil:
		g.recent = s.Lateness
	case s.Now-g.heardAt >= heardWithin: // The parent has recovered, and then gone. Checks wait for its successor.
		g.recent = nil
	}

	var promise error
	switch {
	case !g.hasHadParent:
		promise = ErrNoParent
	case !s.IsEnabled:
		promise = ErrNotOffered
	case g.recent != nil:
		promise = g.recent
	case s.Now > max(s.FreshUntil, g.offeredAt)+MoveWait: // Repeated freezes can keep clearing s.Lateness.
		promise = ErrOverdue
	}
	if errors.Is(promise, g.promise) {
		return
	}

	g.promise = promise
	select {
	case g.changed <- struct{}{}:
	default:
	}
}

// isOverdue reports whether checks have waited long enough, or would have if there were any.
func (g *Gate) isOverdue(s *freshness.State) bool {
	expiredFor := s.ExpiredFor(s.FreshUntil)
	keepsSending := s.Now-g.heardAt < heardWithin && s.Now-g.heardSince >= freshness.MaxWait
	if keepsSending {
		return expiredFor >= freshness.MaxWait
	}
	return expiredFor >= MoveWait
}

// parent is a follower's freshness.Source. It cannot be hurried, so that the database's load does not depend on the
// number of followers.
type parent struct{ *Gate }

func (parent) Hurry(*freshness.State) {}

func (parent) GiveUp(s *freshness.State) { s.Lateness = ErrOverdue }

func (p parent) Forget(s *freshness.State) { p.forgetLateness(s) }

func (p parent) Review(s *freshness.State) (needsTicks bool) {
	p.judge(s)
	return p.recent != nil
}
