package gossip

import (
	"cmp"
	"slices"
)

// StreamProgress states how much of one origin's streams this node holds in memory. Revocation checks already use these
// records, even if they are not durable yet.
type StreamProgress struct {
	Origin Origin

	// At is the origin's latest known epoch, and this node's watermark in that epoch.
	At Position

	// Based is true if this node also holds all of the origin's earlier epochs.
	Based bool

	// Past is the position up to which this node holds the origin's earlier epochs. If Based is true and Past is zero,
	// this node holds all of those epochs but does not know where they end.
	Past Position

	// Entry is the origin's entry in this node's version vector, including progress that is not durable yet.
	Entry Position
}

// Covers reports whether this node holds all of the origin's records up to p.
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

// Says reports whether the origin's entry in this node's version vector has reached p. Once true, the result stays true
// for later values of StreamProgress. Covers, in contrast, can become false again if the origin reveals older records
// that this node lacks.
func (h StreamProgress) Says(p Position) bool { return !h.Entry.Before(p) }

// Held returns how many records this node holds from each origin, including itself, sorted by origin. The result counts
// every record that Step has accepted, even one that the caller has not fetched from Ready yet. So the caller must
// merge the records from Ready into its set before it relies on the result.
func (c *Core) Held() []StreamProgress {
	held := make([]StreamProgress, 0, len(c.peers.all())+1)
	for _, p := range c.peers.all() {
		held = append(held, p.watermarks.progress(p.origin))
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

// Gapless reports whether the positions from Held describe every record that the Core has passed to the caller. If so,
// a reader that has reached those positions lacks only records that arrive later.
//
// The result is false while this node may hold records beyond those positions. That is so during a snapshot download,
// after a record has arrived out of order, and while an origin's earlier epochs are missing.
func (c *Core) Gapless() bool {
	if c.snapshot.isActive() {
		return false
	}
	for _, p := range c.peers.all() {
		if !p.current.stream.isGapless() {
			return false
		}
	}
	return true
}
