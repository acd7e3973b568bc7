package filter

import (
	"sync/atomic"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// Decision returns the suspension or reinstatement that is in effect for the subject with that digest, or the zero
// value. It takes no lock and does not allocate.
func (s *Set) Decision(subject rescind.Digest) recordfmt.Decision {
	return s.views[subject.Hi>>shardShift].Load().decision(subject)
}

func (v *view) decision(subject rescind.Digest) recordfmt.Decision {
	main, liftUnknown := recordfmt.DecisionDigests(subject)
	return recordfmt.ResolveDecision(v.wide.decision(main), v.wide.decision(liftUnknown))
}

// decision returns the decision that a wide table holds under d.
func (t *table) decision(d rescind.Digest) recordfmt.Decision {
	i, ok := t.find(d)
	if !ok {
		return recordfmt.Decision{}
	}
	issuedBefore := rescind.Millis(atomic.LoadUint64(&t.issuedBefore[i]))
	return recordfmt.DecisionOf(rescind.Record{Digest: d, IssuedBefore: issuedBefore})
}

// InEffect is like Lookup, but for a subject it merges in the subject's suspension or reinstatement, so that the result
// covers every token that is refused. That record is computed, so the caller must not store or replicate it.
func (s *Set) InEffect(d rescind.Digest) (rescind.Record, bool) {
	held, found := s.Lookup(d)
	if d.Scope() != rescind.ScopeSub {
		return held, found
	}
	if decided := s.Decision(d); decided.End != 0 {
		return decided.Revocation().Join(held), true
	}
	return held, found
}

// Suspensions counts the subjects that are suspended at now. It visits each of them, and delays writers meanwhile.
func (s *Set) Suspensions(now rescind.Millis) (n int) {
	for shard := range s.writers {
		w := &s.writers[shard]
		w.mu.Lock()
		for subject := range w.decisions.suspended {
			if s.isSuspendedUser(subject, now) {
				n++
			}
		}
		w.mu.Unlock()
	}
	return n
}

// isSuspendedUser reports whether subject is suspended at now. It ignores the suspensions under Rescind's own issuer
// name, whose subjects are not users.
func (s *Set) isSuspendedUser(subject rescind.Digest, now rescind.Millis) bool {
	return subject.Issuer() != s.creation.Issuer() && s.Decision(subject).SuspendsAt(now)
}

// AnySuspended reports whether some subject is suspended at now.
func (s *Set) AnySuspended(now rescind.Millis) bool {
	for shard := range s.writers {
		if s.anySuspendedIn(shard, now) {
			return true
		}
	}
	return false
}

func (s *Set) anySuspendedIn(shard int, now rescind.Millis) bool {
	w := &s.writers[shard]
	w.mu.Lock()
	defer w.mu.Unlock()
	for subject := range w.decisions.suspended {
		if s.isSuspendedUser(subject, now) {
			return true
		}
	}
	return false
}

// LastingLift returns a reinstatement that a member must store for the subject. ok is false if none is needed.
//
// A node that reinstates a subject without knowing of a suspension stores only a short-lived, provisional record. If
// the suspension arrives later, a lasting record must replace that one, or the suspension would return when it expires.
func (s *Set) LastingLift(subject rescind.Digest) (lift recordfmt.Decision, ok bool) {
	v := s.views[subject.Hi>>shardShift].Load()
	main, liftUnknown := recordfmt.DecisionDigests(subject)
	return recordfmt.LastingLift(v.wide.decision(main), v.wide.decision(liftUnknown))
}

// LastingLifts returns the records of LastingLift for all subjects of one shard. turn selects the shard, as for Sweep.
func (s *Set) LastingLifts(turn uint64) (records []rescind.Record) {
	w := &s.writers[turn%numShards]
	w.mu.Lock()
	defer w.mu.Unlock()
	for subject := range w.decisions.suspended {
		if lift, ok := s.LastingLift(subject); ok {
			records = append(records, lift.Record())
		}
	}
	return records
}

// Provisional returns the records of one shard that reinstate a subject who was not known to be suspended; see
// recordfmt.IsProvisional. turn selects the shard, as for Sweep.
func (s *Set) Provisional(turn uint64) (records []rescind.Record) {
	shard := turn % numShards
	w := &s.writers[shard]
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.decisions.provisional == 0 {
		return nil
	}
	for r := range s.views[shard].Load().wide.all(shard) {
		if recordfmt.IsProvisional(r) {
			records = append(records, r)
		}
	}
	return records
}

// decisionIndex keeps track of the decisions in one shard.
type decisionIndex struct {
	suspended   map[rescind.Digest]struct{} // the subjects that have the record of a suspension, which may have ended
	provisional int                         // the number of records for which recordfmt.IsProvisional holds
}

func (x *decisionIndex) add(r rescind.Record) {
	switch d := recordfmt.DecisionOf(r); {
	case d.Kind == recordfmt.Suspend:
		if x.suspended == nil {
			x.suspended = map[rescind.Digest]struct{}{}
		}
		x.suspended[d.Subject] = struct{}{}
	case d.Kind != 0 && recordfmt.IsProvisional(r):
		x.provisional++
	}
}

func (x *decisionIndex) remove(r rescind.Record) {
	switch d := recordfmt.DecisionOf(r); {
	case d.Kind == recordfmt.Suspend:
		delete(x.suspended, d.Subject)
	case d.Kind != 0 && recordfmt.IsProvisional(r):
		x.provisional--
	}
}
