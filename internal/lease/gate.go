package lease

import (
	"errors"
	"time"

	"rescind/internal/freshness"
)

// recoverAfter is how long proofs must have been fresh before a late parent is waited for again. Without it, a parent
// that is often slow would delay most checks.
const recoverAfter = time.Second

// These errors say why a follower cannot promise that it refuses every token whose logout has returned.
var (
	ErrNotOffered = errors.New("the parent sends no proofs, because it has no database, is a relay or needs an upgrade")
	ErrNoParent   = errors.New("no parent has sent its revocations yet")
	ErrLate       = errors.New("the parent's database is slow or unavailable")
	ErrOverdue    = errors.New("the parent is unreachable, or its proofs arrive too late")
)

// Gate makes a follower's checks wait for a fresh proof, unless the parent is late. The parent is late when it says so,
// or when a check has waited for freshness.MaxWait. A lost connection does not make it late, so checks wait while the
// follower moves to another parent. All methods are safe for concurrent use.
type Gate struct {
	checks *freshness.Gate

	// The lock of checks guards these fields.
	hasHadParent bool
	offeredAt    time.Duration // The parents have offered proofs since this time.
	freshSince   time.Duration // Since this time, each proof has arrived while the one before it was fresh.
}

// NewGate returns a Gate at which no check waits yet. The owner's last change must be SetOffered(false).
func NewGate(steady func() time.Duration) *Gate {
	return &Gate{checks: freshness.NewGate(steady, parent{})}
}

// Await is freshness.Gate.Await.
func (g *Gate) Await() { g.checks.Await() }

// AwaitLease is freshness.Gate.AwaitLease.
func (g *Gate) AwaitLease() bool { return g.checks.AwaitLease() }

// Waits returns how many calls of Await have waited.
func (g *Gate) Waits() uint64 { return g.checks.Waits() }

// SetOffered is Receiver.SetOffered.
func (g *Gate) SetOffered(isOffered bool) {
	g.checks.Change(func(s *freshness.State) {
		if !s.IsEnabled {
			g.offeredAt = s.Now
		}
		g.hasHadParent = true
		s.IsEnabled = isOffered
	})
}

// Prove is Receiver.Prove.
func (g *Gate) Prove(until time.Duration) {
	g.checks.Change(func(s *freshness.State) {
		if s.Now > s.FreshUntil {
			g.freshSince = s.Now
		}
		s.FreshUntil = max(s.FreshUntil, until)
		s.LeasedUntil = s.FreshUntil
		if s.Now-g.freshSince >= recoverAfter {
			s.Lateness = nil
		}
	})
}

// EndLease is Receiver.EndLease.
func (g *Gate) EndLease() {
	g.checks.Change(func(s *freshness.State) {
		s.FreshUntil = min(s.FreshUntil, s.Now)
		s.LeasedUntil = s.FreshUntil
	})
}

// NoteLate is Receiver.NoteLate.
func (g *Gate) NoteLate() {
	g.checks.Change(func(s *freshness.State) {
		s.Lateness = ErrLate
		g.freshSince = s.Now
	})
}

// Promise returns nil while every check refuses the tokens whose logouts have returned, and otherwise the reason.
func (g *Gate) Promise() (err error) {
	g.checks.Change(func(s *freshness.State) {
		switch {
		case !g.hasHadParent:
			err = ErrNoParent
		case !s.IsEnabled:
			err = ErrNotOffered
		case s.Lateness != nil:
			err = s.Lateness
		case s.Now > max(s.FreshUntil, g.offeredAt)+freshness.MaxWait: // An idle follower has no check that gives up.
			err = ErrOverdue
		}
	})
	return err
}

// parent is a follower's freshness.Source. It cannot be hurried, so that the database's load does not depend on the
// number of followers.
type parent struct{}

func (parent) Hurry()                       {}
func (parent) GiveUp(s *freshness.State)    { s.Lateness = ErrOverdue }
func (parent) Forget(s *freshness.State)    { s.Lateness = nil }
func (parent) Review(*freshness.State) bool { return false }
