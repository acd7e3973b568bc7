package gossip

import (
	"slices"
	"time"
)

// This file decides when a node with dynamic membership has caught up, and how stale it may be.

// isCaughtUp reports whether this node holds every record in the version vector of a member that has itself caught up.
// If all nodes start together, there is no such member. This node must then hold every record in the vectors of all
// reachable members.
func (d *dynamicMembership) isCaughtUp(now time.Duration) bool {
	c := d.core
	if d.namedElsewhere() != nil {
		return false
	}
	if c.wall.isOff(now) || c.antiEntropy.isVerifying() || c.awaitsPeer(now) {
		return false
	}
	reachable, holdsEveryVector := 0, true
	for _, p := range d.peers.all() {
		if !p.alive(now) || p.epoch() == 0 {
			continue
		}
		if !p.current.claims.hasHeartbeat() && now-c.started >= maxPeerWait {
			continue // p is known only from other members' reports, so waiting for p is pointless
		}
		holds := d.holdsVectorOf(p)
		if holds && p.isSynced() && !p.current.vector.lacksPriorEpochs() {
			return true
		}
		reachable++
		holdsEveryVector = holdsEveryVector && holds
	}

	// A need for a snapshot shows that this node lacks records that some node once had. The peers that are reachable
	// now may lack the same records. So if this data directory has never caught up, holding everything that those peers
	// hold is not enough.
	lacking := !c.commits.isComplete() && len(c.snapshot.peersNeedingSnapshot()) > 0
	hasWaited := now-c.started >= syncedPeerWait
	return reachable > 0 && holdsEveryVector && hasWaited && !lacking
}

// awaitsPeer reports whether this starting node still has to wait for the records of some peer. For each peer, this
// node waits for the records that the peer had when the peer first confirmed one of this node's heartbeats. Catching up
// with a single member is not enough, because that member may be cut off from other peers.
//
// This node does not wait for newer records, because it would then never become ready in a busy cluster. The staleness
// bound accounts for the newer records. The wait ends at the latest when this node has run for the duration
// maxPeerWait. Without that limit it could last forever, because a peer may not receive this node's messages, or may
// announce records that no node has.
func (c *Core) awaitsPeer(now time.Duration) bool {
	return now-c.started < maxPeerWait && slices.ContainsFunc(c.peers.all(), func(p *peer) bool {
		lacks := !p.current.stream.holdsUpTo(p.current.echo.initialHead())
		if p.hasLeft() || !p.current.claims.hasHeartbeat() {
			// Even after p has left or restarted, this node waits for the records that p announced.
			return p.liveness.wasMet() && lacks
		}
		return p.isDirectlyReachable(now) && (!p.hasEchoed() || lacks)
	})
}

// holdsVectorOf reports whether three things are true: p has echoed (confirmed) one of this node's heartbeats, p has
// sent its whole version vector, and this node holds every record that p's vector covers.
func (d *dynamicMembership) holdsVectorOf(p *peer) bool {
	holdsOurs := !p.watermarks.isOursBeyond(d.core.previous)
	return p.bound.proven && holdsOurs && p.current.vector.isWhollyHeld(d.peers.holds)
}

func (d *dynamicMembership) catchesUpByAntiEntropy() bool { return d.namedElsewhere() == nil }

func (d *dynamicMembership) isSynced() bool { return d.core.readiness.isInformed() }

func (d *dynamicMembership) staleness(now time.Duration) (asOf time.Duration, known bool) {
	return d.stalenessBy(now, func(p *peer) stalenessBound { return p.bound })
}

// stalenessBy returns the oldest of the members' staleness bounds, in the form of Core.Staleness. boundOf returns the
// bound for one member.
func (d *dynamicMembership) stalenessBy(
	now time.Duration, boundOf func(*peer) stalenessBound,
) (asOf time.Duration, known bool) {
	asOf, known = now, true
	counted := 0
	uncovered := false              // whether some node may acknowledge writes that the staleness bound misses
	gone := d.peers.hasTombstones() // whether any member has left or was removed
	for _, p := range d.peers.all() {
		switch {
		case !p.isMember(now):
			uncovered = uncovered || p.isDirectlyReachable(now)
		case p.liveness.isRemoved(), p.hasLeft() && p.current.stream.holdsToHead():
			gone = true
		case !d.peers.isListed(now, p):
			uncovered = uncovered || !p.hasLeft() && !p.usesSharedLog()
		default:
			counted++
			bound := boundOf(p)
			asOf, known = min(asOf, bound.asOf), known && bound.proven
		}
	}
	if counted > 0 {
		return asOf, known
	}
	// The staleness bound depends on no other member, so this node would normally be up to date. However, a member that
	// left earlier may have returned and accepted writes while this node was down. So if any member has left or was
	// removed, the staleness is unknown until this node has caught up.
	return now, !uncovered && (!gone || d.isSynced())
}
