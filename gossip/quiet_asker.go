package gossip

import (
	"slices"
	"time"

	"rescind/gossip/internal/wire"
	"rescind/internal/fleet"
)

const (
	// pausePerRequest spaces the rounds of requests, so that a node asks at most 10,000 replicas a second.
	pausePerRequest = 100 * time.Microsecond

	// readWithin is ample time for a running replica to read a stored record in the shared log.
	readWithin = 500 * time.Millisecond
)

// asker collects the acknowledgements of this node's records in a large fleet. An answerer sends them.
//
// Quiet nodes share no MAC keys, so the exchange differs from that of other peers:
//
//  1. The writer broadcasts a batch, which is marked if a write waits for all replicas; see quietMode.propose.
//  2. Each replica that holds all earlier records of the writer replies with a signed heartbeat. The reply states the
//     replica's position in the shared log, and a checksum of the later records that it has received.
//  3. The writer believes the position, and believes the rest only if the checksum matches its own records. A forged
//     batch can therefore delay an acknowledgement, but cannot cause one.
//  4. If a reply is missing, the writer sends that replica its recent records again, which repairs a lost batch or a
//     lost reply. It adds a signed request, which the replica answers after its next read of the shared log. That
//     covers a longer gap, and the releases that do not reply to batches.
type asker struct {
	core *Core

	isBusy bool          // A write may be waiting, so a request may become due at any tick.
	askAt  time.Duration // No request is sent before this time.

	// Running replicas have read this node's records up to readTo. At readAt, they will have read those up to storedTo.
	readTo, storedTo uint64
	readAt           time.Duration
}

// expectWaiter notes that a write may have begun to wait for acknowledgements.
func (a *asker) expectWaiter() { a.isBusy = fleet.InLarge(a.core) }

// tick asks the replicas that the caller waits for.
func (a *asker) tick(now time.Duration) {
	c := a.core
	if now >= a.readAt {
		a.readTo = a.storedTo
		a.storedTo = c.Durable()
		a.readAt = now + readWithin
	}
	if !fleet.InLarge(c) {
		a.isBusy = false
		return
	}
	if now < a.askAt {
		return
	}

	var targets []Origin
	targets, a.isBusy = fleet.Of(c).Unacknowledged()
	a.ask(now, slices.DeleteFunc(targets, a.acknowledgesEveryBatch))
}

// acknowledgesEveryBatch reports whether the replica is a peer that runs the whole protocol.
func (a *asker) acknowledgesEveryBatch(replica Origin) bool {
	p := a.core.peers.get(replica)
	return p != nil && p.current.claims.hasHeartbeat() && !p.mayBeQuiet()
}

func (a *asker) ask(now time.Duration, replicas []Origin) {
	c := a.core
	if len(replicas) == 0 || c.own.received == 0 {
		return
	}

	recent := a.recentBatch()
	request := c.signedHeartbeat(c.fleetHeartbeat(now, wire.AckRequest))
	for _, replica := range replicas {
		c.out.sendTo(replica, recent)
		c.out.forward(replica, request)
	}
	a.askAt = now + time.Duration(len(replicas))*pausePerRequest
}

// recentBatch returns one datagram with the latest records that a replica may not have read yet, and at least the last
// record.
func (a *asker) recentBatch() *Batch {
	own := &a.core.own
	count := min(max(own.received-a.readTo, 1), quietBatch)
	first := own.received - count + 1
	records, _ := own.slice(first, own.received)

	b := &Batch{First: first, Head: own.head, Records: records}
	wire.AskForReply(b)
	return b
}

func (a *asker) stepReply(from Origin, b *Heartbeat) {
	c := a.core
	if len(b.Views) != 1 || !fleet.Of(c).IsRegistered(uint64(from)) {
		return
	}
	logged := b.Views[0]
	isOwnStream := logged.Origin == c.cfg.Origin && logged.At.Epoch == c.cfg.Epoch
	if !isOwnStream || logged.At.Seq > c.own.received {
		return
	}

	heldTo := logged.At.Seq
	if unlogged := wire.UnloggedOf(b); a.matchesOwnRecords(heldTo+1, unlogged) {
		heldTo = unlogged.Last
	}
	c.out.reportAck(PeerAck{Origin: from, Name: b.Name, Seq: heldTo, Unasked: true})
}

// matchesOwnRecords reports whether u has the checksum of this node's records from first to u.Last.
func (a *asker) matchesOwnRecords(first uint64, u wire.Unlogged) bool {
	own := &a.core.own
	if u.Last < first || u.Last > own.received || u.Last-first >= maxAheadOfLog {
		return false
	}
	records, isKept := own.slice(first, u.Last)
	return isKept && wire.ChecksumOf(records) == u.Checksum
}

// fleetHeartbeat returns a heartbeat that is only a request or a reply.
func (c *Core) fleetHeartbeat(now time.Duration, purpose wire.Purpose) *Heartbeat {
	b := c.heartbeats.blank(now)
	b.Living = true   // The heartbeat does not carry the version vector.
	b.Patient = false // The receiver must not hold the heartbeat back; see CanWait.
	wire.SetPurpose(b, purpose)
	return b
}

// signedHeartbeat signs b once, so that it can go to many receivers.
func (c *Core) signedHeartbeat(b *Heartbeat) Message {
	m := Message{From: c.cfg.Origin, Epoch: c.cfg.Epoch, Clock: max(b.Clock, 1), Body: b}
	c.auth.sign(&m)
	return m
}
