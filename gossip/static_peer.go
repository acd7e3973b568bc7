package gossip

import "time"

// staticPeer is the state that staticMembership keeps for one epoch of a peer.
type staticPeer struct {
	announced *MemberConfig // from the peer's latest heartbeat; nil if it has no member list
	list      uint64        // the highest version of the member list that the peer is known to have
	echoed    bool          // the peer has echoed this node in a heartbeat with a member list

	// checked is true if this node has found no rollback of the peer: the peer's version vector is not behind the one
	// that this node has stored for it.
	checked bool

	// unproven holds the peer's echoes, oldest first, for which this node does not yet hold every record in the
	// accompanying version vector.
	unproven []vectorEcho

	// acked is the highest sequence number of this node's stream that the peer has acknowledged as a voter. knew maps each
	// member name to the latest incarnation that the peer has reported in its acknowledgements and heartbeats.
	acked uint64
	knew  map[string]Incarnation
}

func (s *staticPeer) hasConfig() bool { return s.announced != nil }

// hasEchoed reports whether the peer has echoed this node in a heartbeat that carries a member list.
func (s *staticPeer) hasEchoed() bool { return s.echoed }

// isChecked reports whether this node has checked the peer and found no rollback.
func (s *staticPeer) isChecked() bool { return s.checked }

// listVersion returns the highest version of the member list that the peer is known to have.
func (s *staticPeer) listVersion() uint64 { return s.list }

// ackedAsVoter returns the highest sequence number of this node's stream that the peer has acknowledged as a voter.
func (s *staticPeer) ackedAsVoter() uint64 { return s.acked }

// knownIncarnation returns the latest incarnation of a member that the peer has reported as a voter.
func (s *staticPeer) knownIncarnation(name string) Incarnation { return s.knew[name] }

// isIntact reports whether the peer says that its data directory has lost nothing that it acknowledged.
func (s *staticPeer) isIntact() bool { return s.announced != nil && s.announced.Whole }

// mayLackOwnHistory reports whether the peer has a member list and is not a voter. It may then have been rolled back.
func (s *staticPeer) mayLackOwnHistory() bool { return s.announced != nil && !s.announced.IsVoter() }

// announce records the member configuration in the peer's latest heartbeat. r is nil if the heartbeat has none.
func (s *staticPeer) announce(r *MemberConfig) { s.announced = r }

// observeMember processes the heartbeat b, whose member configuration belongs to this cluster. It reports whether b has
// a newer member list than the peer's earlier messages.
func (s *staticPeer) observeMember(b receivedHeartbeat) (hasNewerList bool) {
	hasNewerList = s.list < b.Roll.List
	s.list, s.echoed = max(s.list, b.Roll.List), s.echoed || b.echoed
	return hasNewerList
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
	s.acked, s.list = max(s.acked, seq), max(s.list, r.List)
}

// recordEcho queues an echo until this node holds the records that the echo's version vector covers.
func (s *staticPeer) recordEcho(e vectorEcho) { s.unproven = queueEcho(s.unproven, e) }

// discardEchoes empties the queue of echoes.
func (s *staticPeer) discardEchoes() { s.unproven = nil }

// takeProof removes the queued echoes whose version vectors satisfy isHeld. It returns the proof that the latest of
// them gives, or nil if there is no such echo.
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

// incarnation returns the incarnation that p claims to be.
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
