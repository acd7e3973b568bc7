package gossiptest

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// edit is a value of cluster.members that is on its way to one host.
type edit struct {
	names []string
	at    time.Duration // when the host gets the value
}

// editSetting changes the setting without waiting for earlier changes. The new value misses some hosts, and reaches the
// others after random delays, so it can overtake an earlier value. One edit in four returns to an earlier list.
func (s *Sim) editSetting() {
	names := s.randomList()
	if s.rng.IntN(4) == 0 {
		names = s.edited[s.rng.IntN(len(s.edited))]
	}
	s.edited = append(s.edited, names)
	s.note("the setting is %v", names)
	reach := 0.2 + s.rng.Float64()
	for _, n := range s.nodes[:s.opt.Nodes] {
		if slices.Contains(names, n.name) && s.rng.Float64() < reach {
			n.edits = append(n.edits, edit{names, s.now + s.upTo(1500*time.Millisecond)})
		}
	}
}

// randomList returns at least three names, which include those of the first Options.Staying nodes.
func (s *Sim) randomList() (names []string) {
	for len(names) < 3 {
		names = nil
		for _, n := range s.nodes[:s.opt.Nodes] {
			if n.index < s.opt.Staying || s.rng.IntN(2) == 0 {
				names = append(names, n.name)
			}
		}
	}
	return names
}

// loadEdits gives n the values of the setting that are due. A running node reloads each value, or restarts with it.
func (s *Sim) loadEdits(n *node) {
	n.edits = slices.DeleteFunc(n.edits, func(e edit) bool {
		if s.now < e.at {
			return false
		}
		n.setting = e.names
		s.note("%s gets the setting %v", n.name, e.names)
		switch {
		case n.core == nil:
		case !s.calm && s.rng.IntN(4) == 0:
			s.crash(n)
		default:
			s.broken = errors.Join(s.broken, n.core.Named().SetMembers(s.now, e.names))
			s.touched(n)
		}
		return true
	})
}

// settleEdits lets the latest setting reach all of its members. The other hosts keep the value that they have. If a
// majority of every list stays, some of those hosts stop for good. Otherwise the last edit names all nodes, because
// members can leave only with the consent of a majority.
func (s *Sim) settleEdits() {
	if s.opt.Edit == 0 {
		return
	}
	if s.opt.Staying <= s.opt.Nodes/2 {
		s.opt.Staying = s.opt.Nodes
		s.edited = append(s.edited, s.randomList())
	}
	names := s.setting()
	s.note("the setting is %v for all", names)
	for _, n := range s.nodes {
		n.edits = nil
		if slices.Contains(names, n.name) {
			n.edits = []edit{{names, s.now + s.upTo(time.Second)}}
		} else if s.opt.Wipe == 0 && s.rng.IntN(2) == 0 && s.areStayingIntact() {
			s.retire(n)
		}
	}
}

// areStayingIntact reports whether each member that is in every list has an intact data directory. One that has missed
// the bootstrap may need a removed member for its recovery, as one with a wiped directory does.
func (s *Sim) areStayingIntact() bool {
	return !slices.ContainsFunc(s.nodes[:s.opt.Staying], func(n *node) bool { return !n.disk.memberConfig.Intact })
}

// retire stops the removed member n for good.
func (s *Sim) retire(n *node) {
	n.core, n.commit, n.setting = nil, nil, nil
	s.note("%s is stopped for good", n.name)
}

// endEdits stops the removed members once the latest setting is in effect at all of its members.
func (s *Sim) endEdits() {
	if s.opt.Edit == 0 || !s.resized() {
		return
	}
	for _, n := range s.nodes {
		if n.setting != nil && !s.isMember(n) {
			s.retire(n)
		}
	}
}

// isMember reports whether the setting names n.
func (s *Sim) isMember(n *node) bool { return slices.Contains(s.setting(), n.name) }

// remaining returns the nodes that must converge: all of them, except for those that an edit has removed.
func (s *Sim) remaining() []*node {
	if s.edited == nil {
		return s.nodes
	}
	return slices.DeleteFunc(slices.Clone(s.nodes), func(n *node) bool { return !s.isMember(n) })
}

// storedLists describes the member list that each node has stored.
func (s *Sim) storedLists() (text string) {
	for _, n := range s.nodes {
		r := n.disk.memberConfig
		text += fmt.Sprintf("\n\t%s: list %d %v from %v, skipped %d, caught up %v, intact %v, running %v, setting %v",
			n.name, r.List, r.Names, r.Before, r.Skipped, r.Caught, r.Intact, n.core != nil, n.setting)
	}
	return text
}

// checkOneList verifies that no other list has taken effect under the number of the list that n has just stored.
func (s *Sim) checkOneList(n *node) error {
	r := n.disk.memberConfig
	if r.List == 0 || r.Before != nil || s.inEffect == nil {
		return nil
	}
	if other, ok := s.inEffect[r.List]; ok && !slices.Equal(other, r.Names) {
		return fmt.Errorf("at %v: both %v and %v have taken effect as list %d", s.now, other, r.Names, r.List)
	}
	s.inEffect[r.List] = r.Names
	return nil
}
