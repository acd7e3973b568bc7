package gossip

import (
	"maps"
	"slices"
	"time"

	"rescind"
	"rescind/gossip/internal/wire"
	"rescind/internal/fleet"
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
	owed  map[Origin]owedAck
	ahead map[Origin]*aheadOfLog
}

// owedAck is a request that the shared log has not fully answered yet.
type owedAck struct {
	wanted, sent uint64
	until        time.Duration
}

// aheadOfLog holds the records that follow a writer's position in the shared log, as far as they have arrived without
// a gap. The set has all of them, but their numbers may be forged.
type aheadOfLog struct {
	logged  uint64 // This is the sequence number before the first record.
	records []rescind.Record
}

func (h *aheadOfLog) last() uint64 { return h.logged + uint64(len(h.records)) }

// add takes the records of b, unless they follow a gap. A record replaces the one with its number, so that the writer's
// repeat corrects a forgery.
func (h *aheadOfLog) add(b *Batch) {
	if b.First > h.last()+1 || b.Last() <= h.logged {
		return
	}
	first := max(b.First, h.logged+1)
	unlogged := b.Records[first-b.First:]

	replaced := copy(h.records[first-h.logged-1:], unlogged)
	added := min(len(unlogged)-replaced, maxAheadOfLog-len(h.records))
	h.records = append(h.records, unlogged[replaced:replaced+added]...)
}

// stepBatch notes a batch whose records the caller has applied. It acknowledges the batch if that asks for it, and
// this node holds all records of the writer up to the batch's last.
func (a *answerer) stepBatch(writer Origin, b *Batch) {
	c := a.core
	if len(b.Records) == 0 || !fleet.Of(c).IsRegistered(uint64(writer)) {
		return
	}
	held := a.ahead[writer]
	if held == nil {
		held = &aheadOfLog{logged: c.logged[writer].Seq}
		a.ahead[writer] = held
	}
	held.add(b)

	public, asks := wire.AsksFleet(b)
	if !asks || held.last() < b.Last() {
		return
	}
	last := max(b.Last(), held.logged)
	ack := wire.NewFleetAck(Position{Epoch: c.cfg.Epoch, Seq: last}, wire.FleetAck{
		Public:   c.cfg.Key.Public(),
		Name:     c.cfg.Name,
		Logged:   held.logged,
		Checksum: wire.ChecksumOf(held.records[:last-held.logged]),
	})
	if c.fleetKeys.addMAC(writer, public, ack) {
		c.out.forward(writer, Message{From: c.cfg.Origin, Epoch: c.cfg.Epoch, Body: ack})
	}
}

func (a *answerer) stepRequest(now time.Duration, writer Origin, b *Heartbeat) {
	if fleet.Of(a.core).IsRegistered(uint64(writer)) {
		a.owed[writer] = owedAck{wanted: max(b.Head, a.owed[writer].wanted), until: now + answerWithin}
	}
}

// noteRead answers the requests after a read of the shared log, and drops the records that the log now covers.
func (a *answerer) noteRead(now time.Duration) {
	c := a.core
	for _, writer := range slices.Sorted(maps.Keys(a.owed)) {
		owed := a.owed[writer]
		if at := c.logged[writer]; at.Seq > owed.sent {
			c.out.forward(writer, c.signedHeartbeat(now, wire.AckReply, []VectorEntry{{Origin: writer, At: at, Based: true}}))
			owed.sent = at.Seq
			a.owed[writer] = owed
		}
		if owed.sent >= owed.wanted || now > owed.until {
			delete(a.owed, writer)
		}
	}

	for writer, held := range a.ahead {
		logged := c.logged[writer].Seq
		if logged >= held.last() || !fleet.Of(c).IsRegistered(uint64(writer)) {
			delete(a.ahead, writer)
		} else if logged > held.logged {
			held.records = held.records[logged-held.logged:]
			held.logged = logged
		}
	}
}
