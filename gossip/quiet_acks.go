package gossip

import (
	"maps"
	"slices"
	"time"

	"rescind/gossip/internal/wire"
	"rescind/internal/fleet"
)

const (
	// askEvery is the shortest interval between two requests for acknowledgements.
	askEvery = 50 * time.Millisecond

	// answerWithin is how long a request waits for the shared log. By then, a writer that is still waiting has sent
	// another request.
	answerWithin = 5 * time.Second
)

// logAcks exchanges acknowledgements in a large fleet, for the writes that name an ack level.
//
// Quiet nodes share no MAC keys, so requests and replies are signed heartbeats. A node acknowledges only what it has
// read in the shared log, because it cannot authenticate the numbers of a batch.
type logAcks struct {
	core  *Core
	askAt time.Duration
	owed  map[Origin]owedAck // Only registered replicas have an entry.
}

// owedAck is a request that the shared log has not fully answered yet.
type owedAck struct {
	wanted, sent uint64
	until        time.Duration
}

// tick asks the replicas that the caller waits for.
func (a *logAcks) tick(now time.Duration) {
	c := a.core
	if now < a.askAt || !fleet.InLarge(c) {
		return
	}
	targets := slices.DeleteFunc(fleet.Of(c).Unacknowledged(), func(o Origin) bool {
		p := c.peers.get(o)
		return p != nil && p.current.claims.hasHeartbeat() && !p.mayBeQuiet() // It acknowledges every batch.
	})
	if len(targets) == 0 {
		return
	}

	a.askAt = now + askEvery
	request := a.signed(now, wire.AckRequest, nil)
	for _, o := range targets {
		c.out.forward(o, request)
	}
}

func (a *logAcks) signed(now time.Duration, purpose wire.Purpose, views []VectorEntry) Message {
	c := a.core
	b := c.heartbeats.blank(now)
	b.Living = true // The heartbeat does not carry the version vector.
	b.Views = views
	wire.SetPurpose(b, purpose)

	m := Message{From: c.cfg.Origin, Epoch: c.cfg.Epoch, Clock: max(b.Clock, 1), Body: b}
	c.auth.sign(&m)
	return m
}

func (a *logAcks) stepRequest(now time.Duration, from Origin, b *Heartbeat) {
	if fleet.Of(a.core).IsRegistered(uint64(from)) {
		a.owed[from] = owedAck{wanted: max(b.Head, a.owed[from].wanted), until: now + answerWithin}
	}
}

// answer replies to the requests, after a read of the shared log.
func (a *logAcks) answer(now time.Duration) {
	c := a.core
	for _, o := range slices.Sorted(maps.Keys(a.owed)) {
		owed := a.owed[o]
		at := c.logged[o]
		if at.Seq > owed.sent {
			c.out.forward(o, a.signed(now, wire.AckReply, []VectorEntry{{Origin: o, At: at, Based: true}}))
			owed.sent = at.Seq
			a.owed[o] = owed
		}
		if owed.sent >= owed.wanted || now > owed.until {
			delete(a.owed, o)
		}
	}
}

func (a *logAcks) stepReply(from Origin, b *Heartbeat) {
	c := a.core
	if len(b.Views) != 1 || !fleet.Of(c).IsRegistered(uint64(from)) {
		return
	}
	v := b.Views[0]
	isOwnStream := v.Origin == c.cfg.Origin && v.At.Epoch == c.cfg.Epoch
	if isOwnStream && v.At.Seq <= c.own.received {
		c.out.reportAck(PeerAck{Origin: from, Name: b.Name, Seq: v.At.Seq, Unasked: true})
	}
}
