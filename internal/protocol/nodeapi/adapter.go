package nodeapi

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"rescind"
)

// Adapter has every method of a member or a follower, whichever of them its node has. Get one from [Adapt]. A verifier
// keeps the Adapter by value, which saves a check one indirection.
type Adapter struct {
	Own // Own is the node, or else its StandIn.

	abilities Ability

	// These are the promised interfaces. A field is nil if the node lacks its methods.
	checker   Checker
	revoker   Revoker
	suspender Suspender
	watcher   Watcher
	lifetime  interface{ MaxLifetime() time.Duration }
	peers     interface{ ClocksAhead() time.Duration }
	consumer  interface {
		Consume(context.Context, rescind.Token, rescind.Mode) error
	}
	following interface {
		MaxLifetime() time.Duration
		ClusterLifetime() time.Duration
	}
}

// Suspender is a node that can suspend subjects.
type Suspender interface {
	Suspend(context.Context, rescind.Suspension, rescind.Ack) (rescind.Receipt, error)
	Reinstate(context.Context, rescind.Reinstatement, rescind.Ack) (rescind.Receipt, error)
}

// Ability names methods whose absence changes what the caller does.
type Ability uint8

// These are the abilities for which [Adapter.Has] answers.
const (
	HasRevoke   Ability = 1 << iota // Without it, a verifier stores no records of its own.
	HasSuspend                      // The node has Suspend and Reinstate.
	HasConsume                      // Without it, one-time tokens and DPoP are errors.
	HasLifetime                     // Without it, nobody can compare lifetimes, so each logout must pass [Outlasts].
	IsFollower                      // The node has ClusterLifetime. Only a follower's lifetimes change at run time.

	// IsOwn means that the node implements [Own]. Without it, a subject's state cannot be shown, DPoP nonces are an
	// error, changed settings go unnoticed, and refreshes store no counters.
	IsOwn
)

var (
	errNoRevoke  = errors.New("the node takes no revocations")
	errNoSuspend = errors.New("the node takes no suspensions")
	errNoConsume = errors.New("the node takes no one-time tokens")
)

// Adapt returns the adapter of node, which may be nil. It calls none of the node's methods.
func Adapt(node any) *Adapter {
	a := new(Adapter)
	a.note(HasRevoke, assign(&a.revoker, node))
	a.note(HasSuspend, assign(&a.suspender, node))
	a.note(HasConsume, assign(&a.consumer, node))
	a.note(HasLifetime, assign(&a.lifetime, node))
	a.note(IsFollower, assign(&a.following, node))
	a.note(IsOwn, assign(&a.Own, node))
	assign(&a.checker, node)
	assign(&a.watcher, node)
	assign(&a.peers, node)

	if !a.Has(IsOwn) {
		a.Own = StandInFor(a.checker)
	}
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

// Has reports whether the node has the methods of an ability.
func (a *Adapter) Has(ability Ability) bool { return a.abilities&ability == ability }

// Missing names the methods whose absence weakens checks or logouts. Members, followers and the node of package
// rescindtest have them all.
func (a *Adapter) Missing() (methods []string) {
	for name, ability := range map[string]any{
		"MaxLifetime": a.lifetime, "ClocksAhead": a.peers, "Suspend/Reinstate": a.suspender, "Consume": a.consumer,
		"WatchToken": a.watcher,
	} {
		if ability == nil {
			methods = append(methods, name)
		}
	}
	slices.Sort(methods)

	if !a.Has(IsOwn) {
		methods = append(methods, "(the methods that only Rescind's own nodes have)")
	}
	return methods
}

// WarnOfMissing logs a warning if the node lacks optional methods. node is the value passed to Adapt.
func (a *Adapter) WarnOfMissing(log *slog.Logger, node any) {
	if missing := a.Missing(); missing != nil {
		log.Warn("the node lacks optional methods, which weakens checks and logouts; if it is a wrapper, embed the "+
			"node's own type, such as *cluster.Node, and not an interface; hide none of its methods by a field or "+
			"another signature", "type", fmt.Sprintf("%T", node), "missing", missing)
	}
}

// Revoke fails without HasRevoke.
func (a *Adapter) Revoke(ctx context.Context, r rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	if a.revoker == nil {
		return rescind.Receipt{}, errNoRevoke
	}
	return a.revoker.Revoke(ctx, r, ack)
}

// Suspend fails without HasSuspend.
func (a *Adapter) Suspend(ctx context.Context, s rescind.Suspension, ack rescind.Ack) (rescind.Receipt, error) {
	if a.suspender == nil {
		return rescind.Receipt{}, errNoSuspend
	}
	return a.suspender.Suspend(ctx, s, ack)
}

// Reinstate fails without HasSuspend.
func (a *Adapter) Reinstate(ctx context.Context, r rescind.Reinstatement, ack rescind.Ack) (rescind.Receipt, error) {
	if a.suspender == nil {
		return rescind.Receipt{}, errNoSuspend
	}
	return a.suspender.Reinstate(ctx, r, ack)
}

// Consume fails without HasConsume.
func (a *Adapter) Consume(ctx context.Context, t rescind.Token, mode rescind.Mode) error {
	if a.consumer == nil {
		return errNoConsume
	}
	return a.consumer.Consume(ctx, t, mode)
}

// SuspendedUntil is the method of Own, but also takes the empty subject of a token without a user.
func (a *Adapter) SuspendedUntil(issuer, subject string) (until time.Time, ok bool) {
	if subject == "" {
		return time.Time{}, false
	}
	return a.Own.SuspendedUntil(issuer, subject)
}

// MaxLifetime returns the longest lifetime of a token. Without HasLifetime, that is rescind.MaxLifetimeLimit.
func (a *Adapter) MaxLifetime() time.Duration {
	if a.lifetime == nil {
		return rescind.MaxLifetimeLimit
	}
	return a.lifetime.MaxLifetime()
}

// ClusterLifetime returns how long a follower's cluster keeps a revocation. At other nodes, that is MaxLifetime.
func (a *Adapter) ClusterLifetime() time.Duration {
	if a.following == nil {
		return a.MaxLifetime()
	}
	return a.following.ClusterLifetime()
}

// ClocksAhead returns the lead of the fastest clock that the node has measured, or 0 if the node lacks the method.
func (a *Adapter) ClocksAhead() time.Duration {
	if a.peers == nil {
		return 0
	}
	return a.peers.ClocksAhead()
}

// Watcher returns the node. If that lacks WatchToken, it returns a Watcher that checks the token every second.
func (a *Adapter) Watcher() Watcher {
	if a.watcher == nil {
		return poller{Checker: a.checker}
	}
	return a.watcher
}
