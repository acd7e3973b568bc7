package gossip

import (
	"maps"
	"slices"
	"time"

	"rescind"
	"rescind/gossip/internal/wire"
)

const (
	// answerWithin is how long a request waits for the shared log. By then, a writer that is still waiting has sent
	// another request.
	answerWithin = 5 * time.Second

	// maxAheadOfLog limits the records of one writer that a node acknowledges before it has read them in the shared log.
	maxAheadOfLog = 256
)

// answerer acknowledges the records of the other replicas of a large fleet; asker describes the exchange. Only
// registered replicas have entries in its maps. All replicas with a database have the same epoch.
type answerer struct {
	core  *Core
	keys  *fleetKeys
	owed  map[Origin]owedAck
	ahead map[Origin]aheadOfLog
}

// owedAck is a request that the shared log has not fully answered yet.
type owedAck struct {
	wanted, sent uint64
	until        time.Duration
}

// aheadOfLog holds the records of one writer that have arrived in batches, and that follow its position in the shared
// log. The keys are their sequence numbers. The set has all of these records, but their numbers may be forged.
type aheadOfLog map[uint64]rescind.Record

// add takes the records of b that lie at most maxAheadOfLog after the position logged. A record replaces the one with
// its number, so that the writer's repeat corrects a forgery.
func (h aheadOfLog) add(b *Batch, logged uint64) {
	for i, record := range b.Records {
		if seq := b.First + uint64(i); seq > logged && seq-logged <= maxAheadOfLog {
			h[seq] = record
		}
	}
}

// upTo returns the records that follow the position logged, up to the sequence number last.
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

func (a *answerer) stepRequest(now time.Duration, writer Origin, b *Heartbeat) {
	if a.core.sharedLog.database.IsRegistered(uint64(writer)) {
		a.owed[writer] = owedAck{wanted: max(b.Head, a.owed[writer].wanted), until: now + answerWithin}
	}
}

// noteRead answers the requests after a read of the shared log, and drops the records that the log now covers.
func (a *answerer) noteRead(now time.Duration) {
	c := a.core
	for _, writer := range slices.Sorted(maps.Keys(a.owed)) {
		owed := a.owed[writer]
		if at := c.sharedLog.positions[writer]; at.Seq > owed.sent {
			c.out.forward(writer, c.signedHeartbeat(now, wire.AckReply, []VectorEntry{{Origin: writer, At: at, Based: true}}))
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
