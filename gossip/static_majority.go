package gossip

import (
	"math"
	"slices"
	"time"

	"rescind/gossip/internal/quorum"
)

// tally caches what staticMembership concludes from the votes of its peers. Evaluating majorities tries every subset
// of the voters, so it is done only when an input has changed.
type tally struct {
	stale bool // an input has changed since the results were computed

	// bound is the staleness bound, a point in time. This node holds every record that a majority had acknowledged by that
	// time.
	bound   time.Duration
	bounded bool // true if the field bound holds a proven staleness bound

	majority, everywhere uint64 // see Core.Majority
	replaced             bool   // see Core.Replaced

	// listAt is when the member list last changed. Echoes of heartbeats sent before then do not count. If hasEarlier is
	// true, the field earlier holds the staleness bound that was in effect at that change.
	listAt     time.Duration
	earlier    time.Duration
	hasEarlier bool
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

func (s *staticMembership) advance(now time.Duration) {
	for _, p := range s.peers.all() {
		s.proveVector(p)
	}
	if !s.pending.Whole {
		s.advanceRecovery(now)
	}
	if s.pending.Before != nil {
		s.changeList(now)
	}
	s.proposeList(now)
	t := &s.tally
	if !t.stale {
		return
	}
	t.stale = false
	s.finishRollbackCheck(now)
	t.replaced = s.isReplaced()
	t.bound, t.bounded = s.bound(now)
	t.majority, t.everywhere = s.confirmedUpTo()
}

func (s *staticMembership) staleness(now time.Duration) (asOf time.Duration, known bool) {
	if s.tally.bounded && s.majorities.IsMajority(s.majorities.SetOf(s.self)) {
		return now, true // this node is the only member
	}
	return s.tally.bound, s.tally.bounded
}

func (s *staticMembership) replicated() (majority, everywhere uint64) {
	return s.tally.majority, s.tally.everywhere
}

func (s *staticMembership) replaced() bool { return s.tally.replaced }

// proveVector updates p.vectorProof from p's pending echoes. An echo becomes a proof once this node holds every record
// in the version vector that came with it.
func (s *staticMembership) proveVector(p *peer) {
	kept := p.current.static.unproven[:0]
	for _, e := range p.current.static.unproven {
		if !s.holdsAll(e.vector) {
			kept = append(kept, e)
			continue
		}
		if p.vectorProof == nil || p.vectorProof.asOf < e.sent {
			p.vectorProof, s.tally.stale = &vectorProof{e.sent, e.config}, true
		}
	}
	clear(p.current.static.unproven[len(kept):])
	p.current.static.unproven = kept
}

// holdsAll takes a peer's version vector. It reports whether this node holds every record that the peer may have
// acknowledged, according to that vector.
func (s *staticMembership) holdsAll(vector []VectorEntry) bool {
	previous := s.core.previous
	for _, v := range vector {
		if v.Origin == s.origin {
			endsLater := v.Based && v.At.Epoch < s.epoch && previous.Before(v.At)
			if endsLater || previous.Before(v.Past) {
				return false // the peer holds more of this node's earlier epochs than this node does
			}
			continue
		}
		if !v.Based {
			// The peer lacks earlier epochs of v.Origin, so it has acknowledged that origin's records only up to v.Past.
			v.At, v.Based = v.Past, true
		}
		if !s.peers.holds(v) {
			return false
		}
	}
	return true
}

// canVote reports whether p, whose configuration is r, can be part of a majority with this node.
func (s *staticMembership) canVote(p *peer, r *MemberConfig) bool {
	isOtherMember := s.isRecorded(p) && p.name != s.self
	return r.IsVoter() && isOtherMember && s.hasCompatibleList(p, r)
}

// hasCompatibleList reports whether every majority of p's member list is certain to overlap every majority of this
// node's member list. The overlap is not guaranteed if the two lists differ by more than one name.
func (s *staticMembership) hasCompatibleList(p *peer, r *MemberConfig) bool {
	return p.current.static.list <= s.pending.List+1 && !s.conflictsWith(r)
}

// conflictsWith reports whether the member list in r conflicts with this node's list. Two lists conflict if they have
// the same version number but different names, which happens if two administrators change the list at once. They also
// conflict if r's version number is one higher, but no single valid change turns this node's list into r's list.
func (s *staticMembership) conflictsWith(r *MemberConfig) bool {
	names, _ := r.Lists()
	switch r.List {
	case s.pending.List:
		return !slices.Equal(names, s.pending.Names)
	case s.pending.List + 1:
		return quorum.CheckChange(s.pending.Names, names) != nil
	}
	return false
}

// voteOf returns p's vote for the value upTo. r is the configuration that p had when it voted.
func voteOf(p *peer, r *MemberConfig, knows func(string) Incarnation, upTo uint64) quorum.Vote {
	return quorum.Vote{Name: p.name, Is: Incarnation{Number: r.Number, Origin: p.origin}, Knows: knows, UpTo: upTo}
}

func (s *staticMembership) ownVote() quorum.Vote {
	return quorum.Vote{Name: s.self, Is: s.own(), Knows: func(name string) Incarnation { return s.pending.Known[name] }}
}

// bound returns this node's staleness bound. That is the latest time T for which two conditions hold. First, each
// member of a majority has echoed a heartbeat that this node sent at or after T; this node counts towards the majority.
// Second, this node holds all records in the version vectors of those members. See rules R1 and R2 in docs/protocol.md.
func (s *staticMembership) bound(now time.Duration) (asOf time.Duration, ok bool) {
	if !s.isVoter() {
		return 0, false
	}
	var votes []quorum.Vote
	for _, p := range s.peers.all() {
		if proof := p.vectorProof; proof != nil && s.canVote(p, proof.config) {
			votes = append(votes, voteOf(p, proof.config, proof.config.Known, uint64(proof.asOf)))
		}
	}
	upTo, ok := s.majorities.Best(s.ownVote(), votes, s.majorities.IsMajority)
	if upTo > math.MaxInt64 {
		return now, ok // this node is the only member
	}
	if !ok && s.tally.hasEarlier {
		return s.tally.earlier, true
	}
	return time.Duration(upTo), ok
}

// confirmedUpTo returns two sequence numbers in this node's stream: the highest that a majority has acknowledged, and
// the highest that all members have acknowledged (rule W3 in docs/protocol.md). This node counts as having acknowledged
// all of its own records.
func (s *staticMembership) confirmedUpTo() (majority, everywhere uint64) {
	if !s.isVoter() {
		return 0, 0
	}
	var votes []quorum.Vote
	for _, p := range s.peers.all() {
		if p.current.static.acked > 0 && s.canVote(p, p.current.static.config) {
			knows := func(name string) Incarnation { return p.current.static.knew[name] }
			votes = append(votes, voteOf(p, p.current.static.config, knows, p.current.static.acked))
		}
	}
	majority, _ = s.majorities.Best(s.ownVote(), votes, s.majorities.IsMajority)
	everywhere, _ = s.majorities.Best(s.ownVote(), votes, s.majorities.IsAll)
	return majority, everywhere
}

// isReplaced reports whether a majority has recorded another data directory under this node's name.
func (s *staticMembership) isReplaced() bool {
	if s.pending.Number == 0 {
		return false
	}
	var agree quorum.Set
	for _, p := range s.peers.all() {
		if s.successorAt(p) != 0 {
			agree |= s.majorities.SetOf(p.name)
		}
	}
	return agree != 0 && s.majorities.IsMajority(agree)
}
