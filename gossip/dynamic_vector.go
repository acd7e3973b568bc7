package gossip

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

const (
	maxFullVectorPeers = 8  // how many peers are sent an extra heartbeat with the full vector per heartbeat interval
	maxReannounced     = 64 // how many departures of members may be queued for a repeated announcement
)

// vectorAdvertiser chooses the entries of the version vector that the heartbeats of a dynamic cluster carry.
//
// It guarantees that a periodic heartbeat fits in a datagram, and that every peer still learns every entry. If there
// are more than Config.HeartbeatEntries entries, they are sorted by origin and each heartbeat carries the next range,
// wrapping around at the end. A node's traffic then grows linearly with the number of members, not quadratically.
//
// This rotation omits the entries of members that have left. Three kinds of peers need those entries, and get them
// separately: joining nodes, peers that were unreachable, and peers that still report such a member as active.
type vectorAdvertiser struct {
	core  *Core
	peers *peerTable

	upTo       Origin // the last origin that the previous periodic heartbeat covered; the next one continues after it
	lastServed Origin // the peer to which sendFullVectors last sent a heartbeat

	// reannounce holds the origins that have left the cluster but that some peer still reports as active. Their
	// departure will be announced again. The map has at most maxReannounced keys.
	reannounce map[Origin]bool
}

// fillBroadcast sets the version vector entries of a periodic heartbeat. They are this node's own entry, the entries of
// the next range of origins, and some entries of departed members that a peer still considers active.
func (a *vectorAdvertiser) fillBroadcast(now time.Duration, b *Heartbeat) {
	most := a.core.cfg.HeartbeatEntries
	ended := a.endedToReannounce(now, max(1, most/4))
	if b.Living = a.omitsEnded(); b.Living {
		a.upTo = a.fillRange(b, a.activeEntries(now), a.upTo, max(1, most-len(ended)))
	} else {
		a.upTo = a.fillRange(b, a.entries(now), a.upTo, most)
	}
	b.Vector = append(b.Vector, ended...)
}

// fillRange sets b's version vector to this node's own entry plus a range of at most maxEntries of the given entries,
// which must be sorted by origin. The range starts with the first origin greater than startAfter, and wraps around at
// the end.
//
// fillRange returns the last origin in the range. If all entries fit, it returns 0 and leaves b.After and b.UpTo at 0.
// Those zero values mean that b covers all origins.
func (a *vectorAdvertiser) fillRange(b *Heartbeat, entries []VectorEntry, startAfter Origin, maxEntries int) Origin {
	b.Vector = []VectorEntry{a.core.ownEntry()}
	if len(entries) <= maxEntries {
		b.Vector = append(b.Vector, entries...)
		return 0
	}
	first, _ := slices.BinarySearchFunc(entries, startAfter+1, func(v VectorEntry, o Origin) int {
		return cmp.Compare(v.Origin, o)
	})
	for i := range maxEntries {
		b.Vector = append(b.Vector, entries[(first+i)%len(entries)])
	}
	b.After, b.UpTo = startAfter, b.Vector[maxEntries].Origin
	return b.UpTo
}

// omitsEnded reports whether periodic heartbeats omit the entries of members that have left. They do so when the whole
// version vector does not fit in one heartbeat.
func (a *vectorAdvertiser) omitsEnded() bool {
	peers, departed := a.peers.all(), a.peers.allDeparted()
	if len(peers)+len(departed) <= a.core.cfg.HeartbeatEntries {
		return false
	}
	return len(departed) > 0 || slices.ContainsFunc(peers, (*peer).hasEnded)
}

// shouldAdvertise reports whether heartbeats carry a version vector entry for p. The entry is omitted if this node
// holds none of p's records and has no proof that p exists, because another member may have made p up.
func shouldAdvertise(now time.Duration, p *peer) bool {
	return p.isEstablished() || p.liveness.isKept() || p.isDirectlyReachable(now) || !claimsNothing(p.vectorEntry(now))
}

// entries returns the version vector entries of all other origins, including those that have left, sorted by origin.
func (a *vectorAdvertiser) entries(now time.Duration) []VectorEntry {
	peers, departed := a.peers.all(), a.peers.allDeparted()
	entries := make([]VectorEntry, 0, len(peers)+len(departed))
	for _, p := range peers {
		if shouldAdvertise(now, p) {
			entries = append(entries, a.peers.vectorEntry(now, p))
		}
	}
	if len(departed) == 0 {
		return entries
	}
	for _, d := range departed {
		entries = append(entries, d.vectorEntry(now))
	}
	slices.SortFunc(entries, func(v, w VectorEntry) int { return cmp.Compare(v.Origin, w.Origin) })
	return entries
}

// activeEntries is like entries, but omits members that have left and whose records are all stored on this node.
func (a *vectorAdvertiser) activeEntries(now time.Duration) []VectorEntry {
	entries := make([]VectorEntry, 0, len(a.peers.all()))
	for _, p := range a.peers.all() {
		if !p.hasEnded() && shouldAdvertise(now, p) {
			entries = append(entries, a.peers.vectorEntry(now, p))
		}
	}
	return entries
}

// oweFullVector arranges for p to be sent this node's whole version vector. p was unreachable, so it may have missed a
// member that joined and left in the meantime.
func (a *vectorAdvertiser) oweFullVector(p *peer) {
	p.current.dynamic.entriesOwed = len(a.peers.all()) + len(a.peers.allDeparted())
}

// sendFullVectors makes sure that peers that are joining or were unreachable learn of the members that have left, which
// the periodic heartbeats may omit. It sends each such peer an extra heartbeat with the next range of the full version
// vector. It does nothing if the periodic heartbeats include the members that have left.
func (a *vectorAdvertiser) sendFullVectors(now time.Duration) {
	if !a.omitsEnded() {
		return
	}
	c, peers := a.core, a.peers.all()
	entries, served := a.entries(now), 0
	first := a.peers.rank(a.lastServed + 1)
	for i := range peers {
		p := peers[(first+i)%len(peers)]
		if !p.alive(now) || p.isSynced() && p.current.dynamic.entriesOwed <= 0 {
			continue
		}
		if served++; served > maxFullVectorPeers {
			return // the next call continues with p
		}
		b := c.heartbeats.next(now)
		p.current.dynamic.fullVectorUpTo = a.fillRange(b, entries, p.current.dynamic.fullVectorUpTo, c.cfg.HeartbeatEntries)
		p.current.dynamic.entriesOwed -= len(b.Vector)
		a.lastServed = p.origin
		c.out.sendTo(p.origin, b)
	}
}

// observeEntry checks whether a peer's version vector entry v shows a departed member as still active. If so, and if
// the periodic heartbeats omit that member, it schedules another announcement of the departure.
func (a *vectorAdvertiser) observeEntry(v VectorEntry) {
	if v.Left || len(a.reannounce) >= maxReannounced {
		return
	}
	p := a.peers.get(v.Origin)
	ended := p != nil && p.epoch() >= v.At.Epoch && p.hasEnded()
	omitted := ended && a.omitsEnded()
	if a.peers.isInEndedStream(v.Origin, v.At) {
		_, advertised := a.peers.findDeparted(v.Origin)
		omitted = !advertised || a.omitsEnded()
	}
	if omitted {
		a.reannounce[v.Origin] = true
	}
}

// endedToReannounce takes departed members from the queue a.reannounce, and returns at most maxEntries of their version
// vector entries, so that the departures can be announced again.
func (a *vectorAdvertiser) endedToReannounce(now time.Duration, maxEntries int) (entries []VectorEntry) {
	for _, o := range slices.Sorted(maps.Keys(a.reannounce)) {
		if len(entries) == maxEntries {
			break
		}
		delete(a.reannounce, o)
		if p := a.peers.get(o); p != nil && p.hasEnded() {
			entries = append(entries, p.vectorEntry(now))
		} else if kept, _ := a.peers.tombstoneOf(o); kept.left {
			entries = append(entries, departed{origin: o, tombstone: kept}.vectorEntry(now))
		}
	}
	return entries
}
