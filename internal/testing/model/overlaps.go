package model

import (
	"cmp"
	"fmt"
	"slices"
)

// An OverlapRule is a protocol rule that [Overlaps] can omit, to show that the rule is necessary.
type OverlapRule uint8

// These are the rules for overlapping changes. A version's rank is its number if it is in effect or accepted, and
// otherwise the rank of the version from which it was derived.
const (
	OverlapNames    OverlapRule = 1 << iota // A report counts for its sender's proposal, not for its number.
	OverlapYield                            // A member gives up its version only for one of at least the same rank.
	OverlapWithdraw                         // Withdrawing an accepted proposal needs a majority of the withdrawn list too.
	OverlapCount                            // A member counts no peer of a higher rank, unless it is one step ahead.
)

// Overlaps is the [System] that models overlapping changes of the member list. Any member may propose any neighbouring
// list, withdraw its proposal, or supersede it by another member's, so every sequence of settings is covered. Members
// act on anything that a peer has ever announced. There is one record. It is written, and later read, in one step each.
type Overlaps struct {
	Names    int     // the number of members, at most five
	Lists    []names // the lists that a setting can call for; the first is in effect at the start, with the number 0
	Numbers  int     // the highest number of a proposal, at most four
	NoRecord bool    // Explore only which lists take effect, which takes far fewer states.
	Without  OverlapRule
}

// A version is one numbered version of the member list. Before equals List if the version is in effect.
type version struct {
	List, Before names
	Basis        uint8
	Accepted     bool // The member has caught up with this proposal.
	Lacked       bool // The member lacked the record when it took this proposal, and so may have reported that.
}

// A proposer is one member. It has announced every proposal in Held, which is indexed by number.
type proposer struct {
	Held       [5]version
	Number     uint8
	InEffect   bool // The member knows which list has taken effect under Number.
	Unaccepted bool // The member saw Before in effect, and has accepted nothing since.
	Holds      bool // The member has stored the record.
}

// An OverlapState is one global state of [Overlaps].
type OverlapState struct {
	M        [5]proposer
	InEffect [5]names // the list that has taken effect under each number
	Split    bool     // Two lists have taken effect under one number.
	Acked    bool
}

// These are the kinds of steps of Overlaps. Step.A is the acting member, and Step.B is a set of members.
const (
	overlapWrites uint8 = iota
	overlapProposes
	overlapWithdraws
	overlapSupersedes
	overlapFollows
	overlapAccepts
	overlapCompletes
	overlapLearns
)

var overlapKinds = [...]string{
	"has the record acknowledged by", "proposes", "withdraws its proposal for", "supersedes its version by",
	"follows the proposal of", "catches up with", "sees a majority catch up with", "learns that in effect is",
}

// Start returns the state in which every member has the first list.
func (r *Overlaps) Start() (s OverlapState) {
	s.InEffect[0], s.Acked = r.Lists[0], r.NoRecord
	for i := range r.Names {
		s.M[i].InEffect, s.M[i].Holds = true, r.NoRecord
	}
	return s
}

func (r *Overlaps) on(rule OverlapRule) bool { return r.Without&rule == 0 }

// current returns the version that member i holds, and its rank.
func (s *OverlapState) current(i int) (v version, rank uint8) {
	m := &s.M[i]
	if m.InEffect {
		return version{List: s.InEffect[m.Number], Before: s.InEffect[m.Number]}, m.Number
	}
	return m.Held[m.Number], m.Held[m.Number].rank(m.Number)
}

func (v version) rank(number uint8) uint8 {
	if v.Accepted {
		return number
	}
	return v.Basis
}

func (v version) has(list names) bool { return v.List == list || v.Before == list }

func (s names) isMajorityOf(list names) bool { return (s & list).size() > list.size()/2 }

// hold returns s after member i has taken the proposal v under the given number.
func (s OverlapState) hold(i int, number uint8, v version) OverlapState {
	m := &s.M[i]
	own, rank := s.current(i)
	m.Unaccepted = (m.InEffect || m.Unaccepted) && own.Before == v.Before && v.Basis == rank
	v.Accepted, v.Lacked = number == m.Number && own.Accepted, !m.Holds
	m.Number, m.InEffect, m.Held[number] = number, false, v
	return s
}

// Next emits every step that is possible in s, with the resulting state.
func (r *Overlaps) Next(s OverlapState, emit func(Step, OverlapState)) {
	for i := range r.Names {
		step := func(kind uint8, set names, t OverlapState) { emit(Step{kind, uint8(i), uint8(set)}, t) }
		r.writes(s, i, step)
		r.proposes(s, i, step)
		r.receives(s, i, step)
		r.completes(s, i, step)
	}
}

type overlapStep func(kind uint8, set names, next OverlapState)

// counted returns the members that member i counts towards its majorities.
func (r *Overlaps) counted(s *OverlapState, i int) (set names) {
	own, rank := s.current(i)
	for j := range r.Names {
		its, itsRank := s.current(j)
		number := s.M[j].Number
		isSame := number == s.M[i].Number && its.List == own.List && (s.M[j].InEffect || its.Before == own.Before)
		if isSame || itsRank <= rank || number <= rank+1 || !r.on(OverlapCount) {
			set |= 1 << j
		}
	}
	return set
}

// writes emits one step for each smallest majority that can acknowledge the record to member i.
func (r *Overlaps) writes(s OverlapState, i int, step overlapStep) {
	if s.Acked {
		return
	}
	own, _ := s.current(i)
	counted := r.counted(&s, i)
	suffices := func(set names) bool { return set.isMajorityOf(own.List) && set.isMajorityOf(own.Before) }
	for set := range names(1) << r.Names {
		t, isSmallest := s, set&^counted == 0 && suffices(set)
		for j := range r.Names {
			t.M[j].Holds = set.has(j)
			isSmallest = isSmallest && !(set.has(j) && suffices(set&^(1<<j)))
		}
		if t.Acked = true; isSmallest {
			step(overlapWrites, set, t)
		}
	}
}

// proposes emits the steps that a change of member i's setting can cause.
func (r *Overlaps) proposes(s OverlapState, i int, step overlapStep) {
	m := s.M[i]
	own, rank := s.current(i)
	switch {
	case int(m.Number) == r.Numbers:
	case m.InEffect:
		for _, list := range r.Lists {
			if (list^own.List).size() == 1 && own.List.has(i) {
				step(overlapProposes, list, s.hold(i, m.Number+1, version{List: list, Before: own.List, Basis: rank}))
			}
		}
	case own.List != own.Before:
		back := version{List: own.Before, Before: own.List, Basis: rank}
		if m.Unaccepted || !r.on(OverlapWithdraw) {
			back.Before = own.Before
		}
		step(overlapWithdraws, back.List, s.hold(i, m.Number+1, back))
	}
}

// receives emits the steps in which member i acts on a version that any member has announced.
func (r *Overlaps) receives(s OverlapState, i int, step overlapStep) {
	m := s.M[i]
	own, rank := s.current(i)
	supersede := func(v version, itsRank uint8) {
		if int(m.Number) < r.Numbers && itsRank >= rank && (v.List != own.List || v.Before != own.Before) {
			v.Basis = itsRank
			step(overlapSupersedes, v.List, s.hold(i, m.Number+1, v))
		}
	}
	for number := range uint8(r.Numbers + 1) {
		switch list := s.InEffect[number]; {
		case list == 0:
		case number > m.Number || number == m.Number && !m.InEffect:
			t := s
			t.M[i].Number, t.M[i].InEffect, t.M[i].Unaccepted = number, true, false
			step(overlapLearns, list, t)
		case number > rank || !own.has(list):
			supersede(version{List: list, Before: list}, number)
		}
		for j := range r.Names {
			v := s.M[j].Held[number]
			switch {
			case v.List == 0 || i == j:
			case number > m.Number:
				if v.rank(number) >= rank || v.has(own.List) && v.has(own.Before) || !r.on(OverlapYield) {
					v.Basis = max(v.Basis, rank)
					step(overlapFollows, v.List, s.hold(i, number, v))
				}
			case number == m.Number && !m.InEffect && v.List == own.List && v.Before == own.Before:
				if v.Basis > own.Basis {
					step(overlapFollows, v.List, s.hold(i, number, v))
				}
			case number >= rank:
				supersede(v, v.rank(number))
			}
		}
	}
}

// completes emits the steps in which member i accepts its proposal, or sees that a majority has accepted it.
func (r *Overlaps) completes(s OverlapState, i int, step overlapStep) {
	number := s.M[i].Number
	own, _ := s.current(i)
	if s.M[i].InEffect {
		return
	}
	var reported, lacked, accepted names
	for j := range r.Names {
		v := s.M[j].Held[number]
		isSame := v.List == own.List && v.Before == own.Before && v.Basis >= own.Basis
		if v.List == 0 || !isSame && r.on(OverlapNames) {
			continue
		}
		reported |= 1 << j
		if v.Lacked {
			lacked |= 1 << j
		}
		if v.Accepted {
			accepted |= 1 << j
		}
	}
	if t := s; !own.Accepted && reported.isMajorityOf(own.Before) {
		m := &t.M[i]
		m.Held[number].Accepted, m.Unaccepted = true, false
		m.Holds = m.Holds || !lacked.isMajorityOf(own.Before)
		step(overlapAccepts, own.List, t)
	}
	if t := s; accepted.isMajorityOf(own.List) {
		t.Split = s.InEffect[number] != 0 && s.InEffect[number] != own.List
		t.InEffect[number], t.M[i].InEffect, t.M[i].Unaccepted = own.List, true, false
		step(overlapCompletes, own.List, t)
	}
}

// Violated reports whether two lists have taken effect under one number, whether two successive lists differ by more
// than one name, or whether a member can find a majority that lacks the acknowledged record.
func (r *Overlaps) Violated(s *OverlapState) bool {
	previous := s.InEffect[0]
	for _, list := range s.InEffect {
		if list != 0 && (list^previous).size() > 1 {
			return true
		}
		previous = cmp.Or(list, previous)
	}
	var lacking names
	for i := range r.Names {
		if s.Acked && !s.M[i].Holds {
			lacking |= 1 << i
		}
	}
	for i := range r.Names {
		own, _ := s.current(i)
		set := lacking & r.counted(s, i)
		if lacking.has(i) && set.isMajorityOf(own.List) && set.isMajorityOf(own.Before) {
			return true
		}
	}
	return s.Split
}

// Canon sorts the members that are in exactly the same lists. No member's state refers to another member.
func (r *Overlaps) Canon(s OverlapState, each func(OverlapState) bool) {
	for i := range r.Names {
		for j := i + 1; j < r.Names; j++ {
			differs := slices.ContainsFunc(r.Lists, func(list names) bool { return list.has(i) != list.has(j) })
			if !differs && s.M[j].sign() < s.M[i].sign() {
				s.M[i], s.M[j] = s.M[j], s.M[i]
			}
		}
	}
	each(s)
}

// sign hashes the state of a member.
func (m *proposer) sign() uint64 {
	bits := func(flags ...bool) (n uint64) {
		for _, flag := range flags {
			if n <<= 1; flag {
				n++
			}
		}
		return n
	}
	sum := uint64(m.Number)<<8 | bits(m.InEffect, m.Unaccepted, m.Holds)
	for _, v := range m.Held {
		sum = mix(sum, uint64(v.List)<<24|uint64(v.Before)<<16|uint64(v.Basis)<<8|bits(v.Accepted, v.Lacked))
	}
	return sum
}

// Tell describes a step.
func (r *Overlaps) Tell(_ *OverlapState, step Step) string {
	text := fmt.Sprintf("%c %s ", 'A'+step.A, overlapKinds[step.Kind])
	for i := range r.Names {
		if names(step.B).has(i) {
			text += string(rune('A' + i))
		}
	}
	return text
}
