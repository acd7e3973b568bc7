package gossip

import (
	"cmp"
	"slices"

	"rescind/internal/protocol/progress"
)

// StreamProgress states how much of one origin's streams this node holds in memory. For its fields and methods, run
// go doc rescind/internal/protocol/progress.Stream.
type StreamProgress = progress.Stream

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
