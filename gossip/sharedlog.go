package gossip

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// The nodes of a cluster may share one durable log, to which each node writes the records that it accepts. A node
// follows that log in addition to receiving messages. The caller merges what it reads there, and reports its progress
// with Vouch.
//
// This node does not commit the records of a peer that writes to the shared log. It acknowledges them as soon as they
// are in memory, because a client that waits for the acknowledgement also waits for the log.

// Vouch reports the caller's progress in a log that the nodes share. The caller asserts that the given origins write
// their records to that log, that its set holds their records up to the given positions, and that the set holds every
// record that those origins acknowledged before asOf.
//
// An origin that is known only from the log is remembered, so that its records need no snapshot. It is not listed as a
// member, because it cannot acknowledge anything that the log does not contain.
func (c *Core) Vouch(now, asOf time.Duration, positions map[Origin]Position) {
	// The peer table may not have capacity for every origin. Add the origins with the newest epochs first, because peers
	// are most likely to still report those.
	latest := func(a, b Origin) int {
		return cmp.Or(cmp.Compare(positions[b].Epoch, positions[a].Epoch), cmp.Compare(a, b))
	}
	for _, o := range slices.SortedFunc(maps.Keys(positions), latest) {
		if o == c.cfg.Origin {
			continue
		}
		p := c.peers.get(o)
		if p == nil {
			if p = c.peers.addUnlisted(now, o); p == nil {
				continue
			}
		}
		at := positions[o]
		c.learn(now, p, VectorEntry{Origin: o, At: at, Based: true})
		if p.epoch != at.Epoch {
			continue // The position is not in the epoch that this node knows for the origin.
		}
		p.logged = true
		p.bound.advance(asOf)
	}
	c.progress(now)
}

// acknowledgeSharedLog marks the records received from writers of the shared log as durable, and acknowledges them.
func (c *Core) acknowledgeSharedLog() {
	for _, p := range c.peers.all() {
		if !p.logged || p.durable == p.received {
			continue
		}
		p.durable = p.received
		p.committing, p.committed = p.at(), p.at()
		c.acknowledge(p, p.at())
	}
}
