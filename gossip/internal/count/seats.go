package count

import (
	"maps"
	"slices"
)

// Once a list runs, only members count, as in the keep-majority rule of Akka's split brain resolver. A holder announces
// Standing.Member while a majority of the members confirms it, and that announcement gives it a seat at each peer. It
// keeps the seat until it is gone or forgotten. So neither a replica that starts behind a partition, nor a forgotten
// member that returns, can turn a minority into a majority.

// seat is how a peer counts towards a majority.
type seat uint8

const (
	noSeat seat = iota

	// A candidate counts against this side while it is missing, but never for it. Peers learn of a change at different
	// times, so a holder is a candidate before it becomes a member, and a missing member before it is forgotten.
	candidate

	member
)

// HasSeat reports whether the peer o counts towards a majority. The caller must keep such a peer, however long it is
// silent, until Decisions names it as gone or forgotten.
func (c *Count) HasSeat(o Origin) bool { return c.seats[o] != noSeat }

// IsMember reports whether the peer o can help this replica's side to a majority.
func (c *Count) IsMember(o Origin) bool { return c.seats[o] == member }

// updateSeats takes a confirmed peer's own word for its seat, and the word of the source for the other peers.
func (c *Count) updateSeats(in *Input) {
	source := c.source(in)
	if c.follows(source) {
		c.isSeated = c.isSeated && source.CountsUs
	}
	known := 0
	for i := range in.Peers {
		p := &in.Peers[i]
		if s := c.seatOf(in, p, source); s != noSeat {
			c.seats[p.Origin] = s
			known++
		} else {
			delete(c.seats, p.Origin)
		}
	}
	if len(c.seats) > known {
		maps.DeleteFunc(c.seats, func(o Origin, _ seat) bool { return !in.hasPeer(o) })
	}
}

// seatOf returns the next seat of p. source may be nil.
func (c *Count) seatOf(in *Input, p, source *Peer) seat {
	if p.Member && p.Hears {
		return member
	}

	var isCounted, isReachedBySource bool
	if source != nil {
		isCounted, isReachedBySource = in.Report(source.Origin, p.Origin)
	}
	if !p.Reached {
		return c.seatOfUnreached(p, source, isCounted, isReachedBySource)
	}
	isDisowned := c.follows(source) && p != source && !isCounted // A source never reports itself as counted.
	switch s := c.seats[p.Origin]; {
	case s == noSeat && p.Member && !c.self.Member: // Without an echo, the heartbeat may date from before a freeze.
		return candidate
	case s == member && isDisowned:
		return candidate
	case s == noSeat && c.self.Member && p.Hears && p.ListStart != 0: // This replica's echo may admit p.
		return candidate
	default:
		return s
	}
}

func (c *Count) seatOfUnreached(p, source *Peer, isCounted, isReachedBySource bool) seat {
	s := c.seats[p.Origin]
	switch {
	case source == nil, p.Met && !source.isConfirmedReplica():
		return s
	case !isCounted && isReachedBySource && !c.isSeated && !source.Member: // The source may miss p as a candidate.
		return max(s, candidate)
	case !isCounted && isReachedBySource:
		return s
	case !isCounted:
		return noSeat
	case s == noSeat && !c.self.Member && (!c.isSeated || source.isConfirmedReplica()):
		return member
	}
	return s
}

// follows reports whether the source knows better than this replica who is a member. source may be nil.
func (c *Count) follows(source *Peer) bool {
	return source != nil && source.isConfirmedReplica() && !c.self.Member
}

// source returns the peer from which this replica copies the seats, or nil. It outranks this replica, so two replicas
// never keep a member only on each other's word.
func (c *Count) source(in *Input) (best *Peer) {
	for i := range in.Peers {
		p := &in.Peers[i]
		isEligible := p.Reached && p.Since != 0 && (c.self.Since == 0 || p.outranks(&c.self))
		if isEligible && (best == nil || p.isBetterSource(best)) {
			best = p
		}
	}
	return best
}

// isBetterSource prefers a member whose echo shows that its heartbeat is recent. After a freeze, old ones arrive too.
func (p *Peer) isBetterSource(q *Peer) bool {
	if p.Member && q.Member && p.Hears != q.Hears {
		return p.Hears
	}
	return p.outranks(q)
}

// outranks puts the confirmed members first, and then the older replicas.
func (p *Peer) outranks(q *Peer) bool {
	if p.Member != q.Member {
		return p.Member
	}
	return p.isOlder(q)
}

// isConfirmedReplica reports whether p's seats are those of the majority. A peer with a store has none.
func (p *Peer) isConfirmedReplica() bool { return p.Member && !p.HasStore }

func (in *Input) hasPeer(o Origin) bool {
	return slices.ContainsFunc(in.Peers, func(p Peer) bool { return p.Origin == o })
}
