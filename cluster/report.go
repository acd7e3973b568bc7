package cluster

import (
	"rescind"
	"rescind/filter"
	"rescind/follow/stream"
	"rescind/gossip"
	"rescind/internal/engine"
)

// MaxLagged limits how many members are compared with each other for Member.Lags, because the cost is quadratic. Only
// the first MaxLagged entries of Status.Members are compared.
const MaxLagged = engine.MaxLagged

// Counters counts events since the node started. [Counts] lists the fields.
type Counters = Counts[uint64]

// FilterStats reports the memory use of the revocation set and the statistics of its Bloom filter.
type FilterStats = filter.Stats

// CompareStats counts anti-entropy rounds by result. In each round, a node compares its set with a peer's.
type CompareStats = gossip.CompareStats

// FollowStats is a snapshot of the feed that a node serves to its followers.
type FollowStats = stream.Stats

// Histogram counts durations in fixed buckets. See [rescind.Histogram].
type Histogram = rescind.Histogram

// ReasonKinds returns every ReasonKind, for callers that must handle each of them.
func ReasonKinds() []ReasonKind { return engine.ReasonKinds() }

// Words returns the Text of each reason.
func Words(reasons []Reason) []string { return engine.Words(reasons) }

// Has reports whether any of the reasons has the given kind.
func Has(reasons []Reason, kind ReasonKind) bool { return engine.Has(reasons, kind) }
