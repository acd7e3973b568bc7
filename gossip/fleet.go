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

	// lookedUpWithin is how long a replica of a large fleet allows itself to read a new replica's registration.
	lookedUpWithin = 5 * time.Second

	// quietBatch is how many records fit into a datagram together with the writer's key. A larger message would take a
	// connection to each replica.
	quietBatch = 32

	// repeatAfter is how long a record may wait for the shared log before a quiet node sends it a second time.
	repeatAfter = 500 * time.Millisecond
)

// fleetMode keeps the cost of an idle replica independent of the size of a large fleet; see package fleet. It does so
// by making the replica quiet. Every replica with a database has a fleetMode, because a fleet can grow at any time, and
// because a writer may count the fleet as large before this replica does.
//
// A quiet node has no peers, and sends no periodic heartbeats. It broadcasts its records, applies those of others,
// and acknowledges the ones for which a write waits; see asker. The shared log does the rest: it repairs losses, and
// bounds the staleness.
//
// A node is quiet only while it receives nothing from a node that needs heartbeats. Such nodes are the members with
// another store, and the replicas that count the fleet as small. While there are any, the whole protocol runs. Its
// heartbeats are then marked ForOthers, so that the replicas do not keep each other from falling quiet again. Nor is a
// node quiet while it cannot read the database; see SharedLog.SetOutage.
type fleetMode struct {
	core     *Core
	asker    *asker
	answerer *answerer

	isQuiet     bool
	needsAny    bool // This node needs its peers' heartbeats, as of the last tick.
	wakesOthers bool // It needs them even from quiet peers. That is false if its only need is a roll call.
	hasUpdated  bool // This is true once updateQuiet has run.

	// At repeatAt, the records up to repeatTo are repeated unless they are durable. Those up to repeatedTo are done.
	repeatedTo, repeatTo uint64
	repeatAt             time.Duration
}

func newFleetMode(c *Core) *fleetMode {
	keys := &fleetKeys{core: c, keys: map[Origin]*wire.MACKey{}}
	return &fleetMode{
		core:        c,
		asker:       &asker{core: c, keys: keys},
		answerer:    &answerer{core: c, keys: keys, owed: map[Origin]owedAck{}, ahead: map[Origin]aheadOfLog{}},
		needsAny:    true,
		wakesOthers: true,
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
	neededAny := f.needsAny
	f.wakesOthers = !c.inLargeFleet() || f.dealsWithOtherStore(now)
	f.needsAny = f.wakesOthers || c.sharedLog.outageSince != 0
	isNeeded := func(p *peer) bool { return f.isNeededBy(now, p) || f.isOutsideLog(now, p) }

	switch {
	case neededAny && !f.needsAny && c.readiness.hasMet():
		c.heartbeats.sendBy(now) // The peers must first learn that this node needs no more heartbeats.
	case f.needsAny, c.snapshot.isActive(), slices.ContainsFunc(c.peers.all(), isNeeded):
		f.resume(now)
	default:
		f.isQuiet = true
		f.dropPeers(now)
		f.repeatUnstored(now)
	}
}

// dealsWithOtherStore reports whether this node has met a member whose records the shared log does not cover, and
// still counts it. Every replica's staleness bound must then cover that member, whether or not it reaches the member.
func (f *fleetMode) dealsWithOtherStore(now time.Duration) bool {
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

func (f *fleetMode) isNeededBy(now time.Duration, p *peer) bool {
	isRunning := p.current.claims.hasHeartbeat() && !p.hasLeft() && p.liveness.silence(now) < neededFor
	return isRunning && !p.needsNoHeartbeats()
}

// isIndifferentTo reports whether neither this node nor p needs the other's heartbeats.
func (f *fleetMode) isIndifferentTo(p *peer) bool { return !f.needsAny && p.needsNoHeartbeats() }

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

// propose is Core.propose for a quiet node. If asksAll is true, every replica acknowledges the records.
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

// repeatUnstored resends the records that the shared log has not stored in time. The log cannot repair their loss
// during an outage.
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

// step processes m if it is not for the rest of the protocol, and reports whether it did.
func (f *fleetMode) step(now time.Duration, m Message, isFresh bool) (isDone bool) {
	c := f.core
	if !f.hasUpdated {
		// needsAny starts as true. Unless it is updated first, this node's answer asks the whole fleet for heartbeats.
		f.updateQuiet(now)
	}

	switch b := m.Body.(type) {
	case *Heartbeat:
		switch purpose := b.Purpose(); {
		case purpose == wire.AckRequest:
			f.answerer.stepRequest(now, m.From, b)
			return true
		case purpose == wire.AckReply:
			f.asker.stepReply(m.From, b)
			return true
		case purpose != wire.ForOthers, !c.sharedLog.database.IsRegistered(uint64(m.From)):
			if isFresh {
				f.resume(now)
			}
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

// isClockOff reports whether a large fleet disputes this node's clock. A quiet node has no peers that could do so.
func (f *fleetMode) isClockOff() bool {
	_, isOff := f.core.sharedLog.database.ClockOff()
	return isOff
}

// describe marks an outgoing heartbeat.
func (f *fleetMode) describe(now time.Duration, b *Heartbeat) {
	switch since := f.core.sharedLog.outageSince; {
	case since != 0:
		b.SetOutage(now-since, !f.wakesOthers)
	case !f.needsAny:
		b.SetPurpose(wire.ForOthers)
	}
}

// mayBeQuiet reports whether p may have dropped its peers, and so sends batches without MACs.
func (p *peer) mayBeQuiet() bool { return p.usesSharedLog() && p.needsNoHeartbeats() }

// needsNoHeartbeats reports whether p has announced that it belongs to a large fleet, and needs no heartbeats.
func (p *peer) needsNoHeartbeats() bool {
	return p.current.claims.latestHeartbeat().Purpose() == wire.ForOthers
}
