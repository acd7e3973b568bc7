package follower

import (
	"cmp"
	"fmt"
	"time"

	"rescind"
	"rescind/internal/base/telemetry"
	"rescind/internal/replica"
)

// noticeFor is how long Status reports a conflict between parents after it was last seen. A follower changes
// its parent about this often, so it sees a lasting conflict again.
const noticeFor = 15 * time.Minute

// orphanedAfter is how long a follower that has refused a parent looks for one of its own cluster before it stops
// answering. It is below lease.MoveWait, so that no check that waits for a move is answered from the wrong list.
const orphanedAfter = 900 * time.Millisecond

// MaxLifetime returns the longest lifetime of a token that this node accepts now: ClusterLifetime, or
// Config.MaxLifetime if that is set and shorter. It does not block.
func (n *Node) MaxLifetime() time.Duration {
	lifetime := n.ClusterLifetime()
	return min(lifetime, cmp.Or(n.cfg.MaxLifetime, lifetime))
}

// ClusterLifetime returns how long a revocation without an expiry lasts: the members' maximum token lifetime, as
// the parent states it. The value is up to date before the node becomes ready, and follows later changes. Until a
// parent has stated a lifetime, it is Config.MaxLifetime, or 30 days. It does not block.
func (n *Node) ClusterLifetime() time.Duration { return n.replica.MaxLifetime() }

// Retention is like ClusterLifetime, but after the members have lowered their lifetime, it returns the earlier one
// until the tokens of that lifetime have expired.
func (n *Node) Retention() time.Duration { return n.replica.Retention(n.now().Wall) }

// LifetimeAt returns the members' limit for a token with this time of issue, if they have raised their lifetime since
// then, and otherwise rescind.MaxLifetimeLimit. It does not block.
func (n *Node) LifetimeAt(issued rescind.Millis) time.Duration { return n.replica.LifetimeAt(issued) }

// checkExpiry handles a revocation that is made before the node has had any parent. It returns rescind.ErrNotReady if
// rev expires beyond the lifetime that the node assumes. The members' lifetime may be longer, so rev is not known to be
// invalid.
func (n *Node) checkExpiry(rev rescind.Revocation) error {
	if n.linkState.Load().parent == "" && time.Until(rev.ExpiresAt) > n.Retention()+rescind.MaxLeeway {
		return fmt.Errorf("%w: no parent has stated the maximum token lifetime yet%s", rescind.ErrNotReady, n.why())
	}
	return nil
}

// notice is a conflict that the node has seen. The zero value is none.
type notice struct {
	text string
	at   time.Duration // on the steady clock
}

// recent returns the text, or "" if the conflict was seen more than noticeFor ago.
func (n notice) recent() string {
	if replica.SteadyClock()-n.at > noticeFor {
		return ""
	}
	return n.text
}

// conflicts holds the problems that a follower has found with its parents.
type conflicts struct {
	refused  notice // the latest parent of another cluster
	refusals int    // for sampling the log

	ownSeenAt time.Duration // when a parent of the node's own cluster last sent a frame

	changed notice // the latest change of the members' lifetime
}

// isOrphaned reports whether the only parents that the node reaches hold another cluster's list. The node then misses
// every logout. A refusal follows a handshake with this cluster's key, so an unauthenticated server cannot cause it.
func (c *conflicts) isOrphaned(now time.Duration) bool {
	return c.refused.at > c.ownSeenAt && now-c.ownSeenAt >= orphanedAfter
}

// logOrphaned logs when the node becomes orphaned, and when that ends.
func (l *link) logOrphaned(before, s *linkState) {
	switch {
	case s.isOrphaned && !before.isOrphaned:
		l.cfg.Logger.Error("the parents have a different list from this follower, so it answers 503; "+
			"restart it to load their list", "node", l.cfg.Name, "error", s.conflicts.refused.text)
	case before.isOrphaned && !s.isOrphaned:
		l.cfg.Logger.Info("a parent has this follower's list again", "node", l.cfg.Name, "parent", s.parent)
	}
}

// refuse records and logs that the child has rejected a parent of another cluster.
func (l *link) refuse(err error) {
	c := &l.conflicts
	c.refused = notice{text: err.Error(), at: replica.SteadyClock()}
	if c.refusals++; telemetry.ShouldLog(c.refusals) {
		l.cfg.Logger.Error("refused a parent of another cluster; to move this follower there, restart it. "+
			"If all members were rebuilt empty, this follower holds the last copy of their revocations, and a restart "+
			"loses it. If it serves the admin API, which followguard does not, run 'rescind backup' first",
			"node", l.cfg.Name, "error", err, "revocations", l.revocations().Total(), "refusals", c.refusals)
	}
}

// adoptCluster applies what the parent has stated about the cluster, and passes it on to this node's followers.
func (l *link) adoptCluster() {
	stated, before := l.child.Cluster(), l.statedLifetime
	if stated.MaxLifetime != 0 && stated.MaxLifetime != before {
		l.replica.SetMaxLifetime(stated.MaxLifetime)
		l.statedLifetime = stated.MaxLifetime
		l.reportLifetime(before)
	}
	if l.feed != nil {
		l.feed.Describe(stated)
	}
}

// reportLifetime logs the lifetime that the parent has just stated. before is the previous statement, or 0.
func (l *link) reportLifetime(before time.Duration) {
	parent, _ := l.child.Parent()
	log := l.cfg.Logger.With("node", l.cfg.Name, "parent", parent)
	log.Info("using the members' maximum token lifetime", "lifetime", l.ClusterLifetime(), "accepted", l.MaxLifetime())
	if before != 0 {
		l.conflicts.changed = notice{
			fmt.Sprintf("the members' maximum token lifetime was %v, and %s now states %v",
				before, parent, l.statedLifetime),
			replica.SteadyClock(),
		}
		log.Warn(l.conflicts.changed.text + "; set the same lifetime on all members")
	}
	if excess := l.excessLifetime(); excess != "" {
		log.Warn(excess)
	}
}

// excessLifetime describes a Config.MaxLifetime that the members do not support, or returns "".
func (n *Node) excessLifetime() string {
	own, members := n.cfg.MaxLifetime, n.ClusterLifetime()
	if own <= members {
		return ""
	}
	return fmt.Sprintf("this follower's maximum token lifetime is %v, but the members' is %v, "+
		"so it refuses tokens that live longer than %[2]v", own, members)
}
