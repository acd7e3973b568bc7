package gossip

import (
	"maps"
	"slices"
	"time"

	"rescind"
	"rescind/gossip/internal/wire"
)

const (
	// answerWithin is how long this node keeps a writer's request while it waits to read the requested records in the
	// shared log. If the writer is still waiting after that time, it has sent another request.
	answerWithin = 5 * time.Second

	// maxAheadOfLog limits the records of one writer that a node acknowledges before it has read them in the shared log.
	maxAheadOfLog = 256
)

// answerer acknowledges the records of the other replicas of a large fleet; asker describes the exchange. Only
// registered replicas have entries in its maps. All replicas with a database have the same epoch.
type answerer struct {
	core  *Core
	keys  *fleetKeys
	owed  map[Origin]owedAck    // each writer's open request
	ahead map[Origin]aheadOfLog // each writer's records that this node has not read in the shared log yet
}

// owedAck is a writer's request for an acknowledgement. It stays open until this node has read all of the requested
// records in the shared log, or until it expires.
type owedAck struct {
	wanted uint64        // the sequence number up to which the writer wants its records acknowledged
	sent   uint64        // the sequence number up to which this node has answered the request
	until  time.Duration // when the request expires
}

// aheadOfLog holds the records of one writer that have arrived in batches, but that this node has not read in the
// shared log yet. The keys are the sequence numbers. The caller has merged all of these records into the revocation
// set. Their numbers may be forged, because the batches carry no MACs.
type aheadOfLog map[uint64]rescind.Record

// add stores the records of b whose sequence numbers exceed logged by at most maxAheadOfLog. logged is how far this
// node has read the writer's records in the shared log. A record replaces any earlier one with the same number, so that
// the writer can correct a forgery by repeating its batch.
func (h aheadOfLog) add(b *Batch, logged uint64) {
	for i, record := range b.Records {
		if seq := b.First + uint64(i); seq > logged && seq-logged <= maxAheadOfLog {
			h[seq] = record
		}
	}
}

// upTo returns the records with the sequence numbers logged+1 to last. isComplete is false if any is missing.
func (h aheadOfLog) upTo(last, logged uint64) (records []rescind.Record, isComplete bool) {
	for seq := logged + 1; seq <= last; seq++ {
		record, isHeld := h[seq]
		if !isHeld {
			return nil, false
		}
		records = append(records, record)
	}
	return records, true
}

// stepBatch notes a batch whose records the caller has applied. If the batch asks for an acknowledgement, stepBatch
// sends one, provided that this node holds all earlier records of the writer.
func (a *answerer) stepBatch(writer Origin, b *Batch) {
	c := a.core
	if !c.sharedLog.database.IsRegistered(uint64(writer)) {
		return
	}
	if a.ahead[writer] == nil {
		a.ahead[writer] = aheadOfLog{}
	}
	logged := c.sharedLog.positions[writer].Seq
	a.ahead[writer].add(b, logged)

	public, asks := b.AsksFleet()
	if !asks {
		return
	}
	unlogged, isComplete := a.ahead[writer].upTo(b.Last(), logged)
	if !isComplete {
		return
	}

	at := Position{Epoch: c.cfg.Epoch, Seq: logged + uint64(len(unlogged))}
	ack := wire.NewFleetAck(at, wire.FleetAck{
		Public:   c.cfg.Key.Public(),
		Name:     c.cfg.Name,
		Logged:   logged,
		Checksum: wire.ChecksumOf(unlogged),
	})
	if a.keys.addMAC(writer, public, ack) {
		c.out.forward(writer, Message{From: c.cfg.Origin, Epoch: c.cfg.Epoch, Body: ack})
	}
}

// stepRequest notes a writer's signed request to acknowledge its records up to b.Head. noteRead sends the answer.
func (a *answerer) stepRequest(now time.Duration, writer Origin, b *Heartbeat) {
	if a.core.sharedLog.database.IsRegistered(uint64(writer)) {
		a.owed[writer] = owedAck{wanted: max(b.Head, a.owed[writer].wanted), until: now + answerWithin}
	}
}

// noteRead is called after each read of the shared log. It answers the open requests with the positions that the read
// has reached, and drops the records in a.ahead that the log covers.
func (a *answerer) noteRead(now time.Duration) {
	c := a.core
	for _, writer := range slices.Sorted(maps.Keys(a.owed)) {
		owed := a.owed[writer]
		if at := c.sharedLog.positions[writer]; at.Seq > owed.sent {
			read := VectorEntry{Origin: writer, At: at, Based: true}
			c.out.forward(writer, c.signedHeartbeat(now, wire.AckReply, []VectorEntry{read}))
			owed.sent = at.Seq
			a.owed[writer] = owed
		}
		if owed.sent >= owed.wanted || now > owed.until {
			delete(a.owed, writer)
		}
	}

	for writer, held := range a.ahead {
		logged := c.sharedLog.positions[writer].Seq
		maps.DeleteFunc(held, func(seq uint64, _ rescind.Record) bool { return seq <= logged })
		if len(held) == 0 || !c.sharedLog.database.IsRegistered(uint64(writer)) {
			delete(a.ahead, writer)
		}
	}
}
