package nodeapi

import (
	"context"
	"errors"
	"time"

	"rescind"
	"rescind/internal/base/defaults"
	"rescind/internal/protocol/recordfmt"
)

// StandIn gives the answers of [Own] for a node that lacks those methods. A fake embeds it, and overrides the methods
// that it simulates. The fake then counts as one of Rescind's own nodes.
type StandIn struct {
	checker Checker // checker is nil in the zero value, which always trusts the clock.
}

// StandInFor returns the stand-in for a node that has only the method Check. checker may be nil.
func StandInFor(checker Checker) StandIn { return StandIn{checker: checker} }

// KnowsTime distrusts the clock only while Check returns rescind.Unknown.
func (s StandIn) KnowsTime() bool {
	return s.checker == nil || s.checker.Check(rescind.Token{}) != rescind.Unknown
}

// Explain finds nothing. So a revoked token cannot log out everywhere, and a repeated logout counts towards the quota.
func (StandIn) Explain(rescind.Token) []rescind.Finding { return nil }

// Digest returns the zero digest, which is no secret. Callers must test for [IsOwn] first.
func (StandIn) Digest(rescind.Key) rescind.Digest { return rescind.Digest{} }

// CheckerFor returns held.
func (StandIn) CheckerFor(held Checker, _ rescind.Token) Checker { return held }

// MayHold returns nil, because the stand-in keeps no list.
func (StandIn) MayHold(string) func() bool { return nil }

// Holdings reports no records.
func (StandIn) Holdings() map[uint32]rescind.Holding { return nil }

// AssignRole does nothing, so the node may count those records as revocations.
func (StandIn) AssignRole(string, recordfmt.Role) {}

// SuspendedUntil reports no suspension, so a suspended user's token counts as revoked.
func (StandIn) SuspendedUntil(_, _ string) (until time.Time, ok bool) { return time.Time{}, false }

// FreeCapacity returns the default capacity.
func (StandIn) FreeCapacity() int { return defaults.MaxRevocations }

// HasStrictMode returns true, so that the caller tries.
func (StandIn) HasStrictMode() bool { return true }

// LifetimeAt knows of no earlier lifetime.
func (StandIn) LifetimeAt(rescind.Millis) time.Duration { return rescind.MaxLifetimeLimit }

// Retention returns 0, so a token from before the lifetime was lowered cannot log out.
func (StandIn) Retention() time.Duration { return 0 }

// ClocksBehind knows no other clock.
func (StandIn) ClocksBehind() time.Duration { return 0 }

// RecentPause reports no pause, so a request is dated on arrival.
func (StandIn) RecentPause() (began, ended time.Duration, ok bool) { return 0, 0, false }

// FreshWithin returns false, so a check that has a staleness limit fails.
func (StandIn) FreshWithin(time.Duration) bool { return false }

// WaitFor fails, and so does a check that asks for a version.
func (StandIn) WaitFor(context.Context, string) error { return errNoWaitFor }

var errNoWaitFor = errors.New("the node cannot wait for versions")

// ExpectMaxStaleness does nothing.
func (StandIn) ExpectMaxStaleness(time.Duration) {}

// MaxStaleness returns 0.
func (StandIn) MaxStaleness() time.Duration { return 0 }

// Offline is the node against which settings are validated, before any node runs. It never becomes ready.
type Offline struct {
	StandIn
	Lifetime time.Duration // MaxLifetime returns this value.
}

func (n Offline) MaxLifetime() time.Duration { return n.Lifetime }

func (Offline) Check(rescind.Token) rescind.Verdict { return rescind.Unknown }

func (Offline) KnowsTime() bool { return false }

func (Offline) WatchToken(rescind.Token, func()) (stop func()) { return func() {} }

func (Offline) Consume(context.Context, rescind.Token, rescind.Mode) error {
	return rescind.ErrNotReady
}

func (Offline) Revoke(context.Context, rescind.Revocation, rescind.Ack) (rescind.Receipt, error) {
	return rescind.Receipt{}, rescind.ErrNotReady
}
