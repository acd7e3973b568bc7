package gossip

// peerStream tracks the records that a peer (the origin) has written in its current epoch. The embedded stream tracks
// which records have arrived. peerStream adds how many records the origin says it has written, how many are durable
// here, and whether this node also holds the origin's earlier epochs. Updates that span several epochs are methods of
// watermarks.
type peerStream struct {
	stream

	// stated is the highest stream length that the origin itself has stated. Unlike stream.head, reports from other
	// nodes never raise it.
	stated uint64

	durable uint64 // the records up to this sequence number are committed here
	lost    bool   // no repair log has the first missing record, so a snapshot is needed
	logged  bool   // the origin writes its records to the shared log, see SharedLog.ReportRead

	// hasPriorEpochs is true if this node holds all records that the origin carried over from its earlier epochs. A
	// watermark implies all earlier epochs, so stream.received may serve as a watermark only while this field is true.
	// The field becomes true when this node holds everything up to the end of the previous epoch (watermarks.previous),
	// or when a snapshot supplies the records.
	hasPriorEpochs bool

	previousKnown bool // the origin has reported, in this epoch, where its previous epoch ended
}

func newPeerStream(epoch uint64) peerStream { return peerStream{epoch: epoch} }

// stateHead records the stream length that the origin has stated in a signed message. Records that have arrived with
// sequence numbers beyond that length may be forged. They stay applied, but this node requests those sequence numbers
// again if the stream later grows to include them.
func (s *peerStream) stateHead(head uint64) {
	s.stated = max(s.stated, head)
	s.endAt(s.stated)
}

// raiseHead records the stream length that the origin has stated in an authenticated batch. Unlike stateHead, it never
// shortens the stream.
func (s *peerStream) raiseHead(head uint64) {
	s.head, s.stated = max(s.head, head), max(s.stated, head)
}

// reportHead records the stream length that a third node has reported, and returns whether that length is plausible. An
// implausible length is capped.
func (s *peerStream) reportHead(head uint64) (plausible bool) {
	s.head = max(s.head, min(head, s.maxPlausibleSeq()))
	return s.isPlausible(head)
}

// markLost records that the first missing record is too old for the peers' repair logs, so that only a snapshot can
// supply it.
func (s *peerStream) markLost() { s.lost = true }

// recheckLost undoes markLost if all missing records have arrived by another route.
func (s *peerStream) recheckLost() { s.lost = s.lost && s.received < s.head }

// joinSharedLog records that the origin writes its records to the shared log.
func (s *peerStream) joinSharedLog() { s.logged = true }

func (s *peerStream) usesSharedLog() bool { return s.logged }

func (s *peerStream) isLost() bool { return s.lost }

// maxPlausibleSeq returns the highest sequence number that this node accepts as plausible for the stream. The limit is
// maxLead beyond what the origin has stated or this node has received, and it bounds the effect of a forged number.
func (s *peerStream) maxPlausibleSeq() uint64 {
	most := max(s.stated, s.received)
	return most + min(maxLead, ^uint64(0)-most)
}

func (s *peerStream) isPlausible(seq uint64) bool { return seq <= s.maxPlausibleSeq() }

// statedLength returns the highest stream length that the origin itself has stated.
func (s *peerStream) statedLength() uint64 { return s.stated }

// holdsUpTo reports whether this node holds the origin's earlier epochs, and the current one up to sequence number seq.
func (s *peerStream) holdsUpTo(seq uint64) bool { return s.hasPriorEpochs && s.received >= seq }

// holdsToHead reports whether this node holds every record that the origin is known to have written, in any epoch.
func (s *peerStream) holdsToHead() bool { return s.holdsUpTo(s.head) }

// isDurableToHead is like holdsToHead, but also requires that the records of the current epoch are committed.
func (s *peerStream) isDurableToHead() bool { return s.hasPriorEpochs && s.durable >= s.head }

// needsSnapshot reports whether only a snapshot can complete the stream: either the missing records have left the
// repair logs, or this node lacks the origin's earlier epochs.
func (s *peerStream) needsSnapshot() bool { return s.lost || !s.hasPriorEpochs && s.epoch != 0 }

// isGapless reports whether this node's watermark describes all records that have arrived in the stream. It is false if
// a record arrived after a gap, or if the stream is marked as lost. It is also false if records of this epoch have
// arrived while the origin's earlier epochs are missing.
func (s *peerStream) isGapless() bool {
	lacksPriorEpochs := !s.hasPriorEpochs && s.received > 0
	return len(s.ahead) == 0 && !s.lost && !lacksPriorEpochs
}
