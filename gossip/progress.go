package gossip

import (
	"cmp"
	"slices"
)

// StreamProgress is how far the streams of one origin are held here, in memory: what
// checks know, durable or not.
type StreamProgress struct {
	Origin Origin
	At     Position // its epoch as far as known, and the watermark in it
	Based  bool     // what it held before that epoch is held, too
	Past   Position // what is held of earlier epochs; zero: where it ends has not been stated
	Entry  Position // that of the version vector, durable or not
}

// Covers reports whether all of the origin's streams up to p is held.
func (h StreamProgress) Covers(p Position) bool {
	switch {
	case p.Epoch > h.At.Epoch:
		return false
	case p.Epoch == h.At.Epoch:
		return h.Based && p.Seq <= h.At.Seq
	default:
		return h.Based && h.Past == Position{} || !h.Past.Before(p)
	}
}

// Says reports whether the version vector has p: all up to p was held, by what the
// origin had said then. Unlike Covers it never goes back, see W2.
func (h StreamProgress) Says(p Position) bool { return !h.Entry.Before(p) }

// Held lists what is held of every origin, this node included, by origin. It
// counts what Step has taken, so the caller first does what Ready orders.
func (c *Core) Held() []StreamProgress {
	held := make([]StreamProgress, 0, len(c.peers.all())+1)
	for _, p := range c.peers.all() {
		held = append(held, StreamProgress{
			Origin: p.origin, At: p.at(), Based: p.hasPriorEpochs, Past: p.heldPast(), Entry: later(p.entry(), p.committed),
		})
	}
	for _, d := range c.peers.allDeparted() {
		held = append(held, StreamProgress{Origin: d.origin, At: d.at, Based: true, Entry: d.at})
	}
	if len(c.peers.allDeparted()) > 0 {
		slices.SortFunc(held, func(h, g StreamProgress) int { return cmp.Compare(h.Origin, g.Origin) })
	}
	own := StreamProgress{
		Origin: c.cfg.Origin, At: Position{Epoch: c.cfg.Epoch, Seq: c.own.received}, Based: true, Past: c.previous,
		Entry: Position{Epoch: c.cfg.Epoch, Seq: c.own.received},
	}
	at, _ := slices.BinarySearchFunc(held, own.Origin, func(h StreamProgress, o Origin) int {
		return cmp.Compare(h.Origin, o)
	})
	return slices.Insert(held, at, own)
}

// heldPast says up to where the earlier epochs are held. With a base that is
// to where the origin says they end, which is less than it acknowledged while
// it runs from an old copy of its folder.
func (p *peer) heldPast() Position {
	switch {
	case !p.hasPriorEpochs:
		return p.past
	case !p.known:
		return Position{}
	case p.past.Before(p.previous):
		return p.previous
	default:
		return p.past
	}
}

// Gapless reports whether no record was handed out for application that lies beyond
// what Held states: none beyond a gap, of an epoch without its base, or of a transfer
// that is under way. Whoever holds as much as Held says at such a moment lacks nothing
// but what is handed out later.
func (c *Core) Gapless() bool {
	if c.snapshot.isActive() {
		return false
	}
	for _, p := range c.peers.all() {
		if len(p.ahead) > 0 || p.lost || !p.hasPriorEpochs && p.received > 0 {
			return false
		}
	}
	return true
}
