// Package nodeapi declares a node's optional methods, and the order in which the records of one logout are stored.
// The verifier, the issuer, the replica and the code that logs out all use it, so it imports none of them.
//
// This package is not for applications, which use [rescind/guard].
package nodeapi

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"rescind"
	"rescind/internal/base/problem"
)

// Abilities holds the optional methods of a node. The public interfaces cannot grow, so a constructor calls [Resolve]
// once and keeps the result. A field is nil if the node lacks its methods, as a wrapper that embeds an interface does.
// Each comment says what happens then. Package token documents the methods themselves.
type Abilities struct {
	// Without Lifetime, no constructor can compare lifetimes, so each logout must pass [Outlasts].
	Lifetime interface{ MaxLifetime() time.Duration }

	// Without Following, which only followers have, the lifetime counts as fixed.
	Following interface {
		MaxLifetime() time.Duration
		ClusterLifetime() time.Duration
	}

	// Without Retainer, a token from before the lifetime was lowered cannot log out.
	Retainer interface{ Retention() time.Duration }

	// Without Raises, a token from before the lifetime was raised may outlive its revocation.
	Raises interface {
		LifetimeAt(issued rescind.Millis) time.Duration
	}

	// Without Clock, the clock is trusted while the node is ready. Without Peers, no other clock counts as ahead.
	Clock interface{ KnowsTime() bool }
	Peers interface{ ClocksAhead() time.Duration }

	// Without Pauses, a request that has waited in a frozen process is dated on arrival.
	Pauses interface {
		RecentPause() (began, ended time.Duration, ok bool)
		FreshWithin(time.Duration) bool
	}

	// Without Fresh, a check that asks for a version or a staleness limit fails. Without Expecter, the node does not
	// learn of such a limit in advance. Without Policy, readiness assumes the default limit.
	Fresh interface {
		FreshWithin(time.Duration) bool
		WaitFor(ctx context.Context, version string) error
	}
	Expecter interface{ ExpectMaxStaleness(time.Duration) }
	Policy   interface{ MaxStaleness() time.Duration }

	// Without Explainer, a revoked token cannot log out everywhere, and a repeated logout counts towards the quota.
	// Each refresh then takes a record too; see [Abilities.HasCounters]. Without Digester, DPoP nonces are an error.
	Explainer explainer
	Digester  digester

	// Without Holdings, each alias of an issuer costs a lookup, changed settings go unnoticed, and a holder's logout
	// by jti ends every token with that jti.
	Holdings interface {
		explainer
		digester
		MayHold(issuer string) func() bool
		Holdings() map[uint32]rescind.Holding
	}

	// Without Capacity, a user's quota is a share of the default capacity.
	Capacity interface{ FreeCapacity() int }

	// Without Revoker, a verifier stores no records of its own.
	Revoker Revoker

	// Without Suspender, a suspension is an error. Without Suspensions, a suspended user's token counts as revoked.
	Suspender   Suspender
	Suspensions interface {
		SuspendedUntil(issuer, subject string) (time.Time, bool)
	}

	// Without Consumer, one-time tokens and DPoP are errors. Without Strict, a guard tries strict mode to find out
	// whether it is on.
	Consumer interface {
		Consume(context.Context, rescind.Token, rescind.Mode) error
	}
	Strict interface{ HasStrictMode() bool }

	// Without Watcher, a guard checks the token of an open stream every second.
	Watcher interface {
		WatchToken(t rescind.Token, revoked func()) (stop func())
	}

	checker Checker
}

// Suspender is a node that can suspend subjects.
type Suspender interface {
	Suspend(context.Context, rescind.Suspension, rescind.Ack) (rescind.Receipt, error)
	Reinstate(context.Context, rescind.Reinstatement, rescind.Ack) (rescind.Receipt, error)
}

type explainer interface {
	Explain(rescind.Token) []rescind.Finding
}

type digester interface {
	Digest(rescind.Key) rescind.Digest
}

// Resolve returns the abilities of node, which may be nil. It calls none of the node's methods.
func Resolve(node any) (a Abilities) {
	assign(&a.Lifetime, node)
	assign(&a.Following, node)
	assign(&a.Retainer, node)
	assign(&a.Raises, node)
	assign(&a.Clock, node)
	assign(&a.Peers, node)
	assign(&a.Pauses, node)
	assign(&a.Fresh, node)
	assign(&a.Expecter, node)
	assign(&a.Policy, node)
	assign(&a.Explainer, node)
	assign(&a.Digester, node)
	assign(&a.Holdings, node)
	assign(&a.Capacity, node)
	assign(&a.Revoker, node)
	assign(&a.Suspender, node)
	assign(&a.Suspensions, node)
	assign(&a.Consumer, node)
	assign(&a.Strict, node)
	assign(&a.Watcher, node)
	assign(&a.checker, node)
	return a
}

func assign[T any](field *T, node any) { *field, _ = node.(T) }

// Missing names the methods whose absence weakens checks or logouts. Members, followers and the node of package
// rescindtest have them all.
func (a *Abilities) Missing() (methods []string) {
	for name, ability := range map[string]any{
		"MaxLifetime": a.Lifetime, "KnowsTime": a.Clock, "ClocksAhead": a.Peers, "RecentPause": a.Pauses,
		"FreshWithin/WaitFor": a.Fresh, "Explain": a.Explainer, "Digest": a.Digester, "Holdings/MayHold": a.Holdings,
		"FreeCapacity": a.Capacity, "Suspend/Reinstate": a.Suspender, "SuspendedUntil": a.Suspensions,
		"Consume": a.Consumer, "WatchToken": a.Watcher,
	} {
		if ability == nil {
			methods = append(methods, name)
		}
	}
	slices.Sort(methods)
	return methods
}

// WarnOfMissing logs a warning if the node lacks optional methods. node is the value passed to Resolve.
func (a *Abilities) WarnOfMissing(log *slog.Logger, node any) {
	if missing := a.Missing(); missing != nil {
		log.Warn("the node lacks optional methods, which weakens checks and logouts; if it is a wrapper, embed the "+
			"node's own type, such as *cluster.Node, and not an interface", "type", fmt.Sprintf("%T", node), "missing", missing)
	}
}

// KnowsTime reports whether the node trusts this machine's clock. It returns true if there is no node.
func (a *Abilities) KnowsTime() bool {
	if a.Clock != nil {
		return a.Clock.KnowsTime()
	}
	return a.checker == nil || a.checker.Check(rescind.Token{}) != rescind.Unknown
}

// HasCounters reports whether the node is known to store a [rescind.Counter]. Rescind's own nodes do, and they all have
// Explain. An application's own node may drop the field Counter of a revocation, which would hide a reused token.
func (a *Abilities) HasCounters() bool { return a.Explainer != nil }

// ClocksAhead returns the lead of the fastest clock that the node has measured, or 0.
func (a *Abilities) ClocksAhead() time.Duration {
	if a.Peers == nil {
		return 0
	}
	return a.Peers.ClocksAhead()
}

// MaxLifetime returns the longest token lifetime that the node allows, or the highest possible one if that is unknown.
func (a *Abilities) MaxLifetime() time.Duration {
	if a.Lifetime == nil {
		return rescind.MaxLifetimeLimit
	}
	return a.Lifetime.MaxLifetime()
}

// SuspendedUntil returns when the suspension of a subject ends. ok is false unless the node knows of one.
func (a *Abilities) SuspendedUntil(issuer, subject string) (until time.Time, ok bool) {
	if a.Suspensions == nil || subject == "" {
		return time.Time{}, false
	}
	return a.Suspensions.SuspendedUntil(issuer, subject)
}

// Outlasts returns an error if a receipt shows that its record ends before a token that expires at lastExpiry. It
// allows for the clock of the member that has dated the record. A receipt without an expiry shows nothing.
func Outlasts(receipt rescind.Receipt, lastExpiry time.Time) error {
	if receipt.ExpiresAt.IsZero() || !receipt.ExpiresAt.Add(rescind.MaxClockSkew).Before(lastExpiry) {
		return nil
	}
	return shortLifetimeError(fmt.Sprintf("the logout is stored, but ends %v before its tokens may expire",
		lastExpiry.Sub(receipt.ExpiresAt).Round(time.Second)))
}

// ExplainRefusedExpiry turns a refused expiry into an error that names the node's settings, and returns other errors
// unchanged. Call it only for an expiry that comes from a verified token and lies in the future.
func ExplainRefusedExpiry(err error) error {
	if invalid, ok := errors.AsType[*rescind.InvalidError](err); ok && invalid.Field == "expires_at" {
		return shortLifetimeError("the token was not logged out: its expiry " + invalid.Problem)
	}
	return err
}

func shortLifetimeError(what string) error {
	return &problem.Error{Kind: problem.Unexpected, Detail: what + "; raise the node's MaxLifetime " +
		"(tokens.max-lifetime), and let any wrapper embed the node's own type instead of an interface"}
}
