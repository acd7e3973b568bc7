package gossip

import (
	"maps"
	"slices"
	"sync"
	"time"

	"rescind/gossip/internal/wire"
)

const (
	// pausePerRequest spaces the rounds of requests, so that a node asks at most 10,000 replicas a second.
	pausePerRequest = 100 * time.Microsecond

	// readWithin is ample time for a running replica to read a stored record in the shared log.
	readWithin = 500 * time.Millisecond
)

// asker collects the acknowledgements of this node's records in a large fleet. An answerer sends them.
//
// Quiet nodes are not each other's peers, so the exchange differs from that of a small fleet:
//
//  1. The writer broadcasts a batch without MACs. If a write waits for all replicas, the batch asks for
//     acknowledgements; see fleetMode.propose.
//  2. Each replica that holds all earlier records of the writer acknowledges the batch. It states its position in the
//     shared log, and a checksum of the later records that it has received; see wire.FleetAck.
//  3. The writer counts the acknowledgement only if the checksum matches its own records. A forged batch can therefore
//     delay a logout, but cannot make it return early.
//  4. If an acknowledgement is missing, the writer sends that replica its recent records again, which repairs a lost
//     batch or a lost acknowledgement.
//  5. If that has not helped, the writer adds a signed request, which the replica answers after its next read of the
//     shared log. The request covers a gap that is longer than one batch.
type asker struct {
	core *Core
	keys *fleetKeys

	isBusy bool          // A write may be waiting, so a request may become due at any tick.
	askAt  time.Duration // No request is sent before this time.

	// readTo estimates the sequence number up to which all running replicas have read this node's records in the shared
	// log. It is a value that Core.Durable returned at least readWithin ago. storedTo is a more recent such value,
	// which replaces readTo at the time readAt.
	readTo, storedTo uint64
	readAt           time.Duration
}

// expectWaiter notes that a write may have begun to wait for acknowledgements.
func (a *asker) expectWaiter() { a.isBusy = a.core.inLargeFleet() }

// tick requests the acknowledgements that waiting writes still lack.
func (a *asker) tick(now time.Duration) {
	c := a.core
	if now >= a.readAt {
		a.readTo = a.storedTo
		a.storedTo = c.Durable()
		a.readAt = now + readWithin
	}
	if !c.inLargeFleet() {
		a.isBusy = false
		return
	}
	if now < a.askAt {
		return
	}

	missing, hasWaiters := c.sharedLog.database.Unacknowledged()
	a.isBusy = hasWaiters
	if len(missing) > 0 && c.own.received > 0 {
		a.ask(now, missing)
	}
}

// ask sends this node's recent records again to the replicas whose acknowledgements are missing. These replicas are the
// keys of isOverdue. The value is true if an earlier repeat has not helped, and that replica also gets a signed
// request. ask skips the replicas that run the whole protocol.
func (a *asker) ask(now time.Duration, isOverdue map[Origin]bool) {
	c := a.core
	recent := a.recentBatch()
	request := sync.OnceValue(func() Message { return c.signedHeartbeat(now, wire.AckRequest, nil) })

	for _, replica := range slices.Sorted(maps.Keys(isOverdue)) {
		if a.acknowledgesEveryBatch(replica) {
			continue
		}
		c.out.sendTo(replica, recent)
		if isOverdue[replica] {
			c.out.forward(replica, request())
		}
	}
	a.askAt = now + time.Duration(len(isOverdue))*pausePerRequest
}

// acknowledgesEveryBatch reports whether the replica is a peer that runs the whole protocol.
func (a *asker) acknowledgesEveryBatch(replica Origin) bool {
	p := a.core.peers.get(replica)
	return p != nil && p.current.claims.hasHeartbeat() && !p.mayBeQuiet()
}

// recentBatch returns a batch that asks for an acknowledgement and fits in one datagram. It holds this node's latest
// records that a replica may not have read in the shared log yet, and always includes the last record.
func (a *asker) recentBatch() *Batch {
	own := &a.core.own
	count := min(max(own.received-a.readTo, 1), quietBatch)
	first := own.received - count + 1
	records, _ := own.slice(first, own.received)

	b := &Batch{First: first, Head: own.head, Records: records}
	b.AskFleet(a.core.cfg.Key.Public())
	return b
}

// stepAck processes the acknowledgement of a batch.
func (a *asker) stepAck(m Message, ack *Ack) {
	c := a.core
	part := ack.Fleet()
	if a.isOwn(ack.At) && a.keys.verifyMAC(m, part.Public, ack) && a.hasChecksum(ack.At.Seq, part) {
		c.out.reportAck(PeerAck{Origin: m.From, Name: part.Name, Seq: ack.At.Seq})
	}
}

// isOwn reports whether this node has written the records up to the position.
func (a *asker) isOwn(at Position) bool {
	return at.Epoch == a.core.cfg.Epoch && at.Seq <= a.core.own.received
}

// hasChecksum reports whether a replica's acknowledgement up to the sequence number last is about this node's real
// records. The replica has read the records up to part.Logged in the shared log. It has the later ones only from
// unauthenticated batches, so their checksum must match this node's own.
func (a *asker) hasChecksum(last uint64, part *wire.FleetAck) bool {
	if last <= part.Logged {
		return true
	}
	if last-part.Logged > maxAheadOfLog {
		return false
	}
	records, isKept := a.core.own.slice(part.Logged+1, last)
	return isKept && wire.ChecksumOf(records) == part.Checksum
}

// stepReply processes the answer to a signed request.
func (a *asker) stepReply(from Origin, b *Heartbeat) {
	c := a.core
	if len(b.Vector) != 1 || !c.sharedLog.database.IsRegistered(uint64(from)) {
		return
	}
	if logged := b.Vector[0]; logged.Origin == c.cfg.Origin && a.isOwn(logged.At) {
		c.out.reportAck(PeerAck{Origin: from, Name: b.Name, Seq: logged.At.Seq, Unasked: true})
	}
}

// signedHeartbeat returns a signed message with the purpose wire.AckRequest or wire.AckReply. The message has the
// format of a heartbeat, but the receiver's fleetMode consumes it, so it does not act as one.
func (c *Core) signedHeartbeat(now time.Duration, purpose wire.Purpose, vector []VectorEntry) Message {
	b := c.heartbeats.nextUnmarked(now)
	b.Living = true   // The heartbeat does not carry the version vector.
	b.Patient = false // The receiver must not hold the heartbeat back; see CanWait.
	b.Vector = vector
	b.SetPurpose(purpose)

	m := Message{From: c.cfg.Origin, Epoch: c.cfg.Epoch, Clock: max(b.Clock, 1), Body: b}
	c.auth.sign(&m)
	return m
}
