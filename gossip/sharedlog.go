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
// records into the revocation set, and reports its progress by calling ReportRead.
//
// If a peer writes to the shared log, this node does not commit that peer's records. This node acknowledges those
// records as soon as they are in memory. That is safe because a client that waits for the acknowledgement also waits
// for the write to the log.

// sharedLogState is what the caller has reported about the shared log. It is zero for a node without one.
type sharedLogState struct {
	// readAsOf is the argument asOf of the latest call of ReportRead.
	readAsOf time.Duration

	// The other fields are set only if the shared log is a database.
	database    fleet.Replica       // the argument of SetDatabase
	positions   map[Origin]Position // the argument of the latest call of ReportRead
	outageSince time.Duration       // the argument of SetOutage
}

// SharedLog holds the methods of a Core that apply only if the nodes share one durable log, in a database or in
// JetStream.
type SharedLog struct{ core *Core }

// SharedLog returns the part of c that serves a shared log.
func (c *Core) SharedLog() SharedLog { return SharedLog{core: c} }

// ReportRead notifies the Core of how far the caller has read the log that the nodes share. For each origin in the
// positions map, the caller asserts three things:
//
//   - The origin writes its records to the shared log.
//   - The caller's revocation set holds the origin's records up to the given position.
//   - The caller's revocation set holds every record that the origin acknowledged before the time asOf.
//
// An origin may be known to this node only from the log. This node still tracks its position, so that it does not
// download a snapshot when a peer mentions that origin's records. Such an origin is not listed as a member. This node
// need not wait for its heartbeats, because every record that it acknowledges is in the log.
func (l SharedLog) ReportRead(now, asOf time.Duration, positions map[Origin]Position) {
	c := l.core
	c.sharedLog.readAsOf = asOf

	// With a database, the positions are kept for the peers that this node meets later, and for the writers that wait
	// for this node's acknowledgement.
	if c.hasDatabase() {
		c.sharedLog.positions = positions
		c.fleet.answerer.noteRead(now)
		for _, p := range c.peers.all() {
			c.markReadIfLogged(now, p)
		}
	}

	// A quiet node is a replica of a large fleet that has stopped its heartbeats, and relies on the database alone. It
	// keeps its peer table empty, so that its cost does not grow with the fleet.
	if !c.isQuiet() {
		c.trackLogged(now, positions)
	}
	c.progress(now)
}

// hasDatabase reports whether the shared log is an SQL database, in which the running replicas also register. It is
// false for any other shared log, such as a JetStream stream.
func (c *Core) hasDatabase() bool { return c.sharedLog.database != nil }

// SetDatabase notifies the Core that the shared log is a database. r is this node's registration there, through which
// the Core learns of the other replicas. The caller must call SetDatabase before any other input.
func (l SharedLog) SetDatabase(r fleet.Replica) {
	c := l.core
	c.sharedLog.database = r
	c.fleet = newFleetMode(c)
}

// isRegistered reports whether this node has a database, and p is registered in it.
func (c *Core) isRegistered(p *peer) bool {
	return c.hasDatabase() && c.sharedLog.database.IsRegistered(uint64(p.origin))
}

// sharesDatabaseWith reports whether this node's shared log is a database, and p writes its records to it.
func (c *Core) sharesDatabaseWith(p *peer) bool { return p.usesSharedLog() && c.hasDatabase() }

// markReadIfLogged advances p's watermark to the position from the latest call of ReportRead. It does nothing unless
// this node has a database and p writes to it.
//
// It must also be called for each new peer. Otherwise this node would treat the records that it has read from the log
// as missing, fetch them, and append them to the log a second time.
func (c *Core) markReadIfLogged(now time.Duration, p *peer) {
	at, isLogged := c.sharedLog.positions[p.origin]
	switch {
	case isLogged:
		c.markRead(now, p, at)
	case c.isRegistered(p): // The peer writes to the log, but this node has read none of its records there yet.
		c.markRead(now, p, Position{Epoch: c.cfg.Epoch}) // All replicas with a database have the same epoch.
	}
}

// trackLogged advances each origin's watermark to the position up to which the caller has read the shared log. It adds
// unknown origins to the peer table, but not to the member list.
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
		c.markRead(now, p, positions[o])
	}
}

// markRead notes that the caller has read p's records in the shared log, up to the position at. The read replaces an
// echo as the proof of p's staleness bound.
func (c *Core) markRead(now time.Duration, p *peer, at Position) {
	c.adoptEntry(now, p, VectorEntry{Origin: p.origin, At: at, Based: true})
	if p.epoch() != at.Epoch {
		return // The position is not in the epoch that this node knows for the origin.
	}
	p.current.stream.joinSharedLog()
	p.bound.advance(c.sharedLog.readAsOf)
}

// acknowledgeSharedLog marks the records received from writers of the shared log as durable, and acknowledges them.
func (c *Core) acknowledgeSharedLog() {
	for _, p := range c.peers.all() {
		if at, mustAck := p.watermarks.commitToSharedLog(); mustAck {
			c.acknowledge(p, at)
		}
	}
}

// OutageReport is a peer's latest report that it cannot read the database. A replica puts such a report into its
// heartbeats. The caller collects the reports, and goes on answering checks while every replica reports an outage. The
// times are on this node's clock.
type OutageReport struct {
	// AsOf is a lower bound on the time at which the peer made the report. This node also holds every record that the
	// peer had written by the time AsOf.
	AsOf time.Duration

	// ReadBy is an upper bound on the time at which the peer began its last complete read of the database.
	ReadBy time.Duration
}

// SetOutage makes this node's heartbeats report that it has not read the database since the time readAt. If readAt is
// 0, the outage is over and the reports stop.
//
// A replica of a large fleet normally sends no heartbeats. During its outage it does, but these heartbeats do not make
// the replicas that can still read the database resume theirs.
func (l SharedLog) SetOutage(readAt time.Duration) {
	c := l.core
	if readAt != 0 && c.sharedLog.outageSince == 0 {
		c.heartbeats.sendBy(c.tickedAt)
	}
	c.sharedLog.outageSince = readAt
}

// OutageOf returns the latest report of the peer o, or the zero value.
func (l SharedLog) OutageOf(o Origin) OutageReport {
	p := l.core.peers.get(o)
	if p == nil {
		return OutageReport{}
	}
	report := p.current.outage
	report.AsOf = min(report.AsOf, p.bound.asOf)
	return report
}

// noteOutage stores the outage report in p's heartbeat b, if there is one. It ignores the report unless b echoes a
// heartbeat of this node, because only an echo proves how recent the report is.
func (p *peer) noteOutage(now time.Duration, b receivedHeartbeat) {
	if length, isReported := b.Heartbeat.Outage(); isReported && b.echoed {
		p.current.outage = OutageReport{AsOf: b.sent, ReadBy: now - length}
	}
}
