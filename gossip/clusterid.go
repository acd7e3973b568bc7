package gossip

import (
	"slices"
	"time"
)

const (
	// chooseIDAfter is how long a synced node listens for an identity before it creates one. Younger clusters cannot be
	// told apart.
	chooseIDAfter = 10 * time.Second

	// keepIDFor is how long a node keeps its identity after it has heard another one, so that the other side notices
	// the merge too.
	keepIDFor = 10 * HeartbeatEvery

	// maxOtherIDs bounds the foreign identities that one process run records.
	maxOtherIDs = 16
)

// Meeting describes contact with a cluster that was bootstrapped separately.
type Meeting struct {
	Ours, Theirs Origin // the identities of the two clusters
	Name         string // the member that announced the other identity
}

// clusterIdentity detects the merge of two dynamic clusters.
//
// Nodes that share a cluster name and key form one cluster as soon as they reach each other, so a test cluster could
// merge with a production cluster unnoticed. Each cluster therefore has an identity: the origin of the node that
// bootstrapped it. Members store the identity and announce it in heartbeats. A member that hears another identity
// reports a Meeting, and both sides converge on the lower identity.
//
// The merge is not refused. The two sides may be halves of one cluster that was partitioned at its first start, and
// each would forever accept the tokens that the other has revoked. Static membership does refuse other clusters.
type clusterIdentity struct {
	id, stored Origin        // the current identity and the committed one; 0 means none
	syncedAt   time.Duration // when tick was first called; 0 before that
	others     []Origin      // the other identities that were heard or given up during this process run
	meeting    Meeting       // the latest contact with one of them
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

// unsaved returns the identity if it differs from the stored one, and otherwise 0.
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

// observe processes the identity that the member with the given name announces.
func (c *clusterIdentity) observe(now time.Duration, name string, theirs Origin) {
	switch {
	case theirs == 0 || theirs == c.id:
	case c.id == 0:
		c.id = theirs
	case len(c.others) < maxOtherIDs && !slices.Contains(c.others, theirs):
		c.others = append(c.others, theirs)
		c.meeting, c.metAt = Meeting{Ours: c.id, Theirs: theirs, Name: name}, now
	}
}

// tick creates an identity if there is none, and adopts the lowest one after a merge. It is called only while the node
// is synced. Of the live members, the one with the lowest origin creates the identity. peers is sorted by origin.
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

func isLowestAlive(now time.Duration, self Origin, peers []*peer) bool {
	i := slices.IndexFunc(peers, func(p *peer) bool { return p.alive(now) })
	return i < 0 || self < peers[i].origin
}
