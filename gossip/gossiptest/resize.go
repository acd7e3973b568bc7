package gossiptest

import (
	"errors"
	"slices"
	"time"
)

// resize changes the number of members as a StatefulSet does. Added nodes start at once, removed nodes may stop at
// once, and each running node loads the new setting after a delay of its own.
func (s *Sim) resize() {
	size := 3 + s.rng.IntN(s.opt.Nodes-2)
	switch now := s.opt.Nodes - s.apart; {
	case !s.resized() || s.others(nil, func(q *node) bool { return q.index < now }) < now:
		return // the operator waits for the previous change, and for replaced disks
	case now == 1:
		size = 3
	}
	s.apart = s.opt.Nodes - size
	s.note("the setting is %v", s.setting())
	for _, n := range s.nodes[:s.opt.Nodes] {
		if n.index < size {
			n.reloadAt = s.now + s.upTo(2*time.Second) + tick
		} else if n.core != nil && s.rng.IntN(2) == 0 {
			s.leave(n)
		}
	}
}

// reload gives the setting to a running node whose delay is over.
func (s *Sim) reload(n *node) {
	if n.reloadAt == 0 || s.now < n.reloadAt {
		return
	}
	n.reloadAt = 0
	if names := s.setting(); slices.Contains(names, n.name) && !n.ghost {
		n.setting = names
		s.note("%s loads the setting", n.name)
		s.broken = errors.Join(s.broken, n.core.SetMembers(s.now, names))
		s.touched(n)
	}
}

// resized reports whether the setting is in effect on the disks of all its members.
func (s *Sim) resized() bool {
	names := s.setting()
	return !slices.ContainsFunc(s.nodes[:len(names)], func(n *node) bool {
		roll := n.disk.roll
		return !roll.Whole || roll.Before != nil || !slices.Equal(roll.Names, names)
	})
}

// endResizing stops the nodes that the setting does not name, once it is in effect.
func (s *Sim) endResizing() {
	if s.opt.Resize == 0 || !s.resized() {
		return
	}
	s.opt.Nodes, s.opt.Resize, s.apart = s.opt.Nodes-s.apart, 0, 0
	s.endGhosts()
	s.note("the list is %v", s.setting())
}
