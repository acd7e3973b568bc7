package filter

import (
	"sync/atomic"

	"rescind"
	"rescind/internal/recordfmt"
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

// InEffect is like Lookup. For a subject, the returned record also covers the tokens that the subject's suspension or
// reinstatement refuses. That record is computed, so the caller must not store or replicate it.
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
	for subject := range w.suspensions {
		if s.Decision(subject).SuspendsAt(now) {
			return true
		}
	}
	return false
}

// suspensions lists the subjects of one shard that have the record of a suspension, which may have ended.
type suspensions map[rescind.Digest]struct{}

func (s *suspensions) add(r rescind.Record) {
	if d := recordfmt.DecisionOf(r); d.Kind == recordfmt.Suspend {
		if *s == nil {
			*s = suspensions{}
		}
		(*s)[d.Subject] = struct{}{}
	}
}

func (s suspensions) remove(r rescind.Record) {
	if d := recordfmt.DecisionOf(r); d.Kind == recordfmt.Suspend {
		delete(s, d.Subject)
	}
}
