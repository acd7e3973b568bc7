package gossip

import (
	"maps"
	"slices"
	"time"
)

// rollbackCheck detects that this node's data directory was restored from an older copy.
//
// It guarantees that a rolled-back directory does not vote if a majority remembers a later state of that directory.
// Every member stores the last version vector of every other member. After this node restarts, each peer compares this
// node's new vector with the stored one. This node votes only after enough peers have made that comparison: the group
// that has checked must overlap with every possible majority. A peer that finds a rollback declares this node's
// incarnation void. The directory must then recover like a new one.
type rollbackCheck struct {
	clearedBy map[string]bool // the members that have found no rollback during this process run
	passed    bool            // enough members found no rollback, or the directory has recovered in this process run
	announced bool            // peers have been notified that this node may vote, or will be by the next heartbeat

	// watermark is the stored watermark of this node's own stream. It stays in an earlier epoch until the rollback check
	// has passed. Otherwise new writes would advance it, and the next start could not detect that the directory was rolled
	// back and lacks records.
	watermark Position
	isStored  bool // the field watermark has been stored in the data directory; the stored value may be zero
}

func newRollbackCheck(cfg *Config) rollbackCheck {
	r := rollbackCheck{clearedBy: map[string]bool{}}
	r.watermark, r.isStored = cfg.Watermarks[cfg.Origin]
	if state := &cfg.Members.State; !r.isStored && (state.Whole || len(state.Names) == 0) {
		r.watermark = cfg.Previous // the directory comes from an older release or from dynamic membership
	}
	return r
}

// isStoredFor reports whether a commit has recorded that the check passed in the given epoch.
func (r *rollbackCheck) isStoredFor(epoch uint64) bool { return r.watermark.Epoch == epoch }

// watermarkToStore returns the watermark of this node's own stream that the next commit should store. ok is false if
// there is nothing to store. The parameter own is the position at which this node's stream currently ends.
func (r *rollbackCheck) watermarkToStore(own Position, intact bool) (at Position, ok bool) {
	if r.passed && r.watermark.Before(own) {
		return own, true
	}
	// An intact directory must store the watermark, even if it has not advanced. Without one, the next start would assume
	// that an older release wrote the directory, and would trust Config.Previous instead.
	return r.watermark, intact && !r.isStored
}

func (r *rollbackCheck) watermarkStored(at Position) { r.watermark, r.isStored = at, true }

// finishRollbackCheck marks the rollback check as passed once enough peers have found no rollback of this node. As soon
// as the result has been committed, finishRollbackCheck sends a heartbeat to announce it. The heartbeat is urgent,
// because peers acknowledge no records of this node's current epoch until they learn the result (see trustsPrevious).
func (s *staticMembership) finishRollbackCheck(now time.Duration) {
	r, c := &s.rollback, s.core
	cleared := s.majorities.SetOf(s.self) | s.majorities.SetOf(slices.Collect(maps.Keys(r.clearedBy))...)
	// While a cluster grows from one member to three, no other voter exists that could check the original member for a
	// rollback, so that member passes without a check.
	onlyVoter := slices.Equal(s.pending.Before, []string{s.self}) && s.growsFromOne(now)
	enough := onlyVoter || s.majorities.IsMajority(cleared)
	if s.pending.Whole && !r.passed && enough {
		r.passed = true
		s.decided()
	}
	if s.isVoter() && !r.announced {
		r.announced = true
		c.heartbeats.sendBy(0)
		c.previous = later(c.previous, c.cfg.Previous)
	}
}

// learnOwnRollback processes the incarnation that p has recorded under this node's name.
//
// This node believes any intact member that reports a rollback of this node, with one exception. It ignores a member
// that has already checked this node during this process run and found no rollback. Without the exception, one faulty
// member could send all other members into recovery, and no member would be left to recover from. A report that another
// data directory has taken this node's name is different: it needs a majority (see isReplaced).
func (s *staticMembership) learnOwnRollback(p *peer) {
	known := p.current.static.config.Known(s.self)
	mayReport := p.current.static.isIntact() && !s.rollback.clearedBy[p.name]
	isLater := s.pending.Number != 0 && s.own().Before(known) && isPlausible(s.pending.Number, known.Number)
	if !mayReport || !isLater {
		return
	}
	if (known.Origin == 0 || known.Origin == s.origin) && s.pending.Known[s.self].Before(known) {
		s.pending.Known[s.self] = known
		s.restartRecovery()
	}
}

// checkPeerRollback compares the version vector in p's heartbeat with the one that this node has stored for p. If the
// vector went back, p's incarnation is void, and p must recover as a new one.
func (s *staticMembership) checkPeerRollback(p *peer, b *Heartbeat) {
	known := s.pending.Known[p.name]
	if !s.isIntact() || known.Origin != p.origin {
		return
	}
	before := s.pending.Stated[p.name]
	lostOwnRecords := baseLacks(b.Previous, before[p.origin], p.epoch())
	lostState := p.incarnation().Before(known) || !p.current.static.isIntact() || lostOwnRecords
	rolledBack := len(before) > 0 && lostState || !statesAll(b.Views, before)
	if rolledBack {
		s.pending.Known[p.name] = Incarnation{Number: known.Number + 1}
		delete(s.pending.Stated, p.name)
		s.refuse(p.name, "its data directory was restored from an older copy; it counts again once it has caught up "+
			"with a majority")
		s.decided()
	} else if stated, changed := mergeStated(before, b.Views); changed && p.current.static.isIntact() {
		s.pending.Stated[p.name], s.statedDirty = stated, true
	}
	p.current.static.checked = !rolledBack
}

// baseLacks reports whether a peer has lost some of its own records. The parameter epoch is the peer's current epoch.
// The parameter previous is where the peer now says that its earlier epochs end. The parameter at is the position that
// the peer reported for its own stream in the past.
func baseLacks(previous, at Position, epoch uint64) bool {
	return at.Epoch < epoch && previous.Before(at)
}

// statesAll reports whether a version vector covers every position in the given map.
func statesAll(vector []VectorEntry, before map[Origin]Position) bool {
	for o, at := range before {
		i := slices.IndexFunc(vector, func(v VectorEntry) bool { return v.Origin == o })
		if at != (Position{}) && (i < 0 || !entryStates(vector[i], at)) {
			return false
		}
	}
	return true
}

// entryStates reports whether the version vector entry v covers the given position. If the entry and the position are
// in the same epoch, entryStates ignores v.Based. The reason is that a cleared Based flag does not prove a rollback: a
// node also clears the flag when it learns of older records that it never had.
func entryStates(v VectorEntry, at Position) bool {
	switch {
	case at == Position{} || !v.Past.Before(at):
		return true
	case v.At.Epoch == at.Epoch:
		return v.At.Seq >= at.Seq
	default:
		return v.At.Epoch > at.Epoch && v.Based
	}
}

// mergeStated merges a peer's new version vector with the vector that this node has stored for the peer. The first
// parameter is the stored vector. For each origin in the new vector, the result has the later of the two watermarks.
func mergeStated(before map[Origin]Position, vector []VectorEntry) (stated map[Origin]Position, changed bool) {
	stated = make(map[Origin]Position, len(vector))
	changed = len(before) != len(vector)
	for _, v := range vector {
		at := v.At
		if !v.Based {
			at = v.Past
		}
		changed = changed || before[v.Origin].Before(at)
		stated[v.Origin] = later(before[v.Origin], at)
	}
	return stated, changed
}

// lowerToStartup caps an outgoing version vector at what the data directory held at startup. It is applied until the
// rollback check has passed. Otherwise a rolled-back node could fetch just the records that one peer remembers it
// having, and pass that peer's check while it still lacks other records.
func lowerToStartup(vector []VectorEntry, cfg *Config) {
	for i := range vector {
		switch v, stored := &vector[i], cfg.Watermarks[vector[i].Origin]; {
		case v.Origin == cfg.Origin || !stored.Before(v.At):
		case stored.Epoch == v.At.Epoch:
			v.At, v.Left = stored, false
		default:
			v.At.Seq, v.Past = 0, stored
			v.Based, v.Left = false, false
		}
	}
}
