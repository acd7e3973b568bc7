package cluster

import (
	"time"

	"rescind/gossip"
)

const (
	// keepFreshFor is how long one check with a tight staleness limit keeps heartbeats fast.
	keepFreshFor = time.Hour

	// forever outlasts every process, and does not overflow when it is added to the monotonic clock.
	forever = 100 * 365 * 24 * time.Hour
)

// ExpectMaxStaleness announces that checks will use the staleness limit max. It matters only with Config.Memory.
//
// More than five such replicas send fewer heartbeats while nobody needs a tight bound, and their staleness then reaches
// up to 10 s. If max is lower, all replicas send frequent heartbeats for as long as this node runs. A lower limit in
// CheckWithin or FreshWithin has that effect for an hour, but those calls may fail during the first half second. Call
// ExpectMaxStaleness at the start to avoid that, as the option token.MaxStaleness does.
func (n *Node) ExpectMaxStaleness(max time.Duration) { n.keepFresh(max, forever) }

// keepFresh keeps heartbeats fast for about the given length of time, if the staleness limit needs that. It never
// blocks.
func (n *Node) keepFresh(limit, length time.Duration) {
	if limit >= gossip.RelaxedStaleness || !n.state.traits.inMemory {
		return
	}
	// Checks call this function, so it extends the time at most once a minute.
	for until := steady() + length; ; {
		old := n.state.tightUntil.Load()
		if time.Duration(old) > until-time.Minute {
			return
		}
		if n.state.tightUntil.CompareAndSwap(old, int64(until)) {
			signal(n.network.inbox.wake)
			return
		}
	}
}

// needsTightBound reports whether the policy or a caller depends on frequent heartbeats: for a staleness bound, or
// because the default ack level waits for each replica that counts as alive.
func (s *nodeState) needsTightBound() bool {
	p := s.currentPolicy()
	byPolicy := p.RejectStale || p.MaxStaleness < gossip.RelaxedStaleness || dependsOnMembers(p.Ack)
	return byPolicy || steady() < time.Duration(s.tightUntil.Load())
}
