package gossip

import (
	"fmt"
	"slices"
	"time"
)

// An open cluster has no list that says who belongs to it: nodes that share its name and
// its key are one cluster as soon as they hear each other. Two that were founded apart, one for
// tests and one for users, say, would become one without a word. So a cluster has an
// identity, the origin of the member that founded it, which members keep in their folders
// and tell in heartbeats. Whoever hears another one says so. The two become one all
// the same: they may be halves that a network has parted at the very first start, and if
// these refused each other, each would accept for good what the other has revoked. Those who
// want strangers refused name the members.

const (
	// foundAfter is how long a member that has caught up listens for an identity before
	// it makes one. Clusters younger than that have nothing that would tell them apart.
	foundAfter = 10 * time.Second

	// bothHear is how long a member keeps to its identity after it has heard another
	// one, so that those on the other side hear of it too.
	bothHear = 10 * HeartbeatEvery

	// maxMet bounds the identities of which a member takes note in one life.
	maxMet = 16
)

// founder is the identity of an open cluster, as one member knows it.
type founder struct {
	is, noted Origin        // 0: none yet; and as in the last commit
	since     time.Duration // when this member had caught up; 0: not yet
	others    []Origin      // those that were heard in this life, and those that this member has given up
	met       Meeting       // with the latest of them
	metAt     time.Duration
}

// Meeting says that members of a cluster that was founded apart were heard.
type Meeting struct {
	Ours, Theirs Origin // who founded the two
	Name         string // of the member that told of theirs
}

// unstored returns the identity if the folder is to say another one than it does, else 0.
func (f *founder) unstored() Origin {
	if f.is == f.noted {
		return 0
	}
	return f.is
}

// Identity returns that of the cluster, for people, or "" while it is not known: the origin of
// the member that founded an open one, and else what its named members agreed on.
func (c *Core) Identity() string {
	switch {
	case c.named != nil && c.named.have.Cluster != ClusterID{}:
		return fmt.Sprintf("%x", c.named.have.Cluster[:])
	case c.founder.is != 0:
		return c.founder.is.String()
	}
	return ""
}

// Meeting returns the latest meeting with a cluster that was founded apart, if there
// was one in this life, and when that was.
func (c *Core) Meeting() (m Meeting, at time.Duration, ok bool) {
	return c.founder.met, c.founder.metAt, c.founder.met.Theirs != 0
}

// hearFounder takes what p says of the identity.
func (c *Core) hearFounder(now time.Duration, p *peer, theirs Origin) {
	f := &c.founder
	switch {
	case theirs == 0 || theirs == f.is:
	case f.is == 0:
		f.is = theirs
	case len(f.others) < maxMet && !slices.Contains(f.others, theirs):
		f.others = append(f.others, theirs)
		f.met, f.metAt = Meeting{f.is, theirs, p.name}, now
	}
}

// settleFounder makes an identity where there is none, and of those that have met keeps the smallest one.
func (c *Core) settleFounder(now time.Duration) {
	f := &c.founder
	switch {
	case c.named != nil || !c.Synced():
		return
	case f.since == 0:
		f.since = now
	case f.is == 0 && now-f.since >= foundAfter && c.isFirst(now):
		f.is = c.cfg.Origin
	case len(f.others) > 0 && slices.Min(f.others) < f.is && now-f.metAt >= bothHear:
		given := f.is
		f.is = slices.Min(f.others)
		f.others = append(f.others, given)
	}
}

// isFirst reports whether no member that is there has a smaller origin: one of them founds.
func (c *Core) isFirst(now time.Duration) bool {
	for _, p := range c.peers.all() {
		if p.alive(now) {
			return c.cfg.Origin < p.origin
		}
	}
	return true
}
