package follow

import (
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/recordfmt"
)

// Version is what this package speaks, and OldestVersion the oldest that it still
// understands: the pods of many teams are not upgraded in one night. Version 2 added Report,
// Compare, Sums and Shard. Version 3 added Cluster, Inquiry and Offer. Version 4 added LegacyKey.
// Version 5 added Outdated.
const (
	Version       = 5
	OldestVersion = 1
)

// Frame is what a child and its parent tell each other.
type Frame interface {
	kind() byte
	code(*coder)
}

// Hello opens a connection. Vector is what the child holds; empty: nothing.
type Hello struct {
	Newest, Oldest uint64 // versions that it speaks
	Instance       uint64 // drawn at its start
	Name           string // for people
	Vector         Vector
}

// Welcome takes the child in. Path is what is between the parent and a member: the
// instances of relays, the parent's own first, and none if it is a member.
type Welcome struct {
	Version uint64
	Name    string
	Resumed bool // else the whole set follows
	Path    []uint64
}

// Busy turns the child away, for a while.
type Busy struct {
	After  time.Duration // when it may ask here again
	Reason string
}

// Records brings revocations, of the set or of the feed.
type Records struct{ Records []rescind.Record }

// Mark says that with all frames before it the child holds what it states. Only what
// has changed since the last one is stated.
type Mark struct {
	Loaded bool // the whole set has been sent
	Whole  bool // and nothing beyond what all marks state, see gossip.Core.Gapless
	Held   []gossip.StreamProgress
}

// Probe asks for an Echo with its number.
type Probe struct {
	N         uint64
	Followers uint64 // that the child has itself, at any depth
}

// Report goes with each Probe and tells people how far followers are behind. No bound rests on it.
type Report struct {
	Behind time.Duration // the child's own staleness
	Oldest Oldest        // of the child and all that follow it
}

// Oldest is the follower that is furthest behind. The zero value is none.
type Oldest struct {
	Name   string
	Behind time.Duration
}

// Or returns whichever of the two is further behind.
func (o Oldest) Or(other Oldest) Oldest {
	if other.Behind > o.Behind {
		return other
	}
	return o
}

// Compare asks for the records of some shards, and then for Sums.
type Compare struct {
	From   recordfmt.Bucket // what expires earlier does not count: one side may have forgotten it
	Resend []uint64         // shards, which are the first bytes of digests
}

// Sums answers a Compare: see filter.Set.ShardSums.
type Sums struct{ Of [numShards]uint64 }

// Shard brings records that a Compare has asked for. They are not part of the feed.
type Shard struct{ Records []rescind.Record }

// Told is what a node says of itself to those that follow it.
type Told struct {
	Known bool          // whether Bound has a meaning
	Bound time.Duration // the node's own staleness
	// what Bound is about: what all listed members acknowledged (0), or a majority of the list with this number
	Kind    uint64
	Lapsing rescind.Millis // up to when what has lapsed may be forgotten; 0: nothing may
	Path    []uint64       // as of Welcome
	Members []string       // names of the members
}

// Echo answers a Probe, behind all that Told speaks of.
type Echo struct {
	N     uint64
	Clock rescind.Millis // the parent's wall clock
	Told
}

// Write asks for a revocation to be made durable by a member. The record travels, never
// an identifier. The record of a suspension or reinstatement is a request, which the member stamps again.
type Write struct {
	ID            uint64 // of the answer
	Record        rescind.Record
	Administrator bool
	Ack           rescind.Ack
	Wait          time.Duration // for the nodes that ack names
}

// Use asks a member for the use of a one-time token. It is never sent twice.
type Use struct {
	ID        uint64
	Digests   []rescind.Digest // of the token's jti, of its other identifiers, and any legacy digest of its jti
	Session   rescind.Record   // to be revoked if the token is used twice; without a digest: none
	IssuedAt  rescind.Millis
	ExpiresAt rescind.Millis
	Mode      rescind.Mode
	Wait      time.Duration
}

// Receipt answers a Write or a Use.
type Receipt struct {
	ID      uint64
	Code    Code
	Problem string // what more is to be said of the code; without a code, warnings, one on each line

	Record rescind.Record // what is in force; without a digest: nothing

	// These are as in rescind.Receipt.
	Version      string
	Acknowledged []rescind.NodeAck
	Missing      []string
	Reason       string
}

// Bye ends the connection: the parent goes, or wants its children to spread.
type Bye struct{ Reason string }
