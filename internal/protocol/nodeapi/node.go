// Package nodeapi is how Rescind's own code sees a node. The verifier, the issuer, the replica and the code that logs
// out all use it, so it imports none of them.
//
// Applications pass a node as a small interface, such as token.Checker or guard.Node. A constructor calls [Adapt] once,
// and keeps the result, which has every method of [Node]:
//
//	node := nodeapi.Adapt(config.Checker)
//	free := node.FreeCapacity() // This is the default capacity if the Checker lacks the method.
//
// Call [Node.Has] only where no answer can stand in for a missing method.
//
// [Store] stores the records of one logout in their order, and [InOrder] those of a suspension.
package nodeapi

import (
	"context"
	"time"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// Node has all that a member or a follower offers. The node behind it may lack methods, as a wrapper that embeds an
// interface does. A sentence that begins with "Fallback" says what happens then.
type Node interface {
	// Has reports whether the node has the methods of an ability.
	Has(Ability) bool

	// These methods change the list. Fallback: they fail, and a verifier stores no records of its own.
	Revoker
	Suspender
	Consume(context.Context, rescind.Token, rescind.Mode) error

	// MayBeStrict reports whether Consume may accept rescind.Strict. Fallback: true, so that the caller tries.
	MayBeStrict() bool

	// Explain looks up each claim of a token. Fallback: no findings, so a revoked token cannot log out everywhere, and
	// a repeated logout counts towards the quota.
	Explainer

	// Digest must not be called without HasDigest.
	Digester

	// MayHold and Holdings are those of a [Holder], and must not be called without HasHoldings.
	MayHold(issuer string) func() bool
	Holdings() map[uint32]rescind.Holding

	// AssignRole tells the node what the records under an issuer name mean to an operator. It affects no check.
	// Fallback: nothing happens, so the node may count those records as revocations.
	AssignRole(issuer string, role recordfmt.Role)

	// HasCounters reports whether the node is known to store a [rescind.Counter]. Rescind's own nodes do, and they all
	// have Explain. Another node may drop the field Counter of a revocation, which would hide a reused token.
	HasCounters() bool

	// SuspendedUntil returns when the suspension of a subject ends. Fallback: no suspension, so a suspended user's
	// token counts as revoked.
	SuspendedUntil(issuer, subject string) (until time.Time, ok bool)

	// FreeCapacity returns how many more records fit. Fallback: the default capacity.
	FreeCapacity() int

	// MaxLifetime returns the longest lifetime of a token, and LifetimeAt the limit for a token that was issued before
	// MaxLifetime was raised. Fallback for both: rescind.MaxLifetimeLimit.
	MaxLifetime() time.Duration
	LifetimeAt(issued rescind.Millis) time.Duration

	// ClusterLifetime returns how long a follower's cluster keeps a revocation. Fallback: MaxLifetime.
	ClusterLifetime() time.Duration

	// Retention returns how long a member keeps a revocation, which still covers a lifetime that has been lowered.
	// Fallback: 0.
	Retention() time.Duration

	// KnowsTime reports whether the clock can be trusted. Fallback: true, unless Check answers rescind.Unknown.
	Clock

	// ClocksAhead returns the lead of the fastest clock that the node has measured. Fallback: 0.
	ClocksAhead() time.Duration

	// RecentPause returns how long ago a freeze of the process began and ended, and HasCaughtUp reports whether the node
	// has all that happened meanwhile. Fallback: no pause, so a request is dated on arrival.
	RecentPause() (began, ended time.Duration, ok bool)
	HasCaughtUp() bool

	// FreshWithin and WaitFor say how up to date the node is. Fallback: both fail, and so does a check that asks for a
	// version or a staleness limit.
	Fresh

	// ExpectMaxStaleness tells the node of a check's limit in advance. Fallback: nothing happens.
	ExpectMaxStaleness(time.Duration)

	// MaxStaleness returns the node's own limit. Fallback: ok is false.
	MaxStaleness() (limit time.Duration, ok bool)

	// Watcher returns the node itself. Fallback: a Watcher that checks the token every second.
	Watcher() Watcher
}

// Ability names methods whose absence changes what the caller does.
type Ability uint16

// These are the abilities for which [Node.Has] answers.
const (
	HasRevoke    Ability = 1 << iota
	HasSuspend           // Suspend and Reinstate
	HasConsume           // Without it, one-time tokens and DPoP are errors.
	HasExplain           // Without it, a subject's state cannot be shown.
	HasDigest            // Without it, DPoP nonces are an error.
	HasHoldings          // Without it, changed settings go unnoticed, and a logout by jti ends every token with that jti.
	HasLifetime          // Without it, no constructor can compare lifetimes, so each logout must pass [Outlasts].
	HasRetention         // Without it, a token from before the lifetime was lowered cannot log out.
	HasClock             // KnowsTime
	HasFreshness         // FreshWithin and WaitFor
	IsFollower           // ClusterLifetime; only a follower's lifetimes change at run time
)

// Suspender is a node that can suspend subjects.
type Suspender interface {
	Suspend(context.Context, rescind.Suspension, rescind.Ack) (rescind.Receipt, error)
	Reinstate(context.Context, rescind.Reinstatement, rescind.Ack) (rescind.Receipt, error)
}

// Explainer is a node that returns the result of looking up each claim of a token.
type Explainer interface {
	Explain(rescind.Token) []rescind.Finding
}

// Digester is a node that computes the keyed digest of a Key. All nodes of a cluster compute the same digest, and
// outsiders cannot compute it.
type Digester interface {
	Digest(rescind.Key) rescind.Digest
}

// Holder is a node that knows under which issuer names it holds records.
type Holder interface {
	Explainer
	Digester

	// MayHold returns a function that reports whether there may be a record under this issuer name. That function must
	// not block or allocate.
	MayHold(issuer string) func() bool

	// Holdings summarises the records in effect by their rescind.Digest.Issuer. The result may be some seconds old,
	// and must not be modified.
	Holdings() map[uint32]rescind.Holding
}

// Clock is a node that knows whether this machine's wall clock can be trusted at present. KnowsTime must not block.
type Clock interface {
	KnowsTime() bool
}

// Fresh is a node that knows how up to date it is.
type Fresh interface {
	// FreshWithin reports whether the node is known to be at most limit behind. It must not block.
	FreshWithin(limit time.Duration) bool

	// WaitFor returns nil once Check reflects all revocations up to version. It must limit both the waiting time
	// and the number of waiting callers. It returns a *rescind.InvalidError if version is malformed.
	WaitFor(ctx context.Context, version string) error
}
