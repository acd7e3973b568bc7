package gossip

import (
	"maps"

	"rescind/gossip/internal/wire"
)

// peerVector is this node's copy of a peer's version vector, assembled from the heartbeats of the peer's current epoch.
// Each heartbeat is processed by one call of beginHeartbeat, a call of record for each entry, and one call of
// endHeartbeat.
type peerVector struct {
	// entries is nil before the first heartbeat. It has no entry for this node, and at most wire.MaxVectorEntries in all.
	entries  map[Origin]VectorEntry
	coverage vectorCoverage

	// acked is the sequence number up to which the peer has committed the records of this node's current epoch. It never
	// decreases.
	acked uint64
}

// beginHeartbeat deletes the entries in the range of origins that the heartbeat b covers, because b replaces them.
//
// The exception is a heartbeat that omits the members that have left (b.Living). If an entry is missing from such a
// heartbeat, the peer may still have the entry. An entry is then deleted only if isHeld reports that this node holds
// the records that the entry describes.
func (pv *peerVector) beginHeartbeat(b *Heartbeat, isHeld func(VectorEntry) bool) {
	if pv.entries == nil {
		pv.entries = map[Origin]VectorEntry{}
	}
	maps.DeleteFunc(pv.entries, func(o Origin, v VectorEntry) bool {
		return covers(b, o) && (!b.Living || isHeld(v))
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

// endHeartbeat notes which origins b has covered. hasEchoed is true if the peer has echoed this node, and overflowed is
// true if there was no capacity for one of b's entries.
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

// lacksPriorEpochs reports whether the peer may be missing records from the earlier process runs of some live member.
// If so, the vector may show fewer records than the peer once acknowledged.
func (pv *peerVector) lacksPriorEpochs() bool {
	for _, v := range pv.entries {
		isLive := !v.Left && v.Age < aliveWithin
		if isLive && v.At.Epoch > 0 && !v.Based {
			return true
		}
	}
	return false
}

// covers reports whether o lies in the range of origins that b's version vector covers.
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
		// b omits the members that have left, so b does not count towards the coverage. A joining node receives the full
		// version vector in separate heartbeats.
		return
	}
	width := uint64(b.UpTo - b.After) // 0 means that b covers all origins
	if !hasEchoed || b.After != v.upTo {
		v.width = 0
	}
	if hasEchoed {
		v.full = v.full || width == 0 || v.width+width < v.width
		v.width += width
	}
	v.upTo = b.UpTo
}

// invalidate notes that this node had to drop an entry of the peer's version vector. The incomplete vector cannot prove
// that this node has caught up.
func (v *vectorCoverage) invalidate() { v.full = false }

func (v *vectorCoverage) isFull() bool { return v.full }
