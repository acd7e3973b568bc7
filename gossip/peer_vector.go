package gossip

import (
	"maps"

	"rescind/gossip/internal/wire"
)

// peerVector is this node's copy of a peer's version vector, assembled from the heartbeats of the peer's current epoch.
// Each heartbeat is processed by one call of beginHeartbeat, a call of record for each entry, and one call of
// endHeartbeat.
type peerVector struct {
	// entries maps each origin to the peer's progress in that origin's records. It is nil before the first heartbeat.
	// It omits the entry about this node, and holds at most wire.MaxVectorEntries entries.
	entries  map[Origin]VectorEntry
	coverage vectorCoverage

	// acked is the sequence number up to which the peer has committed the records of this node's current epoch. It
	// never decreases.
	acked uint64
}

// beginHeartbeat deletes the old entries that the heartbeat b replaces. A heartbeat carries the peer's version vector
// for one range of origins, so these are the entries in that range.
//
// If b.Living is set, b leaves out the members that have left the cluster, although the peer may still hold their
// records. Deleting such an entry could hide records that this node has yet to fetch. So in that case an entry is
// deleted only if isSettled reports that this node holds the entry's records, or has stopped tracking its origin.
func (pv *peerVector) beginHeartbeat(b *Heartbeat, isSettled func(VectorEntry) bool) {
	if pv.entries == nil {
		pv.entries = map[Origin]VectorEntry{}
	}
	maps.DeleteFunc(pv.entries, func(o Origin, v VectorEntry) bool {
		return covers(b, o) && (!b.Living || isSettled(v))
	})
}

// record adds the entry v, and reports whether there was capacity for it.
func (pv *peerVector) record(v VectorEntry) bool {
	if _, known := pv.entries[v.Origin]; !known && len(pv.entries) >= wire.MaxVectorEntries {
		return false
	}
	pv.entries[v.Origin] = v
	return true
}

// endHeartbeat notes which origins b has covered. hasEchoed is true if the peer has echoed a heartbeat of this node,
// and overflowed is true if there was no capacity for one of b's entries.
func (pv *peerVector) endHeartbeat(b *Heartbeat, hasEchoed, overflowed bool) {
	pv.coverage.observe(b, hasEchoed)
	if overflowed {
		pv.coverage.invalidate()
	}
}

// recordAck records that the peer has committed this node's records up to seq. It reports whether acked rose.
func (pv *peerVector) recordAck(seq uint64) (advanced bool) {
	advanced, pv.acked = seq > pv.acked, max(pv.acked, seq)
	return advanced
}

// ackedUpTo returns the sequence number up to which the peer has committed this node's records.
func (pv *peerVector) ackedUpTo() uint64 { return pv.acked }

// isKnown reports whether at least one heartbeat has been processed.
func (pv *peerVector) isKnown() bool { return pv.entries != nil }

// entry returns the entry for origin o, or the zero value.
func (pv *peerVector) entry(o Origin) VectorEntry { return pv.entries[o] }

// lookup is like entry, and also reports whether there is an entry for o.
func (pv *peerVector) lookup(o Origin) (VectorEntry, bool) {
	v, ok := pv.entries[o]
	return v, ok
}

// isWhollyHeld reports whether the peer has sent its whole version vector, and isHeld is true for every entry.
func (pv *peerVector) isWhollyHeld(isHeld func(VectorEntry) bool) bool {
	if !pv.coverage.isFull() {
		return false
	}
	for _, v := range pv.entries {
		if !isHeld(v) {
			return false
		}
	}
	return true
}

// lacksPriorEpochs reports whether the peer may be missing records that some live member wrote before that member's
// latest restart. If so, the peer's version vector may show fewer records than the peer once acknowledged.
func (pv *peerVector) lacksPriorEpochs() bool {
	for _, v := range pv.entries {
		isLive := !v.Left && v.Age < aliveWithin
		if isLive && v.At.Epoch > 0 && !v.Based {
			return true
		}
	}
	return false
}

// covers reports whether o lies in the range of origins that b's version vector covers. Origins form a ring: the range
// starts after b.After, ends at b.UpTo, and may wrap around. If the two are equal, it is the whole ring.
func covers(b *Heartbeat, o Origin) bool {
	width := uint64(b.UpTo - b.After)
	return width == 0 || uint64(o-b.After-1) < width
}

// vectorCoverage tracks whether this node has seen a peer's whole version vector. In a large cluster, each heartbeat
// carries the entries of only one range of origins. Until the ranges received cover all origins, the peer may hold
// streams that this node does not know.
type vectorCoverage struct {
	width uint64 // the size of the contiguous range of origins that the peer's heartbeats have covered so far
	upTo  Origin // the last origin that the peer's latest heartbeat covered
	full  bool   // the heartbeats have covered all origins, and this node has dropped no entry since
}

// observe adds the range of origins that the heartbeat b covers. b counts only if the peer has echoed a heartbeat of
// this node (hasEchoed). Otherwise the peer may have sent b before this process started.
func (v *vectorCoverage) observe(b *Heartbeat, hasEchoed bool) {
	if b.Living {
		// b omits the members that have left, so b is not a complete report of its range. A joining node receives the
		// full version vector in separate heartbeats.
		return
	}
	width := uint64(b.UpTo - b.After) // 0 means that b covers all origins
	if !hasEchoed || b.After != v.upTo {
		v.width = 0
	}
	if hasEchoed {
		closesRing := v.width+width < v.width // The sum overflows once the ranges cover all 2^64 origins.
		v.full = v.full || width == 0 || closesRing
		v.width += width
	}
	v.upTo = b.UpTo
}

// invalidate notes that this node had to drop an entry of the peer's version vector. The incomplete vector cannot prove
// that this node has caught up.
func (v *vectorCoverage) invalidate() { v.full = false }

func (v *vectorCoverage) isFull() bool { return v.full }
