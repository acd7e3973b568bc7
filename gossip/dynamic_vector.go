package gossip

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

const (
	maxGuided      = 8  // how many peers get a range of the full vector in one heartbeat interval
	maxReannounced = 64 // how many ended streams may wait to be announced again
)

// vectorAdvertiser chooses the entries of the version vector that the heartbeats of a dynamic cluster carry.
//
// It guarantees that a periodic heartbeat fits a datagram, and that every peer still learns of every stream. If there
// are more than Config.HeartbeatViews streams, consecutive heartbeats carry consecutive ranges of the ring of origins.
// A node's traffic then grows with the number of members, and not with its square. The rotation omits ended streams.
// Three kinds of peers need those, and get them separately: joining nodes, peers that were unreachable, and peers that
// report an ended stream as active.
type vectorAdvertiser struct {
	core  *Core
	peers *peerTable

	upTo   Origin // the end of the range in the last periodic heartbeat
	guided Origin // the last peer that guide served

	// reannounce holds the ended streams that some peer still considers active. It has at most maxReannounced keys.
	reannounce map[Origin]bool
}

// fillBroadcast sets the version vector of a periodic heartbeat: this node's own entry, the next range of the ring,
// and some of the streams to announce again.
func (a *vectorAdvertiser) fillBroadcast(now time.Duration, b *Heartbeat) {
	most := a.core.cfg.HeartbeatViews
	ended := a.endedToReannounce(now, max(1, most/4))
	if b.Living = a.omitsEnded(); b.Living {
		a.upTo = a.fillRange(b, a.activeEntries(now), a.upTo, max(1, most-len(ended)))
	} else {
		a.upTo = a.fillRange(b, a.entries(now), a.upTo, most)
	}
	b.Views = append(b.Views, ended...)
}

// fillRange gives b this node's own entry and up to most of the sorted entries, starting behind the origin after. It
// returns the end of the range. If all entries fit, the range is the whole ring, which is written as 0 to 0.
func (a *vectorAdvertiser) fillRange(b *Heartbeat, entries []VectorEntry, after Origin, most int) (upTo Origin) {
	b.Views = []VectorEntry{a.core.ownEntry()}
	if len(entries) <= most {
		b.Views = append(b.Views, entries...)
		return 0
	}
	first, _ := slices.BinarySearchFunc(entries, after+1, func(v VectorEntry, o Origin) int {
		return cmp.Compare(v.Origin, o)
	})
	for i := range most {
		b.Views = append(b.Views, entries[(first+i)%len(entries)])
	}
	b.After, b.UpTo = after, b.Views[most].Origin
	return b.UpTo
}

// omitsEnded reports whether periodic heartbeats omit ended streams.
func (a *vectorAdvertiser) omitsEnded() bool {
	peers, departed := a.peers.all(), a.peers.allDeparted()
	if len(peers)+len(departed) <= a.core.cfg.HeartbeatViews {
		return false
	}
	return len(departed) > 0 || slices.ContainsFunc(peers, (*peer).hasEnded)
}

// shouldAdvertise reports whether heartbeats carry an entry for p. They do not if p may have been invented and this
// node holds none of its records.
func shouldAdvertise(now time.Duration, p *peer) bool {
	return p.isEstablished() || p.isDirectlyReachable(now) || !claimsNothing(p.vectorEntry(now))
}

// entries returns the entries of all other origins, including ended streams, sorted by origin.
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

// activeEntries is like entries, but omits ended streams.
func (a *vectorAdvertiser) activeEntries(now time.Duration) []VectorEntry {
	entries := make([]VectorEntry, 0, len(a.peers.all()))
	for _, p := range a.peers.all() {
		if !p.hasEnded() && shouldAdvertise(now, p) {
			entries = append(entries, a.peers.vectorEntry(now, p))
		}
	}
	return entries
}

// oweFullVector schedules the full vector for p, which was unreachable. A member may have joined and left meanwhile.
func (a *vectorAdvertiser) oweFullVector(p *peer) {
	p.dynamic.guideOwed = len(a.peers.all()) + len(a.peers.allDeparted())
}

// guide sends the next range of the full vector to peers that are joining or were unreachable. It does nothing if the
// periodic heartbeats carry the full vector anyway.
func (a *vectorAdvertiser) guide(now time.Duration) {
	if !a.omitsEnded() {
		return
	}
	c, peers := a.core, a.peers.all()
	entries, served := a.entries(now), 0
	first := a.peers.rank(a.guided + 1)
	for i := range peers {
		p := peers[(first+i)%len(peers)]
		if !p.alive(now) || p.synced && p.dynamic.guideOwed <= 0 {
			continue
		}
		if served++; served > maxGuided {
			return // the next call continues with p
		}
		b := c.heartbeats.next(now)
		p.dynamic.guideUpTo = a.fillRange(b, entries, p.dynamic.guideUpTo, c.cfg.HeartbeatViews)
		p.dynamic.guideOwed -= len(b.Views)
		a.guided = p.origin
		c.out.sendTo(p.origin, b)
	}
}

// observeEntry schedules an announcement if v shows an ended stream as active, and the rotation would not correct that.
func (a *vectorAdvertiser) observeEntry(v VectorEntry) {
	if v.Left || len(a.reannounce) >= maxReannounced {
		return
	}
	p := a.peers.get(v.Origin)
	ended := p != nil && p.epoch >= v.At.Epoch && p.hasEnded()
	omitted := ended && a.omitsEnded()
	if a.peers.isOver(v.Origin, v.At) {
		_, advertised := a.peers.findDeparted(v.Origin)
		omitted = !advertised || a.omitsEnded()
	}
	if omitted {
		a.reannounce[v.Origin] = true
	}
}

// endedToReannounce returns up to most of the scheduled entries, and takes them off the schedule.
func (a *vectorAdvertiser) endedToReannounce(now time.Duration, most int) (entries []VectorEntry) {
	for _, o := range slices.Sorted(maps.Keys(a.reannounce)) {
		if len(entries) == most {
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
