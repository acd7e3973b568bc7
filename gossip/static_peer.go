package gossip

import (
	"slices"
	"time"
)

// staticPeer is the state that staticMembership keeps for one epoch (process run) of a peer.
type staticPeer struct {
	announced *MemberConfig // from the peer's latest heartbeat; nil if it has no member list
	list      uint64        // the highest number of a member list that the peer has announced while it was intact
	rank      uint64        // the highest rank of such a list; see memberList.rank
	echoed    bool          // the peer, while it had a member list, has confirmed a heartbeat of this node

	// checked is true if this node has verified that the peer was not restored from an older copy of its data
	// directory. The peer passes if its version vector is not behind the vector that it reported earlier.
	checked bool

	// unproven queues the peer's echoes (confirmations of this node's heartbeats), oldest first. Each echo comes with
	// the peer's version vector, and stays in the queue until this node holds every record in that vector.
	unproven []vectorEcho

	// acked is the highest sequence number of this node's stream that the peer has acknowledged as a voter. knew maps
	// each member name to the latest incarnation that the peer has reported in its acknowledgements and heartbeats.
	acked uint64
	knew  map[string]Incarnation
}

func (s *staticPeer) hasConfig() bool { return s.announced != nil }

// hasEchoed reports whether the peer has echoed (confirmed) one of this node's heartbeats. Only an echo that came with
// a member list counts.
func (s *staticPeer) hasEchoed() bool { return s.echoed }

// isChecked reports whether this node has checked the peer and found no rollback.
func (s *staticPeer) isChecked() bool { return s.checked }

// highestList returns the highest number and the highest rank of the member lists that the peer has announced.
func (s *staticPeer) highestList() (number, rank uint64) { return s.list, s.rank }

// observeList notes the member list in r, which comes from a heartbeat or an acknowledgement of the peer.
func (s *staticPeer) observeList(r *MemberConfig) {
	if !r.Intact {
		return
	}
	rank := r.List
	if !r.Caught && slices.ContainsFunc(r.Entries, func(e Entry) bool { return e.InBefore }) {
		rank = basisOf(r.List, r.Skipped)
	}
	s.list, s.rank = max(s.list, r.List), max(s.rank, rank)
}

// ackedAsVoter returns the highest sequence number of this node's stream that the peer has acknowledged as a voter.
func (s *staticPeer) ackedAsVoter() uint64 { return s.acked }

// knownIncarnation returns the latest incarnation (data directory) that the peer knows for the named member. Only
// reports that the peer made while it was a voter are considered.
func (s *staticPeer) knownIncarnation(name string) Incarnation { return s.knew[name] }

// isIntact reports whether the peer says that its data directory has lost nothing that it acknowledged.
func (s *staticPeer) isIntact() bool { return s.announced != nil && s.announced.Intact }

// mayLackOwnHistory reports whether the peer may have lost records that it wrote itself. This is possible if the peer
// has a member list but is not a voter yet, because its data directory may then be an older copy.
func (s *staticPeer) mayLackOwnHistory() bool { return s.announced != nil && !s.announced.IsVoter() }

// announce records the member configuration in the peer's latest heartbeat. r is nil if the heartbeat has none.
func (s *staticPeer) announce(r *MemberConfig) { s.announced = r }

// observeMember processes the heartbeat b, whose member configuration belongs to this cluster. It reports whether b has
// a newer member list than the peer's earlier messages.
func (s *staticPeer) observeMember(b receivedHeartbeat) (hasNewerList bool) {
	list, rank := s.highestList()
	s.observeList(b.MemberConfig)
	s.echoed = s.echoed || b.echoed
	return list < s.list || rank < s.rank
}

// recordCheck records the result of this node's latest rollback check of the peer.
func (s *staticPeer) recordCheck(passed bool) { s.checked = passed }

// recordAck records that a voter has acknowledged this node's stream up to sequence number seq. r is the member
// configuration that the voter sent with the acknowledgement.
func (s *staticPeer) recordAck(r *MemberConfig, seq uint64) {
	if s.knew == nil {
		s.knew = map[string]Incarnation{}
	}
	for _, e := range r.Entries {
		if s.knew[e.Name].Before(e.Known) {
			s.knew[e.Name] = e.Known
		}
	}
	s.acked = max(s.acked, seq)
	s.observeList(r)
}

// recordEcho queues an echo until this node holds the records that the echo's version vector covers.
func (s *staticPeer) recordEcho(e vectorEcho) { s.unproven = queueEcho(s.unproven, e) }

// discardEchoes empties the queue of echoes.
func (s *staticPeer) discardEchoes() { s.unproven = nil }

// takeProof removes each queued echo for which isHeld reports that this node holds all records in the echo's version
// vector. It returns the latest removed echo as a vectorProof, or nil if it removed none.
func (s *staticPeer) takeProof(isHeld func([]VectorEntry) bool) (proof *vectorProof) {
	kept := s.unproven[:0]
	for _, e := range s.unproven {
		switch {
		case !isHeld(e.vector):
			kept = append(kept, e)
		case proof == nil || proof.asOf < e.sent:
			proof = &vectorProof{e.sent, e.config}
		}
	}
	clear(s.unproven[len(kept):])
	s.unproven = kept
	return proof
}

// config returns the member configuration in p's latest heartbeat, or nil if there is none.
func (p *peer) config() *MemberConfig { return p.current.static.announced }

// incarnation returns the incarnation that p claims: p's data directory and that directory's number under p's name. It
// returns zero if p has announced no member configuration.
func (p *peer) incarnation() Incarnation {
	if p.config() == nil {
		return Incarnation{}
	}
	return Incarnation{Number: p.config().Number, Origin: p.origin}
}

// vectorEcho describes a voter's heartbeat that echoes one of this node's heartbeats. The vectorEcho becomes a
// vectorProof once this node holds every record in the voter's version vector.
type vectorEcho struct {
	sent   time.Duration // when this node sent the echoed heartbeat
	vector []VectorEntry
	config *MemberConfig
}

// vectorProof states that this node holds every record that a peer had stored at the time asOf.
type vectorProof struct {
	asOf   time.Duration
	config *MemberConfig // from the heartbeat that gave the proof
}
