package gossip

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"rescind/internal/protocol/fleet"
)

// The nodes of a cluster may share one durable log, to which each node writes the records that it accepts. A node reads
// the shared log in addition to receiving messages. The code that drives the Core does the reading: it merges the log's
// records into the revocation set, and reports its progress by calling Vouch.
//
// If a peer writes to the shared log, this node does not commit that peer's records. This node acknowledges those
// records as soon as they are in memory. That is safe because a client that waits for the acknowledgement also waits
// for the write to the log.

// SharedLog is the part of a Core that serves nodes which share one durable log, in a database or in JetStream.
type SharedLog struct{ core *Core }

// SharedLog returns the part of c that serves a shared log.
func (c *Core) SharedLog() SharedLog { return SharedLog{core: c} }

// Vouch reports how far the caller has read the log that the nodes share. For each origin in the positions map, the
// caller asserts three things:
//
//   - The origin writes its records to the shared log.
//   - The caller's revocation set holds the origin's records up to the given position.
//   - The caller's revocation set holds every record that the origin acknowledged before the time asOf.
//
// An origin may be known to this node only from the log. This node still tracks its position, so that it does not
// download a snapshot when a peer mentions that origin's records. Such an origin is not listed as a member. This node
// need not wait for its heartbeats, because every record that it acknowledges is in the log.
func (l SharedLog) Vouch(now, asOf time.Duration, positions map[Origin]Position) {
	c := l.core
	c.loggedAsOf = asOf

	// With a database, the positions are kept for the peers that this node meets later, and for the writers that wait
	// for this node's acknowledgement.
	if c.hasDatabase() {
		c.logged = positions
		c.answerer.noteRead(now)
		for _, p := range c.peers.all() {
			c.vouchIfLogged(now, p)
		}
	}

	// A quiet node is a replica of a large fleet that has stopped its heartbeats, and relies on the database alone. It
	// keeps its peer table empty, so that its cost does not grow with the fleet. c.logged has the positions meanwhile.
	if !c.quiet.isQuiet {
		c.trackLogged(now, positions)
	}
	c.progress(now)
}

// hasDatabase reports whether the shared log is an SQL database, in which the running replicas also register. It is
// false for any other shared log, such as a JetStream stream.
func (c *Core) hasDatabase() bool { return c.database != nil }

// inLargeFleet reports whether this node is a replica of a large fleet.
func (c *Core) inLargeFleet() bool { return c.hasDatabase() && c.database.IsLarge() }

// SetDatabase tells the Core that the shared log is a database, in which r is registered.
func (l SharedLog) SetDatabase(r fleet.Replica) { l.core.database = r }

// isRegistered reports whether this node has a database, and p is registered in it.
func (c *Core) isRegistered(p *peer) bool {
	return c.hasDatabase() && c.database.IsRegistered(uint64(p.origin))
}

func (c *Core) sharesDatabaseWith(p *peer) bool { return p.usesSharedLog() && c.hasDatabase() }

// vouchIfLogged applies the latest call of Vouch to p, if this node has a database and p writes to it. It is also
// called for each new peer. This node would otherwise fetch that peer's records, and append them to the log again.
func (c *Core) vouchIfLogged(now time.Duration, p *peer) {
	at, isLogged := c.logged[p.origin]
	switch {
	case isLogged:
		c.vouchFor(now, p, at)
	case c.isRegistered(p): // The peer writes to the log, but this node has read none of its records there yet.
		c.vouchFor(now, p, Position{Epoch: c.cfg.Epoch}) // All replicas with a database have the same epoch.
	}
}

// trackLogged applies the positions, and adds their origins to the peer table.
func (c *Core) trackLogged(now time.Duration, positions map[Origin]Position) {
	// The peer table may not have capacity for every origin. Add the origins with the newest epochs first, because
	// those are the most likely to appear in the peers' version vectors.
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
		c.vouchFor(now, p, positions[o])
	}
}

func (c *Core) vouchFor(now time.Duration, p *peer, at Position) {
	c.learn(now, p, VectorEntry{Origin: p.origin, At: at, Based: true})
	if p.epoch() != at.Epoch {
		return // The position is not in the epoch that this node knows for the origin.
	}
	p.current.stream.joinSharedLog()
	p.bound.advance(c.loggedAsOf)
}

// acknowledgeSharedLog marks the records received from writers of the shared log as durable, and acknowledges them.
func (c *Core) acknowledgeSharedLog() {
	for _, p := range c.peers.all() {
		if at, mustAck := p.watermarks.commitToSharedLog(); mustAck {
			c.acknowledge(p, at)
		}
	}
}
