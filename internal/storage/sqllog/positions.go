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

	// held is the latest snapshot, which was taken at the turn heldAt with the listing heldWith.
	held     map[uint64]durable.Position
	heldAt   uint64
	heldWith *listing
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

// oldestFirst returns all positions, in the order in which their replicas were last seen.
func (p *positions) oldestFirst() (all []position) {
	origins := slices.SortedFunc(maps.Keys(p.byOrigin), func(a, b uint64) int {
		return cmp.Compare(p.byOrigin[a].turn, p.byOrigin[b].turn)
	})
	for _, origin := range origins {
		all = append(all, position{origin: origin, own: p.byOrigin[origin].own})
	}
	return all
}

// snapshot returns the positions of the registered replicas and of the latest former ones, and forgets all others. In a
// large fleet, it leaves out the replicas without records.
func (p *positions) snapshot(registered *listing) map[uint64]durable.Position {
	if p.heldAt == p.turn && p.heldWith == registered {
		return p.held
	}
	if p.heldWith != registered {
		p.keepOnly(registered.peers)
	}

	p.held = make(map[uint64]durable.Position, len(p.held))
	for origin, at := range p.byOrigin {
		if at.own > 0 || !registered.isLarge {
			p.held[origin] = durable.Position{Epoch: epoch, Seq: at.own}
		}
	}
	p.heldAt = p.turn
	p.heldWith = registered
	return p.held
}

// keepOnly keeps the positions of the registered replicas, and of the latest former ones.
func (p *positions) keepOnly(registered []Peer) {
	for _, peer := range registered {
		p.advance(position{origin: peer.Origin})
	}
	if surplus := len(p.byOrigin) - len(registered) - maxFormer; surplus > 0 {
		for _, at := range p.oldestFirst()[:surplus] {
			delete(p.byOrigin, at.origin)
		}
	}
}
