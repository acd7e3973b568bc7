package cluster

import (
	"time"

	"rescind"
	"rescind/filter"
	"rescind/follow/stream"
	"rescind/gossip"
	"rescind/gossip/transport"
)

// Status is a node's view of itself and its cluster at one moment.
type Status struct {
	Cluster string
	Name    string
	Origin  string // 16 hexadecimal digits, fixed for the life of the data folder
	Epoch   uint64 // raised at every start

	// Identity is that of the cluster, made when it was founded: two that share a name
	// and a key differ in it. Empty: not known yet.
	Identity string

	Uptime time.Duration

	Key KeyStatus // zero on a follower, and until the cluster key is first changed

	Ready   bool
	Reasons []Reason // why not ready, or what else an operator should know

	Staleness Staleness
	Bound     BoundKind // what Staleness is about
	Quorum    *Quorum   // of the named members; nil in an open cluster
	Members   []Member  // the other nodes
	Room      int       // how many other nodes there is room for

	Revocations map[rescind.Scope]int // live revocations
	Total       int                   // their sum
	Max         int                   // the configured limit
	MaxBytes    int                   // that of Filter.Bytes; 0: none
	// by scope, the revocations that came into force here since the start, accepted here or elsewhere
	InForce [rescind.ScopeIss + 1]uint64
	Filter  FilterStats // memory, and what the Bloom filter measures of itself

	Comparisons CompareStats // rounds of anti-entropy that this node has begun

	Transports []TransportStatus
	Counters   Counters
	Window     Histogram // propagation delay of revocations accepted here, one sample per node and revocation

	Accepted map[rescind.Scope]uint64 // Counters.Revoked by scope
	Refused  Refused

	StalenessSeen Histogram // of the bound, looked at every 100 ms; while it is unknown nothing is counted
	Gaps          Histogram // how long gaps in the streams of members lasted
	Queues        []Queue
	InboxBytes    int64 // of the messages that wait in the queue inbox

	Store StoreStats

	Followers *FollowStats // that follow this node; nil: none may
	Follows   *Following   // set on a follower; nil on a member

	// NotEnforcing is nil unless a subject is suspended and some node is too old to enforce that.
	NotEnforcing *NotEnforcing

	// Deprecated: Use Transports, which is the same slice.
	Carriers []TransportStatus `json:"-"`
}

// KeyStatus says how far a member has got with changing the cluster key.
type KeyStatus struct {
	Change int    // counts the changes, from 1
	Step   string // the last one taken in that change: "add", "use" or "retire"
}

// FilterStats is the memory of the set, and what its Bloom filter measures of itself.
type FilterStats = filter.Stats

// CompareStats counts the rounds of anti-entropy by their result.
type CompareStats = gossip.CompareStats

// TransportStatus is the condition of memberlist or of NATS.
type TransportStatus = transport.Status

// FollowStats is the state of a node's feed at one moment.
type FollowStats = stream.Stats

// Following says whom a node follows that keeps no revocations itself.
type Following struct {
	Parent  string   // a member, or a relay
	State   string   // seeking, greeted, loading or following
	Relays  int      // between this node and a member
	Members []string // of the cluster, as the parent says

	Pending int // revocations that are in effect only here, because no member has stored them
}

// Refused counts what was refused since the node was opened, by reason: invalid,
// full, not_ready, isolated, closed, timeout, failed, and for uses also used,
// revoked, undecided and stale. Every reason is there.
type Refused struct {
	Revocations map[string]uint64
	Uses        map[string]uint64 // of one-time tokens
}

// StoreStats is what a node's disk shows.
type StoreStats struct {
	DiskBytes uint64    // of all files in the folder
	LogBytes  uint64    // of the part of the log that is not in tables yet
	FreeBytes uint64    // that were left on the folder's file system, about a minute ago
	Capacity  uint64    // of that, in bytes; 0: neither is known
	Syncs     Histogram // the time of each sync of the log

	SharedBytes uint64 // that the shared log takes
	SharedLimit uint64 // at which it is full; 0: none, or there is no such log
	Losses      uint64 // times that it was found to lack what it had acknowledged
	Rewritten   uint64 // records that this node has written back into it
	Strangers   uint64 // messages there that nobody of this cluster has written

	SlowOperations   uint64 // those on the disk that took longer than five seconds
	BackgroundErrors uint64 // failures to write or merge tables
	Crowded          uint64 // times that a file could not be opened, because the process had too many open
}

// MemberState is what this node believes of another.
type MemberState string

const (
	MemberAlive       MemberState = "alive"  // heard within a few heartbeats
	MemberUnreachable MemberState = "silent" // not heard for a while; it still counts
	MemberLeft        MemberState = "left"   // left gracefully; it no longer counts
)

// Member is another node as this one sees it.
type Member struct {
	Name   string
	Origin string
	Epoch  uint64
	State  MemberState

	// Protocol is the version of the protocol that this node speaks with it: the newest that
	// both know. It is 0 before its first heartbeat.
	Protocol int

	// Staleness bounds how long ago a revocation may have been acknowledged by
	// this member without being known here. Known is false until it has been
	// measured once.
	Staleness time.Duration
	Known     bool

	// ClockSkew is by how much its wall clock is ahead of this node's, give or
	// take ClockSkewError; both are 0 until they are measured.
	ClockSkew, ClockSkewError time.Duration

	// Copied says that within the last quarter of an hour two processes have run from copies
	// of its data folder.
	Copied bool

	LastHeard time.Duration // since its last heartbeat
	Behind    uint64        // revocations of its stream announced but not yet known here
	Unacked   uint64        // revocations of our stream that it has not acknowledged yet

	// Lags says which of the other members it is behind, by their Origin. It is as old as its
	// last heartbeat, and up to a second more. See MaxLagged.
	Lags map[string]Lag

	// Window is its part of Status.Window. It is empty for members beyond the
	// first 256 that acknowledged something.
	Window Histogram
}

// Staleness bounds how far a node may be behind the members it lists: every
// revocation that any of them acknowledged longer than Bound ago is known here.
// It is measured by echo on this node's clock alone.
type Staleness struct {
	Known bool          // false: no bound can be stated
	Bound time.Duration // 0 when alone
}

// Counters count since the node was opened.
type Counters = Counts[uint64]

// Counts is the table of a node's counters. A row is all that Status and /v1/cluster need of one.
type Counts[T any] struct {
	Revoked       T `json:"revoked"`        // revocations accepted here
	Applied       T `json:"applied"`        // records received from others that changed the local set
	Repairs       T `json:"repairs"`        // ranges asked for because of a gap
	StateRequests T `json:"state_requests"` // chunks of full state asked for
	Swept         T `json:"swept"`          // records forgotten after their expiry
	// messages that were not encrypted with our key, or of another cluster or version
	Refused  T `json:"refused"`
	Unsigned T `json:"unsigned"` // sealed messages that were not signed by whom they said they were from
	// acknowledgements and answers in the name of a member that has not made them
	ForgedAcks T `json:"forged_acks"`
	Epochs     T `json:"epochs"` // epochs that a member told of another, which contradicted it
	// numbers that a member has not given to records, or that its stream can't have reached
	Numbers      T `json:"numbers"`
	Newcomers    T `json:"newcomers"`           // members that one told of beyond those that it may
	Malformed    T `json:"malformed"`           // sealed messages that could not be understood
	Dropped      T `json:"dropped"`             // messages that came faster than they could be taken
	Commits      T `json:"commits"`             // synced writes to the store
	Waits        T `json:"waits"`               // calls of WaitFor that had to wait
	WaitTimeouts T `json:"wait_timeouts"`       // those of them that ended before the version was there
	WaitsRefused T `json:"waits_refused"`       // calls of WaitFor that were refused because too many waited
	TooStale     T `json:"too_stale"`           // bounds on the staleness, of a route or a request, that could not be met
	Healed       T `json:"healed"`              // records that were missing here and that only a comparison found
	Unsound      T `json:"unsound"`             // parts of the set in memory that were found corrupted
	OtherVersion T `json:"other_version"`       // messages of nodes that speak another version
	TurnedAway   T `json:"turned_away"`         // messages of nodes for which there was no room
	Crowded      T `json:"streams_crowded_out"` // streams of members that there was no room to remember
	// times that a member said that another process runs from a copy of its data folder
	Copies       T `json:"copies"`
	ReadsDropped T `json:"reads_dropped"` // requests of others to read the set that found no room
	CompareBytes T `json:"compare_bytes"` // sent for comparisons, before the seal
	// of Applied, those that memberlist brought in a batch before anything else did
	FirstByGossip T `json:"first_by_gossip"`
	FirstByNATS   T `json:"first_by_nats"` // of Applied, those that NATS did
	Duplicates    T `json:"duplicates"`    // messages that a second transport brought, too
	Replayed      T `json:"replayed"`      // messages that came before by the same transport, or too late to tell
	// requests that were not answered because they may have been recorded long ago
	Undated  T `json:"undated"`
	Deferred T `json:"deferred"` // requests of members that had made this node send as much as they may

	Consumed         T `json:"consumed"`          // one-time tokens used here
	ConsumeRefused   T `json:"consume_refused"`   // uses refused here because the token was used or revoked
	ConsumeUndecided T `json:"consume_undecided"` // strict uses of which nobody could say whether they are the first
	// tokens used here although another node had used them earlier; see DoubleUse
	DoubleUses T `json:"double_uses"`
}

// FirstBy returns how many revocations the transport called name brought first.
func (c Counts[T]) FirstBy(name string) T {
	return map[string]T{"gossip": c.FirstByGossip, "nats": c.FirstByNATS}[name]
}

// Histogram is a snapshot of durations in fixed buckets: upper bounds, ascending;
// counts, one per bound, not cumulative, and a last one above all bounds; and the
// sum.
type Histogram = rescind.Histogram
