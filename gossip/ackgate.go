package gossip

import (
	"slices"
	"time"
)

// ackGate decides whether this node may acknowledge writes.
//
// It guarantees that the staleness bounds of the other members cover every write that this node acknowledges. A peer's
// bound covers this node only after the peer has made this node a member. So the gate stays closed until there is a
// witness: a peer that includes this node in its bound and has echoed (confirmed) one of this node's heartbeats. The
// witness then reports this node to the other members. If the last witness leaves, the gate closes again.
type ackGate struct {
	peers     *peerTable
	witnessed bool // in this process run, a peer has confirmed that its staleness bound covers this node

	// unaware holds the peers that may not know this node. It is filled when the last witness leaves, and emptied when a
	// witness next confirms a heartbeat. A witness is a peer whose staleness bound covers this node.
	unaware []*peer
}

// Counted reports whether the other members' staleness bounds cover the writes that this node acknowledges. It is true
// once a member has confirmed, in this process run, that its bound includes this node. It is also true if this node
// knows no other member. It is false for a node that left the cluster and restarted where no member can reach it,
// because the others still consider that node gone. Members that use a shared log are disregarded, because they read
// this node's writes from the log.
func (c *Core) Counted() bool { return c.ackGate.isOpen(c.tickedAt) }

func (g *ackGate) isOpen(now time.Duration) bool {
	if g.witnessed {
		return !slices.ContainsFunc(g.unaware, func(p *peer) bool { return g.remains(now, p) })
	}
	return !slices.ContainsFunc(g.peers.all(), func(p *peer) bool { return dependsOnEchoes(p) && !p.liveness.isRemoved() })
}

// observeWitness records that p is a witness: p has confirmed a heartbeat of this node, and includes this node in its
// staleness bound.
func (g *ackGate) observeWitness(p *peer) {
	p.isWitness = true
	g.witnessed, g.unaware = true, nil
}

// peerLeft stops this node from acknowledging writes if p was the last witness, that is, the last peer known to include
// this node in its staleness bound. The remaining peers may never learn of this node. Acknowledging resumes when there
// is a new witness, or when none of those peers is on the member list any more.
func (g *ackGate) peerLeft(now time.Duration, p *peer) {
	if !p.isWitness {
		return
	}
	remaining := slices.DeleteFunc(slices.Clone(g.peers.all()), func(q *peer) bool { return !g.remains(now, q) })
	if !slices.ContainsFunc(remaining, func(q *peer) bool { return q.isWitness }) {
		g.unaware = remaining
	}
}

func (g *ackGate) remains(now time.Duration, p *peer) bool {
	return dependsOnEchoes(p) && g.peers.get(p.origin) == p && g.peers.isListed(now, p)
}

// dependsOnEchoes reports whether p is known to exist, has not left, and derives its staleness bound from heartbeats
// rather than from a shared log.
func dependsOnEchoes(p *peer) bool {
	exists := p.current.claims.confirmsEpoch() || p.admission.isAdmitted()
	return exists && !p.usesSharedLog() && !p.hasLeft()
}
