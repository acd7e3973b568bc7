package gossip

import (
	"slices"
	"time"
)

// ackGate decides whether this node may acknowledge writes.
//
// Each member reports a staleness bound: it holds every write that was acknowledged longer ago than the bound. A member
// that does not know this node could miss this node's writes, and so report a false bound. The gate prevents that by
// staying closed until this node has a witness. A witness is a peer that includes this node in its bound and has echoed
// (confirmed) one of this node's heartbeats. The witness then reports this node to the other members. If the last
// witness leaves, the gate closes again.
type ackGate struct {
	peers     *peerTable
	witnessed bool // in this process run, a peer has confirmed that its staleness bound covers this node

	// unaware holds the peers that may not know that this node exists. Peers learn of this node from a witness, which
	// is a peer that includes this node in its staleness bound. So when the last witness leaves, the remaining peers
	// are put in this list. The list is emptied when a witness next confirms one of this node's heartbeats.
	unaware []*peer
}

// isOpen reports whether this node may acknowledge writes. It may unless some peer could miss them.
func (g *ackGate) isOpen(now time.Duration) bool {
	if g.witnessed {
		return !slices.ContainsFunc(g.unaware, func(p *peer) bool { return g.remains(now, p) })
	}
	needsWitness := func(p *peer) bool { return dependsOnEchoes(p) && !p.liveness.isRemoved() }
	return !slices.ContainsFunc(g.peers.all(), needsWitness)
}

// observeWitness records that p is a witness: p has confirmed a heartbeat of this node, and includes this node in its
// staleness bound.
func (g *ackGate) observeWitness(p *peer) {
	p.isWitness = true
	g.witnessed, g.unaware = true, nil
}

// peerLeft is called when p leaves the cluster. If p was the last peer known to include this node in its staleness
// bound (the last witness), the remaining peers may never learn of this node, and could miss its writes. This node then
// stops acknowledging writes. It resumes when there is a new witness, or when all of the remaining peers have dropped
// off the member list.
func (g *ackGate) peerLeft(now time.Duration, p *peer) {
	if !p.isWitness {
		return
	}
	remaining := slices.DeleteFunc(slices.Clone(g.peers.all()), func(q *peer) bool { return !g.remains(now, q) })
	if !slices.ContainsFunc(remaining, func(q *peer) bool { return q.isWitness }) {
		g.unaware = remaining
	}
}

// remains reports whether p is still in the peer table and on the member list, and still depends on echoes.
func (g *ackGate) remains(now time.Duration, p *peer) bool {
	return dependsOnEchoes(p) && g.peers.get(p.origin) == p && g.peers.isListed(now, p)
}

// dependsOnEchoes reports whether p's staleness bound can cover this node's writes only if the two nodes exchange
// heartbeats. That is so if p is known to exist, has not left, and does not read those writes from a shared log.
func dependsOnEchoes(p *peer) bool {
	exists := p.current.claims.confirmsEpoch() || p.admission.isAdmitted()
	return exists && !p.usesSharedLog() && !p.hasLeft()
}
