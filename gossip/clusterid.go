package gossip

import (
	"slices"
	"time"
)

const (
	// chooseIDAfter is how long a node waits, after catching up, to learn the cluster ID from its peers. After that,
	// the node may create an ID itself. Until then a new cluster has no ID, so a merge with another cluster goes
	// undetected.
	chooseIDAfter = 10 * time.Second

	// keepIDFor is how long a node keeps announcing its own cluster ID after it has met a cluster with a lower ID,
	// before it adopts the lower one. The delay lets the other cluster see both IDs and notice the merge too.
	keepIDFor = 10 * HeartbeatEvery

	// maxOtherIDs limits how many IDs of other clusters one process run remembers.
	maxOtherIDs = 16
)

// Meeting describes contact with a cluster that was bootstrapped separately.
type Meeting struct {
	Ours, Theirs Origin // the identities of the two clusters
	Name         string // the name of the member that announced the other cluster's ID
}

// clusterIdentity detects the merge of two dynamic clusters.
//
// Nodes that share a cluster name and key form one cluster as soon as they reach each other, so a test cluster could
// merge with a production cluster unnoticed. Each cluster therefore has an identity: the origin of the node that
// bootstrapped it. Members store the identity and announce it in heartbeats. A member that receives another identity
// reports a Meeting, and both sides converge on the lower identity.
//
// The merge is reported but not refused, because the two sides may be halves of one cluster that was partitioned at its
// first start. If the halves stayed apart, each would forever accept the tokens that the other has revoked. A cluster
// with static membership, in contrast, does refuse other clusters.
type clusterIdentity struct {
	id, stored Origin        // the cluster ID in memory and the cluster ID on disk; 0 means none
	syncedAt   time.Duration // when tick was first called; 0 before that
	others     []Origin      // the IDs of other clusters, and this node's former IDs, seen in this process run
	meeting    Meeting       // the latest contact with another cluster
	metAt      time.Duration
}

func (c *clusterIdentity) String() string {
	if c.id == 0 {
		return ""
	}
	return c.id.String()
}

func (c *clusterIdentity) current() Origin { return c.id }

func (c *clusterIdentity) lastMeeting() (m Meeting, at time.Duration, ok bool) {
	return c.meeting, c.metAt, c.meeting.Theirs != 0
}

// unsaved returns the cluster ID if it has yet to be written to disk, and otherwise 0.
func (c *clusterIdentity) unsaved() Origin {
	if c.id == c.stored {
		return 0
	}
	return c.id
}

// committed is called when a commit is durable.
func (c *clusterIdentity) committed(commit *Commit) {
	if commit.Founder != 0 {
		c.stored = commit.Founder
	}
}

// observe processes theirID, the cluster ID that the member memberName has announced in a heartbeat.
func (c *clusterIdentity) observe(now time.Duration, memberName string, theirID Origin) {
	switch {
	case theirID == 0 || theirID == c.id:
	case c.id == 0:
		c.id = theirID
	case len(c.others) < maxOtherIDs && !slices.Contains(c.others, theirID):
		c.others = append(c.others, theirID)
		c.meeting, c.metAt = Meeting{Ours: c.id, Theirs: theirID, Name: memberName}, now
	}
}

// tick creates a cluster ID if there is none, and adopts the lowest ID after two clusters have merged. It is called
// only after this node has caught up. Only the live member with the lowest origin creates an ID. peers must be sorted
// by origin.
func (c *clusterIdentity) tick(now time.Duration, self Origin, peers []*peer) {
	switch {
	case c.syncedAt == 0:
		c.syncedAt = now
	case c.id == 0 && now-c.syncedAt >= chooseIDAfter && isLowestAlive(now, self, peers):
		c.id = self
	case len(c.others) > 0 && slices.Min(c.others) < c.id && now-c.metAt >= keepIDFor:
		former := c.id
		c.id = slices.Min(c.others)
		c.others = append(c.others, former)
	}
}

// postpone restarts the wait for the peers' cluster ID. It is called while a replica of a large fleet exchanges no
// heartbeats. Such a replica cannot learn the ID, so each one would otherwise create an ID of its own.
func (c *clusterIdentity) postpone() { c.syncedAt = 0 }

// isLowestAlive reports whether self is lower than the origin of every live peer. peers must be sorted by origin. A
// peer whose heartbeats are merely late counts as live. Otherwise both nodes would create an ID, and then report a
// merge.
func isLowestAlive(now time.Duration, self Origin, peers []*peer) bool {
	i := slices.IndexFunc(peers, func(p *peer) bool {
		return p.alive(now) || !p.hasLeft() && p.liveness.silence(now) < chooseIDAfter
	})
	return i < 0 || self < peers[i].origin
}
