package gossip

import (
	"cmp"
	"time"

	"rescind"
	"rescind/internal/identity"
)

// Defaults of Config.
const (
	maxPeers       = 1000
	heartbeatViews = 24
)

// Config is what a Core starts from. Every field is required unless its comment gives the zero value a meaning.
type Config struct {
	// Origin identifies this node's data directory. It is derived from Key.
	Origin Origin

	// Key is the data directory's private key. With the zero key, the Core neither signs messages nor checks MACs,
	// which is safe only among Cores in one process.
	Key identity.Key

	// Epoch numbers this process run. It must be higher than in any earlier run, and must already be durable.
	Epoch uint64

	// Name is the node's name, for display and for Members.
	Name string

	// Previous is the durable end of this node's previous epoch. It is zero if the data directory is new.
	Previous Position

	// Former is the origin that this data directory had under the first release, or 0.
	Former Origin

	// HoldsLegacy reports whether the node holds records of the first release. nil means never.
	HoldsLegacy func() bool

	// FeedsOutdated reports whether a follower or feed reader of the node does not enforce suspensions. nil means
	// never.
	FeedsOutdated func() bool

	// Watermarks is the stored version vector, as the commits of earlier runs left it. It has an entry for this
	// node's own origin only if Members is set.
	Watermarks map[Origin]Position

	// Notes holds the stored state of the peers in Watermarks. A peer without an entry counts as [Present].
	Notes map[Origin]StoredPeer

	// CompareEvery is the pause after an anti-entropy round that found no difference. 0 means 30 s.
	CompareEvery time.Duration

	// MaxPeers limits the number of other members, including unreachable ones. A node that arrives beyond the limit
	// is told that the cluster is full. 0 means 1,000.
	MaxPeers int

	// MaxMembers is the number of reachable members at which an unknown node is told that the cluster is full.
	// The limit is not exact: if two members each admit a node at the same moment, both nodes stay. 0 means that only
	// MaxPeers applies.
	MaxMembers int

	// HeartbeatViews is how many version vector entries one heartbeat carries. A longer vector is spread over several
	// heartbeats. 0 means 24, which fit in a datagram.
	HeartbeatViews int

	// Complete states that this data directory has caught up with its cluster at least once. Until then it may hold
	// only part of an interrupted snapshot. See Commit.Complete.
	Complete bool

	// Founder is the cluster's identity as of the last commit, or 0 if none was known.
	Founder Origin

	// ForgetAfter is how long an unreachable member stays on the member list. Its watermark is kept far longer,
	// for nodes that return late.
	ForgetAfter time.Duration

	// Confirmed is the last result of Core.Lapsing that an earlier process run stored. If it is 0, no record expires
	// until BelieveAfter has passed.
	Confirmed rescind.Millis

	// ClockTrials is the last result of Core.ClockTrials that an earlier process run stored. If it is empty, this
	// run must wait for the whole of BelieveAfter.
	ClockTrials ClockTrials

	// BelieveAfter is how long a wall clock that has jumped ahead must run steadily before records expire by it.
	// 0 means one hour.
	BelieveAfter time.Duration

	// Members lists the members of a static cluster, and must include Name. nil means that membership is dynamic:
	// every node that can be reached is a member.
	Members *Membership

	// Deprecated: Use Watermarks.
	Frontiers map[Origin]Position

	// Deprecated: Use HeartbeatViews.
	BeatViews int
}

func (cfg Config) withDefaults() Config {
	cfg.CompareEvery = cmp.Or(cfg.CompareEvery, compareEvery)
	cfg.MaxPeers = cmp.Or(cfg.MaxPeers, maxPeers)
	cfg.HeartbeatViews = cmp.Or(cfg.HeartbeatViews, heartbeatViews)
	cfg.BelieveAfter = cmp.Or(cfg.BelieveAfter, believeAfter)
	return cfg
}
