package gossip

import (
	"slices"
	"time"

	"rescind"
	"rescind/gossip/internal/wire"
)

const (
	// neededFor is how long this node keeps sending heartbeats after it last received one from a peer that needs them.
	neededFor = 2 * wire.MaxSlowdown

	// lookedUpWithin is how long a replica of a large fleet may take to find a new peer's registration in the database.
	// Until then, it does not conclude that the peer has another store.
	lookedUpWithin = 5 * time.Second

	// quietBatch is how many records fit into a datagram together with the writer's public key. A larger message would
	// need a separate connection to each replica.
	quietBatch = 32

	// repeatAfter is how long a record may wait for the shared log before a quiet node sends it a second time.
	repeatAfter = 500 * time.Millisecond
)

// fleetMode keeps the cost of an idle replica independent of the size of a large fleet; see package fleet. It does so
// by making the replica quiet. Every replica with a database has a fleetMode, because a fleet can grow at any time, and
// because a writer may count the fleet as large before this replica does.
//
// A quiet node has an empty peer table, and sends no periodic heartbeats. It broadcasts its own records, and applies
// the records of other replicas. It acknowledges a record only if the writer asks for that; see asker. The shared log
// does the rest: it repairs losses, and bounds the staleness.
//
// Two kinds of nodes need heartbeats: members with another store, and replicas that count the fleet as small. While
// this node receives heartbeats from such a node, it is not quiet, and runs the whole protocol. If it needs no
// heartbeats itself, it marks its own as wire.ForOthers. Without that mark, the replicas would keep each other from
// becoming quiet again.
//
// A node also runs the whole protocol while it cannot read the database; see SharedLog.SetOutage.
type fleetMode struct {
	core     *Core
	asker    *asker
	answerer *answerer

	isQuiet    bool
	hasUpdated bool // updateQuiet has run at least once.

	// needsHeartbeats is true if this node needs its peers' heartbeats, as of the last call of updateQuiet.
	needsHeartbeats bool

	// wakesOthers is true if quiet replicas must resume their heartbeats for this node. It implies needsHeartbeats. It is
	// false if this node needs heartbeats only because it cannot read the database, since it then needs them only from
	// the replicas that have the same outage.
	wakesOthers bool

	// At the time repeatAt, repeatUnstored broadcasts this node's records up to the sequence number repeatTo again,
	// unless they are durable by then. It has already dealt with the records up to repeatedTo.
	repeatedTo, repeatTo uint64
	repeatAt             time.Duration
}

func newFleetMode(c *Core) *fleetMode {
	keys := &fleetKeys{core: c, keys: map[Origin]*wire.MACKey{}}
	return &fleetMode{
		core:            c,
		asker:           &asker{core: c, keys: keys},
		answerer:        &answerer{core: c, keys: keys, owed: map[Origin]owedAck{}, ahead: map[Origin]aheadOfLog{}},
		needsHeartbeats: true,
		wakesOthers:     true,
	}
}

// inLargeFleet reports whether this node is a replica of a large fleet.
func (c *Core) inLargeFleet() bool { return c.hasDatabase() && c.sharedLog.database.IsLarge() }

// isQuiet reports whether this node is a replica of a large fleet that has stopped its heartbeats.
func (c *Core) isQuiet() bool { return c.fleet != nil && c.fleet.isQuiet }

func (f *fleetMode) tick(now time.Duration) {
	f.updateQuiet(now)
	f.asker.tick(now)
}

// updateQuiet decides whether this node is quiet.
func (f *fleetMode) updateQuiet(now time.Duration) {
	c := f.core
	f.hasUpdated = true
	neededHeartbeats := f.needsHeartbeats
	f.wakesOthers = !c.inLargeFleet() || f.hasNodeOutsideLog(now)
	f.needsHeartbeats = f.wakesOthers || c.sharedLog.outageSince != 0
	hasStoppedNeeding := neededHeartbeats && !f.needsHeartbeats
	needsProtocol := func(p *peer) bool { return f.isNeededBy(now, p) || f.isOutsideLog(now, p) }

	switch {
	case hasStoppedNeeding && c.readiness.hasMet():
		c.heartbeats.sendBy(now) // The peers must first learn that this node needs no more heartbeats.
	case f.needsHeartbeats, c.snapshot.isActive(), slices.ContainsFunc(c.peers.all(), needsProtocol):
		f.resume(now)
	default:
		f.isQuiet = true
		f.dropPeers(now)
		f.repeatUnstored(now)
	}
}

// hasNodeOutsideLog reports whether this node is in contact with a node whose records the shared log does not cover.
// That node may be a listed member, a replica in memory whose list this node is taking over, or a running node with an
// incompatible store.
//
// The quiet replicas must then resume their heartbeats. Every replica's staleness bound has to cover such a member,
// even if the replica cannot reach the member itself.
func (f *fleetMode) hasNodeOutsideLog(now time.Duration) bool {
	c := f.core
	isTakingOver := c.otherStore.hasMetMemory && !c.Synced()
	if isTakingOver || c.otherStore.isRecent(now) {
		return true
	}
	return slices.ContainsFunc(c.peers.all(), func(p *peer) bool {
		// A new replica looks like such a member until its registration is read. Counting it would resume the whole
		// fleet's heartbeats.
		mayBeNewReplica := p.needsNoHeartbeats() && now-p.current.enteredAt < lookedUpWithin
		return f.isOutsideLog(now, p) && !mayBeNewReplica
	})
}

// isOutsideLog reports whether p is a member that is not known to write to the shared log.
func (f *fleetMode) isOutsideLog(now time.Duration, p *peer) bool {
	isMember := p.current.claims.hasHeartbeat() && f.core.peers.isListed(now, p) && !p.hasEnded()
	return isMember && !p.usesSharedLog()
}

// isNeededBy reports whether p is running and needs this node's heartbeats.
func (f *fleetMode) isNeededBy(now time.Duration, p *peer) bool {
	isRunning := p.current.claims.hasHeartbeat() && !p.hasLeft() && p.liveness.silence(now) < neededFor
	return isRunning && !p.needsNoHeartbeats()
}

// isIndifferentTo reports whether neither this node nor p needs the other's heartbeats.
func (f *fleetMode) isIndifferentTo(p *peer) bool { return !f.needsHeartbeats && p.needsNoHeartbeats() }

// resume restarts the heartbeats, and with them the whole protocol, if this node is quiet.
func (f *fleetMode) resume(now time.Duration) {
	if f.isQuiet {
		f.isQuiet = false
		f.core.heartbeats.sendBy(now)
	}
}

func (f *fleetMode) dropPeers(now time.Duration) {
	c := f.core
	for _, p := range slices.Clone(c.peers.all()) {
		c.peers.retire(now, p)
	}
}

// propose implements Core.Propose and Core.ProposeUnasked for a quiet node. If asksAll is true, the last batch asks
// every replica for an acknowledgement.
func (f *fleetMode) propose(records []rescind.Record, asksAll bool) (last uint64) {
	c := f.core
	last = c.own.received + uint64(len(records))
	for part := range slices.Chunk(records, min(quietBatch, c.out.batchCapacity(wire.AskingMACs))) {
		first := c.own.received + 1
		c.own.extend(part)
		b := &Batch{First: first, Head: c.own.head, Records: part}
		if asksAll && b.Last() == last { // An acknowledgement also covers the earlier batches.
			b.AskFleet(c.cfg.Key.Public())
		}
		c.out.broadcast(b)
	}
	c.commits.add(records)
	return last
}

// repeatUnstored broadcasts this node's records a second time if they have waited at least repeatAfter for the shared
// log to store them. A replica that misses a batch normally reads the records from the log, but cannot do so while the
// log is unavailable.
func (f *fleetMode) repeatUnstored(now time.Duration) {
	if now < f.repeatAt {
		return
	}
	c := f.core
	first := max(f.repeatedTo, c.Durable()) + 1
	records, _ := c.own.slice(first, f.repeatTo)
	for part := range slices.Chunk(records, quietBatch) {
		c.out.broadcast(&Batch{First: first, Head: c.own.head, Records: part})
		first += uint64(len(part))
	}

	f.repeatedTo = f.repeatTo
	f.repeatTo = c.own.received
	f.repeatAt = now + repeatAfter
}

// step sees each message before the rest of the protocol does. It handles the requests and acknowledgements of a large
// fleet, and the batches that a quiet node receives. If isDone is true, the Core must not process m further. That is so
// for every message while this node stays quiet.
func (f *fleetMode) step(now time.Duration, m Message, isFresh bool) (isDone bool) {
	c := f.core
	if !f.hasUpdated {
		// needsHeartbeats starts as true. If this node answered m with that value, its heartbeat would make the whole fleet
		// resume theirs.
		f.updateQuiet(now)
	}

	switch b := m.Body.(type) {
	case *Heartbeat:
		switch b.Purpose() {
		case wire.AckRequest:
			f.answerer.stepRequest(now, m.From, b)
			return true
		case wire.AckReply:
			f.asker.stepReply(m.From, b)
			return true
		}
		senderNeedsNone := b.Purpose() == wire.ForOthers && c.sharedLog.database.IsRegistered(uint64(m.From))
		if isFresh && !senderNeedsNone {
			f.resume(now)
		}
	case *Batch:
		if _, asks := b.AsksFleet(); asks || f.isQuiet {
			c.out.apply(b.Records)
			f.answerer.stepBatch(m.From, b)
			return true
		}
	case *Ack:
		if b.Fleet() != nil {
			f.asker.stepAck(m, b)
			return true
		}
	}
	return f.isQuiet
}

// isClockOff reports whether the other replicas of a large fleet dispute this node's clock. The answer comes from the
// database, because a quiet node has no peers against which it could measure its clock.
func (f *fleetMode) isClockOff() bool {
	_, isOff := f.core.sharedLog.database.ClockOff()
	return isOff
}

// describe adds this node's outage report to an outgoing heartbeat, if there is an outage. It also marks the heartbeat
// as wire.ForOthers, unless quiet replicas must resume their heartbeats for this node.
func (f *fleetMode) describe(now time.Duration, b *Heartbeat) {
	switch since := f.core.sharedLog.outageSince; {
	case since != 0:
		b.SetOutage(now-since, !f.wakesOthers)
	case !f.needsHeartbeats:
		b.SetPurpose(wire.ForOthers)
	}
}

// mayBeQuiet reports whether p may have become quiet since its latest heartbeat. A quiet p sends batches without MACs,
// and acknowledges records only on request.
func (p *peer) mayBeQuiet() bool { return p.usesSharedLog() && p.needsNoHeartbeats() }

// needsNoHeartbeats reports whether p has announced that it belongs to a large fleet, and needs no heartbeats.
func (p *peer) needsNoHeartbeats() bool {
	return p.current.claims.latestHeartbeat().Purpose() == wire.ForOthers
}
