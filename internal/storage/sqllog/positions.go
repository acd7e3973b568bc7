package sqllog

import (
	"cmp"
	"maps"
	"slices"

	"rescind/internal/storage/durable"
)

// maxFormer limits how many positions are kept for replicas that are no longer registered. Peers still mention such
// replicas, and a replica that lacked their positions would download a snapshot needlessly.
const maxFormer = 64

// positions tracks how many records of each replica the reader has taken. The zero value is empty.
type positions struct {
	byOrigin map[uint64]trackedPosition
	turn     uint64
}

type trackedPosition struct {
	own  uint64
	turn uint64 // The value of positions.turn when the replica was seen last.
}

func (p *positions) advance(to position) {
	if p.byOrigin == nil {
		p.byOrigin = map[uint64]trackedPosition{}
	}
	p.turn++
	own := max(to.own, p.byOrigin[to.origin].own)
	p.byOrigin[to.origin] = trackedPosition{own: own, turn: p.turn}
}

// latest returns the positions of the n replicas that were seen last, the most recent one last.
func (p *positions) latest(n int) (latest []position) {
	origins := slices.SortedFunc(maps.Keys(p.byOrigin), func(a, b uint64) int {
		return cmp.Compare(p.byOrigin[a].turn, p.byOrigin[b].turn)
	})
	first := max(0, len(origins)-n)
	for _, origin := range origins[first:] {
		latest = append(latest, position{origin: origin, own: p.byOrigin[origin].own})
	}
	return latest
}

// snapshot returns the positions of the registered replicas and of the latest former ones, and forgets all others.
func (p *positions) snapshot(registered []Peer) map[uint64]durable.Position {
	for _, peer := range registered {
		p.advance(position{origin: peer.Origin})
	}

	held := map[uint64]durable.Position{}
	for _, at := range p.latest(len(registered) + maxFormer) {
		held[at.origin] = durable.Position{Epoch: epoch, Seq: at.own}
	}

	maps.DeleteFunc(p.byOrigin, func(origin uint64, _ trackedPosition) bool {
		_, isHeld := held[origin]
		return !isHeld
	})
	return held
}
