package cluster

import (
	"rescind"
	"rescind/filter"
	"rescind/follow/stream"
	"rescind/gossip"
	"rescind/gossip/transport"
	"rescind/internal/engine"
)

// Status is a snapshot of a node's state and of its view of the cluster. See [engine.Status].
type Status = engine.Status

// KeyStatus reports a member's progress in rotating the cluster key. See [engine.KeyStatus].
type KeyStatus = engine.KeyStatus

// Staleness bounds how far a node may be behind the members in its member list. See [engine.Staleness].
type Staleness = engine.Staleness

// BoundKind says which revocations a staleness bound covers. See [engine.BoundKind].
type BoundKind = engine.BoundKind

// These are the kinds of staleness bound. [engine.BoundKind] explains them.
const (
	BoundMajority = engine.BoundMajority
	BoundListed   = engine.BoundListed
)

// Quorum is a node's view of the members that Config.Members lists. See [engine.Quorum].
type Quorum = engine.Quorum

// Member is another node as this one sees it. See [engine.Member].
type Member = engine.Member

// MemberState is the state of another member, as this node sees it. See [engine.MemberState].
type MemberState = engine.MemberState

// These are the states of a member. [engine.MemberState] explains them.
const (
	MemberAlive       = engine.MemberAlive
	MemberUnreachable = engine.MemberUnreachable
	MemberLeft        = engine.MemberLeft
	MemberRemoved     = engine.MemberRemoved
)

// Lag is how far one member is behind in storing the revocations that another member accepted. See [engine.Lag].
type Lag = engine.Lag

// MaxLagged limits the entries of Member.Lags. See [engine.MaxLagged].
const MaxLagged = engine.MaxLagged

// Counters counts events since the node started.
type Counters = Counts[uint64]

// Counts lists a node's counters, each of type T. See [engine.Counts].
type Counts[T any] = engine.Counts[T]

// Refused counts the requests that the node has rejected since it started, by reason. See [engine.Refused].
type Refused = engine.Refused

// Queue is the fill level of one of a node's internal queues. See [engine.Queue].
type Queue = engine.Queue

// StoreStats reports on a node's storage: its disk, or the shared log. See [engine.StoreStats].
type StoreStats = engine.StoreStats

// FilterStats reports the memory use of the revocation set and the statistics of its Bloom filter.
type FilterStats = filter.Stats

// CompareStats counts anti-entropy rounds by result. In each round, a node compares its set with a peer's.
type CompareStats = gossip.CompareStats

// TransportStatus is the state of one transport, either memberlist or NATS.
type TransportStatus = transport.Status

// FollowStats is a snapshot of the feed that a node serves to its followers.
type FollowStats = stream.Stats

// Following describes the connection between a follower, which only checks tokens, and its parent, the node from which
// the follower copies the revocations. See [engine.Following].
type Following = engine.Following

// NotEnforcing names the nodes whose release is too old to enforce suspensions. See [engine.NotEnforcing].
type NotEnforcing = engine.NotEnforcing

// Histogram counts durations in fixed buckets. See [rescind.Histogram].
type Histogram = rescind.Histogram
