package cluster

import "rescind/internal/engine"

// Reason describes a condition that an operator should know about, such as why the node is not ready.
// See [engine.Reason].
type Reason = engine.Reason

// ReasonKind is the machine-readable code of a Reason. See [engine.ReasonKind].
type ReasonKind = engine.ReasonKind

// These are the kinds of Reason. [engine.ReasonKind] explains them.
const (
	ReasonFailed          = engine.ReasonFailed
	ReasonClosed          = engine.ReasonClosed
	ReasonLoading         = engine.ReasonLoading
	ReasonLooking         = engine.ReasonLooking
	ReasonSynchronising   = engine.ReasonSynchronising
	ReasonNoPeer          = engine.ReasonNoPeer
	ReasonEmpty           = engine.ReasonEmpty
	ReasonNoRoom          = engine.ReasonNoRoom
	ReasonForeignKey      = engine.ReasonForeignKey
	ReasonNoMajority      = engine.ReasonNoMajority
	ReasonMembers         = engine.ReasonMembers
	ReasonNotNamed        = engine.ReasonNotNamed
	ReasonClockOff        = engine.ReasonClockOff
	ReasonOtherVersion    = engine.ReasonOtherVersion
	ReasonStoreAway       = engine.ReasonStoreAway
	ReasonStoreFull       = engine.ReasonStoreFull
	ReasonStoreLost       = engine.ReasonStoreLost
	ReasonStoreUnfit      = engine.ReasonStoreUnfit
	ReasonNarrow          = engine.ReasonNarrow
	ReasonUnreachable     = engine.ReasonUnreachable
	ReasonStoreRollup     = engine.ReasonStoreRollup
	ReasonStrangers       = engine.ReasonStrangers
	ReasonMerged          = engine.ReasonMerged
	ReasonNoTransport     = engine.ReasonNoTransport
	ReasonNoParent        = engine.ReasonNoParent
	ReasonOtherCluster    = engine.ReasonOtherCluster
	ReasonMixedParents    = engine.ReasonMixedParents
	ReasonLifetime        = engine.ReasonLifetime
	ReasonWritesPending   = engine.ReasonWritesPending
	ReasonStoreUnread     = engine.ReasonStoreUnread
	ReasonStrictUnusable  = engine.ReasonStrictUnusable
	ReasonNoList          = engine.ReasonNoList
	ReasonProvisional     = engine.ReasonProvisional
	ReasonMinority        = engine.ReasonMinority
	ReasonEmptyUntil      = engine.ReasonEmptyUntil
	ReasonLifetimesDiffer = engine.ReasonLifetimesDiffer
	ReasonSecretsDiffer   = engine.ReasonSecretsDiffer
	ReasonOtherStore      = engine.ReasonOtherStore
)

// ReasonKinds returns every ReasonKind, for callers that must handle each of them.
func ReasonKinds() []ReasonKind { return engine.ReasonKinds() }

// Words returns the Text of each reason.
func Words(reasons []Reason) []string { return engine.Words(reasons) }

// Has reports whether any of the reasons has the given kind.
func Has(reasons []Reason, kind ReasonKind) bool { return engine.Has(reasons, kind) }
