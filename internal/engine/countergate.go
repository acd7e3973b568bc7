package engine

import (
	"time"
)

// KeepsCounters implements [rescind/cluster.Node.KeepsCounters].
func (n *Node) KeepsCounters() bool { return n.feed.keepsCounters() }

// keepsCounters implements Node.KeepsCounters. The feed passes the result on to the followers.
func (f *followerFeed) keepsCounters() bool {
	v := f.state.latest()
	return v != nil && v.synced && !f.hasOldFollowers() && f.backend.membersReadCounters(v)
}

// hasOldFollowers reports whether a follower below this node may be too old to read counters.
func (f *followerFeed) hasOldFollowers() bool {
	return f.enabled() && f.feed.HasOldFollowers(time.Now())
}

// awaitFollowers gives the followers of a restarted node time to reconnect and to state their protocol version. The
// wait is unnecessary if the list holds a counter, which proves that all nodes have been upgraded. Only the loop calls
// awaitFollowers, before the node becomes ready.
func (f *followerFeed) awaitFollowers() {
	if f.awaited {
		return
	}
	f.awaited = true
	hasRunBefore := f.backend.Identity().Previous.Epoch != 0
	if (hasRunBefore || f.set.Len() > 0) && !f.set.HoldsCounters() {
		f.feed.ExpectOldFollowers(time.Now())
	}
}

// heardMembersReadCounters reports whether the other members in v, and their followers, read counters. It leaves out
// those that this node has not heard since its own start, and reports whether there are any.
func (s *nodeState) heardMembersReadCounters(v *view) (allRead, hasUnheard bool) {
	for _, m := range v.members {
		switch {
		case s.hasLeftForGood(m):
		case m.Protocol == 0:
			hasUnheard = true
		case !m.ReadsCounters:
			return false, hasUnheard
		}
	}
	return true, hasUnheard
}
