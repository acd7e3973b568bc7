package gossip

import (
	"slices"
	"time"
)

// ackGate decides whether this node may acknowledge writes.
//
// It guarantees that the staleness bounds of the other members cover every write that this node acknowledges. A peer's
// bound covers this node only after the peer has made it a member. So the gate stays closed until a witness, a peer
// that counts this node, has echoed it. The witness then vouches for this node to the others. If the last witness
// leaves, the gate closes again.
type ackGate struct {
	peers     *peerTable
	witnessed bool // a witness has echoed this node during this process run

	// unaware holds the peers that remained when the last witness left. The next echo of a witness empties it.
	unaware []*peer
}

// Counted reports whether the other members' staleness bounds cover the writes that this node acknowledges. That is so
// once a member that counts this node has echoed it in this epoch, or if this node knows no other member. It is false
// for a node that left and was restarted out of everyone's reach, because the others still consider it gone. Members
// that use a shared log are disregarded, because they read this node's writes from the log.
func (c *Core) Counted() bool { return c.ackGate.isOpen(c.tickedAt) }

func (g *ackGate) isOpen(now time.Duration) bool {
	if g.witnessed {
		return !slices.ContainsFunc(g.unaware, func(p *peer) bool { return g.remains(now, p) })
	}
	return !slices.ContainsFunc(g.peers.all(), func(p *peer) bool { return dependsOnEchoes(p) && !p.removed })
}

// observeWitness records that p has echoed this node and counts it as a member.
func (g *ackGate) observeWitness(p *peer) {
	p.witness = true
	g.witnessed, g.unaware = true, nil
}

// peerLeft closes the gate if p was the last witness, because the remaining peers may never learn of this node. The
// gate opens with the next witness, or when none of these peers is listed any more.
func (g *ackGate) peerLeft(now time.Duration, p *peer) {
	if !p.witness {
		return
	}
	remaining := slices.DeleteFunc(slices.Clone(g.peers.all()), func(q *peer) bool { return !g.remains(now, q) })
	if !slices.ContainsFunc(remaining, func(q *peer) bool { return q.witness }) {
		g.unaware = remaining
	}
}

func (g *ackGate) remains(now time.Duration, p *peer) bool {
	return dependsOnEchoes(p) && g.peers.get(p.origin) == p && g.peers.isListed(now, p)
}

// dependsOnEchoes reports whether p is a real node that has not left, and whose staleness bound rests on heartbeats.
func dependsOnEchoes(p *peer) bool {
	exists := p.epochConfirmed || p.admitted
	return exists && !p.logged && !p.left
}
