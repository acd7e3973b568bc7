package nodeapi

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"rescind"
	"rescind/internal/base/defaults"
	"rescind/internal/protocol/recordfmt"
)

// Adapter makes a [Node] of any value. Its zero value stands for no node. A verifier keeps the Adapter itself, so that
// its methods are inlined in a check.
type Adapter struct {
	abilities Ability

	// A field is nil if the node lacks its methods.
	checker   Checker
	revoker   Revoker
	suspender Suspender
	explainer Explainer
	digester  Digester
	holder    Holder
	clock     Clock
	fresh     Fresh
	watcher   Watcher
	lifetime  interface{ MaxLifetime() time.Duration }
	retainer  interface{ Retention() time.Duration }
	peers     interface{ ClocksAhead() time.Duration }
	expecter  interface{ ExpectMaxStaleness(time.Duration) }
	policy    interface{ MaxStaleness() time.Duration }
	capacity  interface{ FreeCapacity() int }
	strict    interface{ HasStrictMode() bool }
	roles     interface{ AssignRole(string, recordfmt.Role) }
	consumer  interface {
		Consume(context.Context, rescind.Token, rescind.Mode) error
	}
	suspensions interface {
		SuspendedUntil(issuer, subject string) (time.Time, bool)
	}
	following interface {
		MaxLifetime() time.Duration
		ClusterLifetime() time.Duration
	}
	raises interface {
		LifetimeAt(issued rescind.Millis) time.Duration
	}
	pauses interface {
		RecentPause() (began, ended time.Duration, ok bool)
		FreshWithin(time.Duration) bool
	}
}

var _ Node = (*Adapter)(nil)

var (
	errNoRevoke  = errors.New("the node takes no revocations")
	errNoSuspend = errors.New("the node takes no suspensions")
	errNoConsume = errors.New("the node takes no one-time tokens")
	errNoWaitFor = errors.New("the node cannot wait for versions")
)

// Adapt returns the adapter of node, which may be nil. It calls none of the node's methods.
func Adapt(node any) *Adapter {
	a := new(Adapter)
	a.note(HasRevoke, assign(&a.revoker, node))
	a.note(HasSuspend, assign(&a.suspender, node))
	a.note(HasConsume, assign(&a.consumer, node))
	a.note(HasExplain, assign(&a.explainer, node))
	a.note(HasDigest, assign(&a.digester, node))
	a.note(HasHoldings, assign(&a.holder, node))
	a.note(HasLifetime, assign(&a.lifetime, node))
	a.note(HasRetention, assign(&a.retainer, node))
	a.note(HasClock, assign(&a.clock, node))
	a.note(HasFreshness, assign(&a.fresh, node))
	a.note(IsFollower, assign(&a.following, node))
	assign(&a.checker, node)
	assign(&a.watcher, node)
	assign(&a.peers, node)
	assign(&a.expecter, node)
	assign(&a.policy, node)
	assign(&a.capacity, node)
	assign(&a.strict, node)
	assign(&a.roles, node)
	assign(&a.suspensions, node)
	assign(&a.raises, node)
	assign(&a.pauses, node)
	return a
}

func assign[T any](field *T, node any) (ok bool) {
	*field, ok = node.(T)
	return ok
}

func (a *Adapter) note(ability Ability, has bool) {
	if has {
		a.abilities |= ability
	}
}

// Missing names the methods whose absence weakens checks or logouts. Members, followers and the node of package
// rescindtest have them all.
func (a *Adapter) Missing() (methods []string) {
	for name, ability := range map[string]any{
		"MaxLifetime": a.lifetime, "KnowsTime": a.clock, "ClocksAhead": a.peers, "RecentPause": a.pauses,
		"FreshWithin/WaitFor": a.fresh, "Explain": a.explainer, "Digest": a.digester, "Holdings/MayHold": a.holder,
		"FreeCapacity": a.capacity, "Suspend/Reinstate": a.suspender, "SuspendedUntil": a.suspensions,
		"Consume": a.consumer, "WatchToken": a.watcher,
	} {
		if ability == nil {
			methods = append(methods, name)
		}
	}
	slices.Sort(methods)
	return methods
}

// WarnOfMissing logs a warning if the node lacks optional methods. node is the value passed to Adapt.
func (a *Adapter) WarnOfMissing(log *slog.Logger, node any) {
	if missing := a.Missing(); missing != nil {
		log.Warn("the node lacks optional methods, which weakens checks and logouts; if it is a wrapper, embed the "+
			"node's own type, such as *cluster.Node, and not an interface", "type", fmt.Sprintf("%T", node), "missing", missing)
	}
}

// The remaining methods implement Node, which documents them.

func (a *Adapter) Has(ability Ability) bool { return a.abilities&ability == ability }

func (a *Adapter) Revoke(ctx context.Context, r rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	if a.revoker == nil {
		return rescind.Receipt{}, errNoRevoke
	}
	return a.revoker.Revoke(ctx, r, ack)
}

func (a *Adapter) Suspend(ctx context.Context, s rescind.Suspension, ack rescind.Ack) (rescind.Receipt, error) {
	if a.suspender == nil {
		return rescind.Receipt{}, errNoSuspend
	}
	return a.suspender.Suspend(ctx, s, ack)
}

func (a *Adapter) Reinstate(ctx context.Context, r rescind.Reinstatement, ack rescind.Ack) (rescind.Receipt, error) {
	if a.suspender == nil {
		return rescind.Receipt{}, errNoSuspend
	}
	return a.suspender.Reinstate(ctx, r, ack)
}

func (a *Adapter) Consume(ctx context.Context, t rescind.Token, mode rescind.Mode) error {
	if a.consumer == nil {
		return errNoConsume
	}
	return a.consumer.Consume(ctx, t, mode)
}

func (a *Adapter) MayBeStrict() bool { return a.strict == nil || a.strict.HasStrictMode() }

func (a *Adapter) Explain(t rescind.Token) []rescind.Finding {
	if a.explainer == nil {
		return nil
	}
	return a.explainer.Explain(t)
}

func (a *Adapter) Digest(key rescind.Key) rescind.Digest { return a.digester.Digest(key) }

func (a *Adapter) MayHold(issuer string) func() bool { return a.holder.MayHold(issuer) }

func (a *Adapter) Holdings() map[uint32]rescind.Holding { return a.holder.Holdings() }

func (a *Adapter) AssignRole(issuer string, role recordfmt.Role) {
	if a.roles != nil {
		a.roles.AssignRole(issuer, role)
	}
}

func (a *Adapter) HasCounters() bool { return a.explainer != nil }

func (a *Adapter) SuspendedUntil(issuer, subject string) (until time.Time, ok bool) {
	if a.suspensions == nil || subject == "" {
		return time.Time{}, false
	}
	return a.suspensions.SuspendedUntil(issuer, subject)
}

func (a *Adapter) FreeCapacity() int {
	if a.capacity == nil {
		return defaults.MaxRevocations
	}
	return a.capacity.FreeCapacity()
}

func (a *Adapter) MaxLifetime() time.Duration {
	if a.lifetime == nil {
		return rescind.MaxLifetimeLimit
	}
	return a.lifetime.MaxLifetime()
}

func (a *Adapter) LifetimeAt(issued rescind.Millis) time.Duration {
	if a.raises == nil {
		return rescind.MaxLifetimeLimit
	}
	return a.raises.LifetimeAt(issued)
}

func (a *Adapter) ClusterLifetime() time.Duration {
	if a.following == nil {
		return a.MaxLifetime()
	}
	return a.following.ClusterLifetime()
}

func (a *Adapter) Retention() time.Duration {
	if a.retainer == nil {
		return 0
	}
	return a.retainer.Retention()
}

func (a *Adapter) KnowsTime() bool {
	if a.clock == nil {
		return a.checker == nil || a.checker.Check(rescind.Token{}) != rescind.Unknown
	}
	return a.clock.KnowsTime()
}

func (a *Adapter) ClocksAhead() time.Duration {
	if a.peers == nil {
		return 0
	}
	return a.peers.ClocksAhead()
}

func (a *Adapter) RecentPause() (began, ended time.Duration, ok bool) {
	if a.pauses == nil {
		return 0, 0, false
	}
	return a.pauses.RecentPause()
}

func (a *Adapter) HasCaughtUp() bool {
	_, ended, paused := a.RecentPause()
	return !paused || a.pauses.FreshWithin(ended)
}

func (a *Adapter) FreshWithin(limit time.Duration) bool {
	return a.fresh != nil && a.fresh.FreshWithin(limit)
}

func (a *Adapter) WaitFor(ctx context.Context, version string) error {
	if a.fresh == nil {
		return errNoWaitFor
	}
	return a.fresh.WaitFor(ctx, version)
}

func (a *Adapter) ExpectMaxStaleness(limit time.Duration) {
	if a.expecter != nil {
		a.expecter.ExpectMaxStaleness(limit)
	}
}

func (a *Adapter) MaxStaleness() (limit time.Duration, ok bool) {
	if a.policy == nil {
		return 0, false
	}
	return a.policy.MaxStaleness(), true
}

func (a *Adapter) Watcher() Watcher {
	if a.watcher == nil {
		return poller{Checker: a.checker}
	}
	return a.watcher
}
