package gossip

import (
	"fmt"
	"slices"
	"time"

	"rescind/gossip/internal/quorum"
)

// The setting cluster.members is the member list that the operator wants. The members change the active list towards
// that goal in steps, one name at a time. Each step takes effect before the next begins (see changeList). All members
// derive the same steps from the same setting.

func (s *staticMembership) setMembers(now time.Duration, names []string) error {
	if err := CheckMembers(names); err != nil {
		return err
	}
	if !slices.Contains(names, s.self) {
		return fmt.Errorf("the list does not name %s, this node", s.self)
	}
	if !slices.Equal(names, s.pending.Configured) {
		s.configure(names)
		s.advance(now)
	}
	return nil
}

// configure applies the cluster.members setting. It requests a change of the member list only if the setting differs
// from this node's previous setting. So a node that starts late with an outdated setting does not undo a change.
func (s *staticMembership) configure(names []string) {
	if s.pending.Configured != nil && !slices.Equal(s.pending.Configured, names) {
		s.pending.Requested = true
	}
	if s.hasNoCluster() {
		s.pending.Names = slices.Clone(names)
	}
	s.pending.Requested = s.pending.Requested && !slices.Equal(s.pending.Names, names)
	s.pending.Configured = slices.Clone(names)
	clear(s.candidates)
	s.decided()
}

// nextList returns the member list after one step from the current list (the parameter from) towards the list goal. It
// returns nil if there is no such step. All additions come before any removal. Names are added in ascending order and
// removed in descending order, which matches how a StatefulSet numbers its pods. A list never has exactly two names. So
// a list of one name can only grow to exactly three, and no list shrinks to one name.
func nextList(from, goal []string) []string {
	added, removed := quorum.Without(goal, from), quorum.Without(from, goal)
	switch {
	case len(goal) == 1, len(added)+len(removed) == 0:
		return nil
	case len(from) == 1:
		if len(added) != 2 || len(removed) != 0 {
			return nil
		}
		return slices.Clone(goal)
	case len(added) > 0 && len(from) < MaxMembers:
		return slices.Sorted(slices.Values(append(slices.Clone(from), added[0])))
	}
	return quorum.Without(from, removed[len(removed)-1:])
}

// asksFor reports whether this node's cluster.members setting calls for the given member list. The list changes in
// steps of one member, so the setting calls for the list after each step, as well as for the final list.
func (s *staticMembership) asksFor(names []string) bool {
	goal := s.pending.Configured
	for step := nextList(s.pending.Names, goal); step != nil; step = nextList(step, goal) {
		if slices.Equal(step, names) {
			return true
		}
	}
	return slices.Equal(names, goal)
}

// proposeList begins the next step of a requested change, once the previous step is in effect. A step that undoes the
// previous step need not wait, because both steps need majorities of the same two lists.
func (s *staticMembership) proposeList(now time.Duration) {
	if !s.pending.Requested || !s.pending.Whole || !slices.Contains(s.pending.Names, s.self) {
		return
	}
	next := nextList(s.pending.Names, s.pending.Configured)
	if next == nil {
		return
	}
	if slices.Equal(next, s.pending.Before) || s.pending.Before == nil && s.canGrowTo(now, next) {
		s.setList(now, s.pending.List+1, next, s.pending.Names)
	}
}

// canGrowTo reports whether enough members are reachable to form a majority of the proposed member list (the parameter
// next). A longer list may need a larger majority. A newly added member does not count as part of that majority,
// because it votes only after it has caught up with a majority of the proposed list.
func (s *staticMembership) canGrowTo(now time.Duration, next []string) bool {
	if len(next) < len(s.pending.Names) {
		return true
	}
	if len(s.pending.Names) == 1 {
		return !slices.ContainsFunc(quorum.Without(next, s.pending.Names), func(name string) bool {
			at, heard := s.candidates[name]
			return !heard || now-at >= aliveWithin
		})
	}
	voters := 1 // this node
	for _, p := range s.peers.all() {
		if s.canVote(p, p.current.static.config) && p.alive(now) && slices.Contains(next, p.name) {
			voters++
		}
	}
	return voters > len(next)/2
}

// learnList adopts a newer member list from a peer's configuration r, or learns from r that a reconfiguration is
// complete.
//
// Any single peer may be compromised. So this node adopts a newer list only if its own cluster.members setting leads to
// that list, or if a majority of the members has that list. Until this node adopts the list, members whose list is one
// version ahead of this node's list still count towards majorities.
func (s *staticMembership) learnList(now time.Duration, r *MemberConfig) {
	if r == nil || !r.Whole || s.isForeign(r) {
		return
	}
	names, before := r.Lists()
	switch {
	case r.List > s.pending.List:
		valid := CheckMembers(names) == nil && len(before) <= MaxMembers && isPlausible(s.pending.List, r.List)
		if valid && (s.asksFor(names) || s.majorityHasList(r.List, names)) {
			s.setList(now, r.List, names, before)
		}
	case r.List == s.pending.List && slices.Equal(names, s.pending.Names):
		if before == nil && s.pending.Before != nil {
			s.setList(now, r.List, names, nil)
		}
	}
}

// majorityHasList reports whether a majority of the members announces the member list with the given version number and
// names.
//
// There is one special case. If this node has a new data directory, it knows only its cluster.members setting, which
// may have more names than the announced list. A majority of the shorter, announced list is then enough, provided that
// the announced list includes this node.
func (s *staticMembership) majorityHasList(number uint64, names []string) bool {
	var agree quorum.Set
	for _, p := range s.peers.all() {
		r := p.current.static.config
		isCredible := p.current.static.isIntact() && !s.isForeign(r) && !s.isImpostor(p)
		if !isCredible || r.List != number {
			continue
		}
		if theirs, _ := r.Lists(); slices.Equal(theirs, names) {
			agree |= s.majorities.SetOf(p.name)
		}
	}
	needed := s.majorities
	if s.hasNoCluster() && slices.Contains(names, s.self) && len(quorum.Without(names, s.pending.Names)) == 0 {
		needed = needed.Only(names)
	}
	return needed.IsMajority(agree) || s.lossSuffices(agree)
}

// isPlausible reports whether a list or incarnation number that a peer claims can follow the known one. The limit keeps
// a faulty peer from exhausting the numbers.
func isPlausible(known, claimed uint64) bool {
	return claimed <= 1<<62 && (known == 0 || claimed <= known+maxLead)
}

// setList replaces the active member list with the given names and version number. During a reconfiguration, the
// parameter before is the previous list, and decisions need a majority of both lists. At other times, that parameter is
// nil.
//
// An echo of a heartbeat that this node sent before the change proves nothing under the new list, because the echoing
// peer may not have caught up yet. The staleness bound that is already proven stays valid, but does not advance until
// new echoes arrive.
func (s *staticMembership) setList(now time.Duration, number uint64, names, before []string) {
	if asOf, known := s.staleness(now); known {
		s.tally.earlier, s.tally.hasEarlier = asOf, true
	}
	s.tally.listAt = now
	for _, p := range s.peers.all() {
		p.vectorProof, p.current.static.unproven = nil, nil
	}
	s.pending.Caught = s.pending.Caught && number == s.pending.List
	s.pending.List = number
	s.pending.Names, s.pending.Before = names, before
	s.pending.Requested = s.pending.Requested && !slices.Equal(names, s.pending.Configured)
	s.decided()
}

// changeList completes a reconfiguration. The new list takes effect once a majority of the new list has stored every
// record that a majority of the old list has reported. A member's report counts only if the member made it after
// learning of the new list.
func (s *staticMembership) changeList(now time.Duration) {
	list := s.pending.List
	if !s.pending.Caught && s.persisted.List == list && s.isVoter() {
		reported := s.majorities.SetOf(s.self)
		for _, p := range s.peers.all() {
			if proof := p.vectorProof; proof != nil && proof.config.IsVoter() && proof.config.List == list {
				reported |= s.majorities.SetOf(p.name)
			}
		}
		if s.majorities.Outgoing().IsMajority(reported) {
			s.pending.Caught = true // this flag is committed together with all records received so far
			s.decided()
		}
	}
	var caught quorum.Set
	if s.persisted.Caught && s.persisted.List == list {
		caught |= s.majorities.SetOf(s.self)
	}
	for _, p := range s.peers.all() {
		if r := p.current.static.config; r.IsVoter() && r.List == list && r.Caught {
			caught |= s.majorities.SetOf(p.name)
		}
	}
	if after := s.majorities.Incoming(); after.IsMajority(caught) {
		s.setList(now, list, s.pending.Names, nil)
	}
}

// growsFromOne reports whether the member list is growing from one name to three, and each added member other than this
// node reports that it is not intact yet. The original member then holds every acknowledged record.
func (s *staticMembership) growsFromOne(now time.Duration) bool {
	if len(s.pending.Before) != 1 {
		return false
	}
	for _, name := range quorum.Without(s.pending.Names, []string{s.pending.Before[0], s.self}) {
		if p := s.peerNamed(name); !isResponsive(now, p) || p.current.static.isIntact() {
			return false
		}
	}
	return true
}

// firstSuffices handles a cluster that grows from one member to three. It returns true if both of these are true:
//
//   - The given set contains the original member.
//   - This node may catch up from the original member alone (rule I4 in docs/protocol.md).
//
// In a list of three, no data directory becomes a voter without catching up from the original member. So if the
// original member knows no earlier directory under this node's name, no earlier directory has acknowledged a record.
func (s *staticMembership) firstSuffices(now time.Duration, set quorum.Set) bool {
	known := s.pending.Known[s.self]
	isFirstDirectory := known == Incarnation{} || known == Incarnation{Number: 1, Origin: s.origin}
	return isFirstDirectory && s.growsFromOne(now) && set&s.majorities.SetOf(s.pending.Before...) != 0
}

// learnOutgrown detects that this node was rolled back to a time when it was the cluster's only member.
//
// The evidence is a peer p that is named in this node's cluster.members setting and has a newer member list of the same
// cluster. Only this node can have proposed the newer list, so this node's data directory must be a copy from before
// the proposal. This node then stops voting and starts recovery.
//
// A sole member skips the usual rollback check. Without learnOutgrown, this node would act as a second majority beside
// the grown cluster.
func (s *staticMembership) learnOutgrown(p *peer) {
	r := p.current.static.config
	isSingle := s.isIntact() && len(s.pending.Names) == 1
	hasLaterList := r.Whole && r.Cluster == s.pending.Cluster && r.List > s.pending.List
	if isSingle && hasLaterList && slices.Contains(s.pending.Configured, p.name) {
		s.restartRecovery()
	}
}
