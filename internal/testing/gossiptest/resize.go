package gossiptest

import (
	"errors"
	"slices"
	"time"
)

// resize changes the number of members as a StatefulSet does. Added nodes start at once, removed nodes may stop at
// once, and each running node loads the new member list after its own random delay.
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

// reload makes the running node n load the newly configured member list, once the time n.reloadAt has come.
func (s *Sim) reload(n *node) {
	if n.reloadAt == 0 || s.now < n.reloadAt {
		return
	}
	n.reloadAt = 0
	if names := s.setting(); slices.Contains(names, n.name) && !n.ghost {
		n.setting = names
		s.note("%s loads the setting", n.name)
		s.broken = errors.Join(s.broken, n.core.Named().SetMembers(s.now, names))
		s.touched(n)
	}
}

// resized reports whether the latest resize is complete. Every member of the configured list must have an intact data
// directory, and must have stored that list with no change in progress.
func (s *Sim) resized() bool {
	names := s.setting()
	return !slices.ContainsFunc(s.nodes[:s.opt.Nodes], func(n *node) bool {
		config := n.disk.memberConfig
		return slices.Contains(names, n.name) &&
			(!config.Intact || config.Before != nil || !slices.Equal(config.Names, names))
	})
}

// endResizing stops the removed nodes once the latest resize is complete.
func (s *Sim) endResizing() {
	if s.opt.Resize == 0 || !s.resized() {
		return
	}
	s.opt.Nodes, s.opt.Resize, s.apart = s.opt.Nodes-s.apart, 0, 0
	s.endGhosts()
	s.note("the list is %v", s.setting())
}
