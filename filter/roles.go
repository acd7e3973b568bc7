package filter

// This file distinguishes the records that stand for a logout or a ban from those that Rescind stores for its own
// purposes; see recordfmt.Role. Roles matter only for counts, events and the feed. No check reaches this code.

import (
	"sync"
	"sync/atomic"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// roles maps the issuer bits of special issuer names to the role of their records. The zero value is empty.
type roles struct {
	mu       sync.RWMutex // guards byIssuer
	byIssuer map[uint32]recordfmt.Role

	// version grows when the role of a record that the set holds may have changed.
	version atomic.Uint64
}

func (x *roles) of(r rescind.Record) recordfmt.Role {
	named := r.Digest
	if recordfmt.IsDecision(r) {
		named = recordfmt.DecisionOf(r).Subject
	}

	x.mu.RLock()
	defer x.mu.RUnlock()
	return max(x.byIssuer[named.Issuer()], recordfmt.RoleOf(r))
}

// assign gives a role to the issuer with these bits, and reports whether that has changed its role. Two names may have
// the same bits by chance. The more visible role then wins, so that readers of the feed miss no revocation.
func (x *roles) assign(issuer uint32, role recordfmt.Role) (isChanged bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	former, isKnown := x.byIssuer[issuer]
	if isKnown && former <= role {
		return false
	}

	if x.byIssuer == nil {
		x.byIssuer = map[uint32]recordfmt.Role{}
	}
	x.byIssuer[issuer] = role
	return role != former
}

// AssignRole gives a role to the records under an issuer name, also to those that the set already holds. The set knows
// recordfmt.InternalIssuers by itself.
func (s *Set) AssignRole(issuer string, role recordfmt.Role) {
	bits := s.Digest(rescind.Key{Scope: rescind.ScopeIss, Issuer: issuer}).Issuer()
	isChanged := s.roles.assign(bits, role)

	// The counts are outdated only if the set has records of the issuer. A record that arrives after MayHold has answered
	// is counted with the new role, because that role is already assigned.
	if isChanged && s.MayHold(issuer)() {
		s.roles.version.Add(1)
	}
}

// IsReported reports whether r, which the set has just merged, appears in events and in the counts of events.
//
// A suspension and a reinstatement each store a logout of the subject while the subject is suspended. That logout adds
// nothing to the decision, so only the decision is reported.
//
// A reinstatement of a subject who is not suspended changes nothing, and is not reported. If a suspension arrives
// later, a member stores the result of [Set.LastingLift], and that record is reported.
func (s *Set) IsReported(r rescind.Record) bool {
	if s.roles.of(r) != recordfmt.Deed || recordfmt.DecisionOf(r).Kind == recordfmt.LiftUnknown {
		return false
	}
	endsSubject := r.Digest.Scope() == rescind.ScopeSub && !recordfmt.IsDecision(r)
	return !endsSubject || !s.Decision(r.Digest).Covers(r.IssuedBefore)
}

// IsForReaders reports whether r is sent to the readers of the HTTP feed. Of Rescind's own records, they need only the
// list's start time and the raises of its maximum token lifetime.
func (s *Set) IsForReaders(r rescind.Record) bool {
	if s.roles.of(r) != recordfmt.Bookkeeping {
		return true
	}
	isStartTime := r.Digest == s.creation || r.Digest == s.Digest(recordfmt.StartKey)
	isRaise := recordfmt.RaiseOf(r).At != 0
	return isStartTime || isRaise
}
