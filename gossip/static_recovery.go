package gossip

import (
	"errors"
	"maps"
	"slices"
	"time"

	"rescind/gossip/internal/quorum"
)

// recovery makes a new or rolled-back data directory intact.
//
// It guarantees that the directory holds everything that its predecessor may have acknowledged as part of a majority
// (rules I1 to I3 in docs/protocol.md). First, a majority of the other members reports the incarnations that they know,
// and the directory takes a higher incarnation number. Then this node collects witnesses in two rounds:
//
//   - In round 1, this node records each voter's version vector, once that voter knows the new incarnation.
//   - Round 2 begins when this node holds all records in the vectors of a majority. It confirms that the incarnations
//     of those voters have not changed.
//
// If all directories are new, the members bootstrap instead (static_bootstrap.go).
type recovery struct {
	witnesses map[string]*witness // by name

	confirming   bool          // the second round of recovery, which confirms the witnesses, is in progress
	confirmingAt time.Duration // when the second round began; only echoes of later heartbeats confirm a witness
}

// witness is a voter that has recorded the new incarnation of this data directory.
type witness struct {
	quorum.Vote
	vector    []VectorEntry // the witness's version vector when it first reported the new incarnation
	held      bool          // this node holds everything in vector
	confirmed bool          // the witness has echoed a heartbeat sent during the second round of recovery
}

// observe records the voter v as a witness of this node's recovery, or confirms v if v is a witness already. The
// parameter vector is v's version vector. The parameter sent is the time at which this node sent the heartbeat that v
// echoed. A new witness, or a new incarnation of a witness, restarts the second (confirmation) round.
func (r *recovery) observe(v quorum.Vote, vector []VectorEntry, sent time.Duration) {
	if w := r.witnesses[v.Name]; w != nil && w.Is == v.Is {
		w.Knows = v.Knows
		w.confirmed = w.confirmed || r.confirming && sent >= r.confirmingAt
		return
	}
	if r.witnesses == nil {
		r.witnesses = map[string]*witness{}
	}
	r.witnesses[v.Name] = &witness{Vote: v, vector: vector}
	r.confirming = false
	for _, w := range r.witnesses {
		w.confirmed = false
	}
}

// markHeld marks each witness for which this node holds every record in the witness's version vector.
func (r *recovery) markHeld(holds func([]VectorEntry) bool) {
	for _, w := range r.witnesses {
		w.held = w.held || holds(w.vector)
	}
}

// votes returns the witnesses that have completed the current round, sorted by name.
func (r *recovery) votes() (votes []quorum.Vote) {
	for _, name := range slices.Sorted(maps.Keys(r.witnesses)) {
		if w := r.witnesses[name]; w.held && (w.confirmed || !r.confirming) {
			votes = append(votes, w.Vote)
		}
	}
	return votes
}

// finishRound ends the current round of recovery, and reports whether that was the second and last round. Call it once
// votes returns enough witnesses.
func (r *recovery) finishRound(now time.Duration) (done bool) {
	if r.confirming {
		return true
	}
	r.confirming, r.confirmingAt = true, now
	return false
}

// advanceRecovery takes the next step towards an intact data directory.
func (s *staticMembership) advanceRecovery(now time.Duration) {
	s.recovery.markHeld(s.holdsAll)
	switch {
	case s.hasNoCluster() && s.tryBootstrap(now):
	case s.pending.Number == 0 || s.hasNoCluster():
		s.chooseIncarnation(now)
	case s.isOutdated():
		s.nextIncarnation()
	case s.areEnoughWitnesses(now, s.recovery.votes()):
		s.tally.stale = true
		if s.recovery.finishRound(now) {
			s.becomeIntact()
		}
	}
}

// restartRecovery gives up this directory's incarnation, because the directory was rolled back.
func (s *staticMembership) restartRecovery() {
	s.pending.Whole, s.pending.Number = false, 0
	s.rollback.passed = false
	s.recovery = recovery{}
	s.decided()
}

// chooseIncarnation gives this data directory an incarnation number, once a majority of the other members has reported
// the incarnations that they know (rule I2 in docs/protocol.md). It first learns the active member list from them,
// because that list may differ from this node's cluster.members setting.
func (s *staticMembership) chooseIncarnation(now time.Duration) {
	var heard []string
	for _, p := range s.peers.all() {
		r := p.current.static.config
		isSource := s.canRecoverFrom(r) && !s.isForeign(r)
		if isSource && isResponsive(now, p) && p.name != s.self {
			s.learnList(now, r)
			s.adoptIncarnations(r)
			s.adoptClusterID(r)
			heard = append(heard, p.name)
		}
	}
	if !s.hasNoCluster() && s.areEnoughOthers(now, s.majorities.SetOf(heard...)) {
		s.nextIncarnation()
	}
}

// canRecoverFrom reports whether this node may recover from the member whose configuration is r. Normally only a voter
// qualifies. After Core.AcceptLoss, any intact member qualifies. The reason is that an intact member may be unable to
// become a voter: if it has restarted, too few members may be left to check it for a rollback.
func (s *staticMembership) canRecoverFrom(r *MemberConfig) bool {
	isIntact := r != nil && r.Whole
	return r.IsVoter() || s.lossAccepted && isIntact
}

// nextIncarnation makes this directory a later incarnation than any that is known.
func (s *staticMembership) nextIncarnation() {
	s.pending.Number = s.pending.Known[s.self].Number + 1
	s.pending.Known[s.self] = s.own()
	s.recovery = recovery{}
	s.decided()
}

// adoptIncarnations copies each incarnation from a peer's configuration r, if that incarnation is later than the one
// that this node knows for the same name.
func (s *staticMembership) adoptIncarnations(r *MemberConfig) {
	for _, e := range r.Entries {
		if known := s.pending.Known[e.Name]; known.Before(e.Known) && isPlausible(known.Number, e.Known.Number) {
			s.pending.Known[e.Name] = e.Known
			s.decided()
		}
	}
}

// observeWitness processes a heartbeat that echoes this node, from a peer that canRecoverFrom accepts.
func (s *staticMembership) observeWitness(p *peer, b receivedHeartbeat) {
	r := b.Roll
	if s.pending.Whole || s.pending.Number == 0 || !s.hasCompatibleList(p, r) {
		return
	}
	s.adoptIncarnations(r)
	if s.isOutdated() || s.persisted.Number != s.pending.Number || r.Known(s.self) != s.own() {
		return
	}
	s.recovery.observe(quorum.Vote{Name: p.name, Is: p.incarnation(), Knows: r.Known}, b.Views, b.sent)
}

// areEnoughWitnesses reports whether enough other members have witnessed this node's recovery. Normally the witnesses
// are enough if they form a majority without this node. A majority does not count if one of its witnesses knows that
// the data directory of another of its witnesses has been replaced.
func (s *staticMembership) areEnoughWitnesses(now time.Duration, witnesses []quorum.Vote) bool {
	self := s.majorities.SetOf(s.self)
	_, ok := s.majorities.Best(s.ownVote(), witnesses, func(set quorum.Set) bool {
		return s.areEnoughOthers(now, set&^self)
	})
	return ok
}

// areEnoughOthers reports whether a new directory may recover from this set of other members.
func (s *staticMembership) areEnoughOthers(now time.Duration, set quorum.Set) bool {
	return s.majorities.IsMajority(set) || s.lossSuffices(set) || s.firstSuffices(now, set)
}

// lossSuffices reports whether the members in set are enough to recover from, even without a majority. Any non-empty
// set is enough once an administrator has called Core.AcceptLoss.
func (s *staticMembership) lossSuffices(set quorum.Set) bool { return s.lossAccepted && set != 0 }

// becomeIntact ends the recovery. The result is committed together with all records received so far, and peers learn
// of it only then.
func (s *staticMembership) becomeIntact() {
	s.pending.Whole, s.rollback.passed = true, true
	s.recovery, s.lossAccepted = recovery{}, false
	s.tally.hasEarlier = false // discard the saved staleness bound, which is wrong if the directory was rolled back
	s.decided()
}

func (s *staticMembership) acceptLoss() error {
	if s.pending.Whole {
		return errors.New("this node has lost nothing; run the command on a member whose data directory was lost")
	}
	if p := s.incumbent(s.core.tickedAt); p != nil {
		return errors.New(nameTakenBy(p))
	}
	s.lossAccepted = true
	return nil
}
