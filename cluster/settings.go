package cluster

import (
	"time"

	"rescind/follow/stream"
)

// Gossip configures the memberlist transport.
type Gossip struct {
	Bind      string // host:port to listen on, UDP and TCP; port 0 picks one
	Advertise string // host:port at which peers reach this node; empty derives it from Bind
	// Join lists nodes to contact when joining (seeds). Each is host:port, dns+name:port or dnssrv+name. The node
	// retries them indefinitely.
	Join []string

	// Regional declares that members in other regions are reachable only through NATS. The node then does not warn when
	// gossip cannot reach those members.
	Regional bool

	// MaxStreamBytes limits the total memory that incoming connections may use before they have authenticated with the
	// cluster key. 0 means 64 MiB.
	MaxStreamBytes int64
}

// Memory configures a replica without a disk. The replicas hold the revocation list in memory, and spread it through
// Config.Gossip, Config.NATS or both. While one replica that holds a revocation lives, the revocation holds. If all
// replicas stop, users must log in again: a total restart never revives a token.
//
// For that purpose the list has a start time, and knows every revocation since then. Check returns rescind.Predated for
// a token that was issued earlier. A token without a time of issue gets that verdict until the list is older than
// Config.MaxLifetime.
//
// A starting replica copies the list and its start time from a peer. If it finds none, it starts a new list after three
// seconds. It waits longer if a transport fails or seeds are silent, and stays unready if most seeds are silent. A new
// list is provisional, and confirms no revocation, until two conditions hold: most replicas are reached, and either the
// seeds lead to a replica or NATS works. docs/internals/membership.md has the rules.
//
// By default, Revoke succeeds once a majority of all members holds the revocation, and a minority confirms nothing.
// With Config.ServeStale, one other live replica suffices, and the ack level "majority" counts live replicas.
//
// A suspension, or the revocation of a key, a client or an issuer, can also cover future tokens. A total restart
// forgets such records, and the new list accepts the tokens that are issued after its start. Their receipts warn of
// that.
type Memory struct {
	// EmptyUntil applies if Config.EmptyUntil is not set, and means the same.
	EmptyUntil time.Time
}

// SharedLog configures a node without a disk. The revocations are stored in one JetStream stream on the servers of
// Config.NATS, and all nodes of the cluster share that stream. The node joins as a new member at every start, and
// stores no revocations in Config.DataDir. No revocation is lost if all nodes stop at the same time.
//
// A revocation is durable as soon as the stream has stored it. The ack level then only says how many nodes must
// already enforce the revocation.
type SharedLog struct {
	Stream   string // The stream's name. Empty means "rescind-log-" followed by the cluster's name.
	Domain   string // The stream's JetStream domain. Empty means the servers' own domain.
	Replicas int    // The number of servers that hold a newly created stream: 1, 3 or 5. 0 means 1.
	MaxBytes int64  // The size at which a newly created stream refuses more records. 0 means 1 GiB.

	// DangerouslyAssumeSync allows NATS servers that are not embedded in a node. Each server must be configured with
	// sync_interval: always, which the node cannot verify. Without that setting, a power failure can lose acknowledged
	// revocations.
	DangerouslyAssumeSync bool
}

// OneTime configures strict one-time tokens, which the whole cluster accepts at most once. The NATS servers of
// Config.NATS decide which use of a token is the first, and must have JetStream enabled. The node enables JetStream on
// its embedded server (NATS.Embed). Every node must use the same servers and the same number of buckets.
type OneTime struct {
	// Buckets is the number of key-value buckets that the tokens are spread over. 0 means 4; the maximum is 64.
	Buckets int
	// Replicas is the number of servers that store each bucket: 1, 3 or 5. 0 means 1.
	Replicas int

	// DangerouslyAssumeSync allows NATS servers that are not embedded in a node. Each server must be configured
	// with sync_interval: always, which the node cannot verify. Without that setting, a token can be used a second
	// time after a power failure.
	DangerouslyAssumeSync bool

	// Domain is the JetStream domain of the buckets. Empty means SharedLog.Domain or, if that is not set either, the
	// domain of the servers that the node connects to. If the buckets already exist in those servers' domain, the node
	// keeps using them.
	Domain string
}

// Followers configures the feed for followers. A follower keeps a copy of the revocations and checks tokens, but is
// not a member of the cluster. Zero values select the defaults.
type Followers struct {
	Listen string // The host:port on which the feed listens, over TCP. Port 0 picks a free port.
	stream.Limits
}
