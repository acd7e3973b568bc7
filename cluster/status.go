package cluster

import (
	"time"

	"rescind"
	"rescind/filter"
	"rescind/follow/stream"
	"rescind/gossip"
	"rescind/internal/network/delivery"
)

// Status is a snapshot of a node's state and of its view of the cluster.
type Status struct {
	Cluster string
	Name    string
	Origin  string // the ID of the data directory, as 16 hexadecimal digits
	Epoch   uint64 // increases each time the node starts

	// Identity is the cluster's ID, which is generated when the cluster is bootstrapped. It distinguishes two
	// clusters that have the same name and key. It is empty until the node has learned it.
	Identity string

	Uptime time.Duration

	Key KeyStatus // the progress of cluster key rotation; zero on a follower and before the first rotation

	Ready   bool
	Reasons []Reason // why the node is not ready, and any other conditions that need attention

	ServesStale bool // the policy lets checks pass however stale the node is; otherwise see ReasonOutOfTouch

	Staleness Staleness
	Bound     BoundKind // says which revocations the field Staleness covers
	Quorum    *Quorum   // whether a majority of Config.Members is reachable; nil if that list is empty
	Members   []Member  // the other nodes
	Room      int       // the maximum number of other members

	// Revocations counts the unexpired revocations, by scope. A user counts once, whether logged out, suspended or both.
	Revocations map[rescind.Scope]int
	Total       int // the sum of Revocations

	// Records is the size of the list. It exceeds Total, because a revocation may take several records, and because the
	// list also holds records of its own.
	Records  int
	Max      int // the configured limit on Records
	MaxBytes int // the configured limit on Filter.Bytes; 0 means none

	// InForce counts, by scope, the revocations that have taken effect on this node since it started, regardless of
	// which node accepted them.
	InForce [rescind.ScopeIss + 1]uint64
	Filter  FilterStats // memory use and Bloom filter statistics

	Comparisons CompareStats // this node's anti-entropy rounds, which compare its set with a peer's

	Transports []TransportStatus
	Counters   Counters
	// Window is a histogram of the propagation delay: the time from a call of Revoke on this node to a peer's
	// acknowledgement. It has one sample for each revocation and peer.
	Window Histogram

	Accepted map[rescind.Scope]uint64 // the revocations that this node accepted, by scope
	Refused  Refused

	// StalenessSeen is a histogram of the staleness bound, sampled every 100 ms while the bound is known.
	StalenessSeen Histogram
	Gaps          Histogram // how long it took to obtain records that were found to be missing
	Queues        []Queue
	InboxBytes    int64 // the size of the messages that are waiting in the queue named "inbox"

	Store StoreStats

	// UsesLeases reports that the node has a database, or follows a member that has one. Guaranteed reports that it
	// refuses a token as soon as the token's logout has returned, which needs a lease.
	UsesLeases bool
	Guaranteed bool

	// Unresponsive counts the replicas that keep their registration in the database, but have not answered this
	// node for 40 s. While there is one, each logout at this node takes 400 ms.
	Unresponsive int

	InMemory    bool      // Config.Memory is set
	ListStart   time.Time // see [Node.ListStart]
	Provisional bool      // the list in memory is provisional, so revocations are not confirmed; see [Memory]
	Minority    bool      // this replica in memory does not reach a majority of the members

	Followers *FollowStats // the followers of this node; nil if it does not accept followers
	Follows   *Following   // set on a follower; nil on a member

	// NotEnforcing reports the nodes whose software is too old to enforce the suspension of a user (subject). It is nil
	// if there is no such node, or if no subject is suspended.
	NotEnforcing *NotEnforcing
}

// BoundKind says which revocations a staleness bound covers. A bound of 2 s means that the node holds every covered
// revocation that was acknowledged more than 2 s ago.
type BoundKind string

const (
	BoundMajority BoundKind = "majority" // Revocations that a majority of Config.Members has acknowledged.
	BoundListed   BoundKind = "listed"   // Revocations that any member in this node's member list has acknowledged.
)

// KeyStatus reports a member's progress in rotating the cluster key.
type KeyStatus struct {
	Change int    // the number of the rotation, starting at 1
	Step   string // the last completed step of that rotation: "add", "use" or "retire"
}

// FilterStats reports the memory use of the revocation set and the statistics of its Bloom filter.
type FilterStats = filter.Stats

// CompareStats counts anti-entropy rounds by result. In each round, a node compares its set with a peer's.
type CompareStats = gossip.CompareStats

// TransportStatus is the state of one transport, either memberlist or NATS.
type TransportStatus = delivery.Status

// FollowStats is a snapshot of the feed that a node serves to its followers.
type FollowStats = stream.Stats

// Following describes the connection between a follower, which only checks tokens, and its parent, the node from which
// the follower copies the revocations.
type Following struct {
	Parent  string   // the node that this node follows: a member, or another follower (a relay)
	State   string   // the connection's phase: "seeking", "greeted", "loading" or "following"
	Relays  int      // the number of relays between this node and a member
	Members []string // the cluster's members, as reported by the parent

	Pending int // revocations that this follower enforces but that no member has stored yet

	// Promise is "holds" if the next request after a logout gets 401 at this follower. Otherwise it says why not.
	Promise string
}

// Refused counts the requests that the node has rejected since it started, by reason. Both maps have the keys
// "invalid", "full", "not_ready", "isolated", "closed", "timeout" and "failed". The map Uses also has the keys "used",
// "revoked", "undecided" and "stale". A key is present even if its count is 0.
type Refused struct {
	Revocations map[string]uint64
	Uses        map[string]uint64 // rejected uses of one-time tokens
}

// StoreStats reports on a node's storage: its disk, or the shared log.
type StoreStats struct {
	DiskBytes uint64    // the size of all files in the data directory
	LogBytes  uint64    // the size of the write-ahead log that has not been flushed to tables
	FreeBytes uint64    // free space on the data directory's file system, measured about once a minute
	Capacity  uint64    // the file system's total size in bytes; 0 means that Capacity and FreeBytes are unknown
	Syncs     Histogram // the duration of each sync of the write-ahead log

	SharedBytes uint64 // the size of the shared log
	SharedLimit uint64 // the size limit of the shared log; 0 if there is no limit or no shared log
	Losses      uint64 // how often the shared log was found to have lost acknowledged records
	Rewritten   uint64 // records that this node has written back to the shared log after a loss
	Strangers   uint64 // messages in the shared log that no member of this cluster wrote

	SQL        bool   // Config.SQL is set, so the shared log is in a database
	CheckWaits uint64 // checks that waited for a read of that database or, on a follower, for a lease

	SlowOperations   uint64 // disk operations that took longer than five seconds
	BackgroundErrors uint64 // failed background flushes or compactions in the storage engine
	Crowded          uint64 // how often opening a file failed because the process was out of descriptors
}

// MemberState is the state of another member, as this node sees it.
type MemberState string

const (
	MemberAlive       MemberState = "alive"  // a heartbeat from the member has arrived recently
	MemberUnreachable MemberState = "silent" // the member's heartbeats have stopped, but it is still listed
	MemberLeft        MemberState = "left"   // the node shut down gracefully and no longer counts as a member
)

// Member is another node as this one sees it.
type Member struct {
	Name   string
	Origin string
	Epoch  uint64
	State  MemberState

	// Protocol is the newest protocol version that both this node and the member support. It is 0 until the
	// member's first heartbeat arrives.
	Protocol int

	// Staleness bounds how far this node is behind the member: this node has every revocation that the member
	// acknowledged longer ago than Staleness. Known is false until the first measurement of Staleness.
	Staleness time.Duration
	Known     bool

	// ClockSkew is how far the member's wall clock is ahead of this node's, plus or minus ClockSkewError. Both are
	// 0 until they have been measured.
	ClockSkew, ClockSkewError time.Duration

	// Copied reports that, within the last 15 minutes, two processes have run from copies of the member's data
	// directory.
	Copied bool

	LastHeard time.Duration // the time since the member's last heartbeat arrived
	Behind    uint64        // revocations that the member has announced and this node has not received
	Unacked   uint64        // revocations from this node that the member has not acknowledged

	// Lags reports how far the member is behind each of the other members, keyed by their Origin. A member has no entry
	// if nothing from it is missing. The figures come from the member's last heartbeat and are refreshed at most once a
	// second. See [MaxLagged].
	Lags map[string]Lag

	// Window is the propagation delay from this node to the member. It is recorded for at most 256 members, and is
	// empty for the rest. Status.Window combines the samples of all members.
	Window Histogram
}

// Staleness bounds how far a node may be behind the members in its member list. The node has every revocation that any
// of those members acknowledged more than Bound ago. The node measures the bound from the members' replies to its
// heartbeats, using only its own clock.
type Staleness struct {
	Known bool          // false if the node cannot give a bound
	Bound time.Duration // 0 if the node has no peers
}

// Counters counts events since the node started.
type Counters = Counts[uint64]

// Counts lists a node's counters, each of type T. A field that is added here appears in both Status and
// /v1/cluster.
type Counts[T any] struct {
	Revoked       T `json:"revoked"`        // revocations that this node accepted
	Applied       T `json:"applied"`        // records from other nodes that changed the local set
	Repairs       T `json:"repairs"`        // requests that this node sent for records that it had missed
	StateRequests T `json:"state_requests"` // snapshot chunks requested from peers
	Swept         T `json:"swept"`          // expired records that were deleted
	// Refused counts messages with the wrong key, cluster name or protocol version.
	Refused T `json:"refused"`
	// Unsigned counts messages that decrypted correctly but were not signed by their claimed sender.
	Unsigned T `json:"unsigned"`
	// ForgedAcks counts acknowledgements and heartbeat replies that did not come from the member that they name.
	ForgedAcks T `json:"forged_acks"`
	// Epochs counts the false epochs that this node rejected. A member's epoch is a number that increases each time the
	// member starts. A reported epoch is false if it is implausibly high, or if that member contradicts it.
	Epochs T `json:"epochs"`
	// Numbers counts the invalid sequence numbers that this node rejected. Each member numbers its own records. A
	// number is invalid if that member never assigned it, or if the member cannot have written that many records.
	Numbers T `json:"numbers"`
	// Newcomers counts how often this node ignored a peer's report of an unknown node. This node ignores such reports
	// once the peer has introduced too many nodes.
	Newcomers    T `json:"newcomers"`
	Malformed    T `json:"malformed"`     // messages that decrypted but could not be parsed
	Dropped      T `json:"dropped"`       // messages dropped because the node could not keep up
	Commits      T `json:"commits"`       // synced writes to the store
	Waits        T `json:"waits"`         // calls of WaitFor that had to wait
	WaitTimeouts T `json:"wait_timeouts"` // calls of WaitFor that gave up before the revocation arrived
	WaitsRefused T `json:"waits_refused"` // calls of WaitFor rejected because too many were waiting
	// TooStale counts the calls of CheckWithin and FreshWithin in which this node may have been further behind its
	// peers than the caller allowed.
	TooStale     T `json:"too_stale"`
	Healed       T `json:"healed"`        // missing records recovered by comparing sets with a peer
	Unsound      T `json:"unsound"`       // checksum mismatches found in the in-memory set
	OtherVersion T `json:"other_version"` // messages with an unsupported protocol version
	TurnedAway   T `json:"turned_away"`   // messages ignored because the cluster was full
	// Crowded counts how often this node could not keep track of which records it has from some other node, because its
	// table of nodes was full.
	Crowded T `json:"streams_crowded_out"`
	// Copies counts the reports of a copied data directory. A member sends such a report when another process is
	// running from a copy of that member's data directory.
	Copies T `json:"copies"`
	// ReadsDropped counts how often this node dropped a peer's request to read the revocation set, because too many
	// such requests were queued.
	ReadsDropped T `json:"reads_dropped"`
	CompareBytes T `json:"compare_bytes"` // bytes sent for anti-entropy, before encryption
	// FirstByGossip counts new records from other nodes that memberlist delivered before NATS did.
	FirstByGossip T `json:"first_by_gossip"`
	FirstByNATS   T `json:"first_by_nats"` // new records that NATS delivered before memberlist did
	Duplicates    T `json:"duplicates"`    // messages that also arrived over a second transport
	// FirstByEpidemic is the part of FirstByGossip that memberlist's broadcast queue delivered before any direct
	// message.
	FirstByEpidemic T `json:"first_by_epidemic"`
	// MissedDeadlines counts how often a replica did not acknowledge a logout in 400 ms, or in memory in 250 ms.
	MissedDeadlines T `json:"missed_deadlines"`

	// ExpiredLeases counts how often this node waited for a follower's acknowledgement until the lease ran out.
	ExpiredLeases T `json:"expired_leases"`
	// Replayed counts the messages that arrived a second time over the same transport. It also counts the messages that
	// were too old for this node to tell whether they had arrived before.
	Replayed T `json:"replayed"`
	// Undated counts the requests that this node did not answer because they may be replays of old messages.
	Undated T `json:"undated"`
	// Deferred counts the requests that this node did not answer because the requesting member had exhausted its reply
	// budget. That budget limits how much this node sends in reply to one member.
	Deferred T `json:"deferred"`

	Consumed         T `json:"consumed"`          // one-time tokens consumed on this node
	ConsumeRefused   T `json:"consume_refused"`   // one-time tokens rejected as already used or revoked
	ConsumeUndecided T `json:"consume_undecided"` // strict one-time token uses that JetStream could not decide
	// DoubleUses counts tokens that this node accepted although another node had consumed them earlier. See
	// [DoubleUse].
	DoubleUses T `json:"double_uses"`
}

// FirstBy returns the number of revocations that arrived first over the named transport, "gossip" or "nats".
func (c Counts[T]) FirstBy(name string) T {
	return map[string]T{"gossip": c.FirstByGossip, "nats": c.FirstByNATS}[name]
}

// Histogram counts durations in fixed buckets. See [rescind.Histogram].
type Histogram = rescind.Histogram
