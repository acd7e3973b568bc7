package gossiptest

import (
	"fmt"
	"slices"
	"time"

	"rescind/gossip"
)

// membership returns the static membership with which n starts: its configured member list and its stored member state.
// It returns nil if the cluster has no fixed member list.
func (s *Sim) membership(n *node) *gossip.Membership {
	if !s.opt.Named {
		return nil
	}
	if names := s.setting(); s.edited == nil && (n.setting == nil || slices.Contains(names, n.name)) {
		n.setting = names
	}
	return &gossip.Membership{
		Names: n.setting,
		State: n.disk.memberConfig,
		Fresh: gossip.ClusterID{byte(n.index + 1), byte(n.disk.epoch)},
	}
}

// setting returns the member list that the simulated operator currently configures. The other comments call this list
// "the setting".
func (s *Sim) setting() []string {
	if s.edited != nil {
		return s.edited[len(s.edited)-1]
	}
	names := make([]string, s.opt.Nodes)
	for i := range names {
		names[i] = fmt.Sprint("n", i)
	}
	names = names[:len(names)-s.apart]
	slices.Sort(names)
	return names
}

// changeList edits the configured member list (the setting): it removes the last member, or adds a removed one back. It
// then restarts one remaining member with the new setting. A removed member keeps running until it is stopped.
func (s *Sim) changeList() {
	apart := s.apart + 1
	if s.apart == s.opt.Nodes-3 || s.apart > 0 && s.rng.IntN(2) == 0 {
		apart = s.apart - 1
	}
	n, left := s.nodes[s.rng.IntN(3)], s.opt.Nodes-apart
	if n.core == nil || s.others(nil, func(q *node) bool { return q.index < left }) <= left/2 {
		return // The remaining members would have too few intact directories.
	}
	s.apart = apart
	s.note("the setting is %v, and %s is started with it", s.setting(), n.name)
	s.crash(n)
}

// mayStart reports whether n may start. A node that is not in the configured member list stays down while faults are
// injected. Afterwards a removed member starts again with its old list, because the cluster may need that member to
// complete the removal.
func (s *Sim) mayStart(n *node) bool {
	if s.edited != nil {
		return n.setting != nil
	}
	return s.apart == 0 || n.index < s.opt.Nodes-s.apart || n.ghost || s.calm && n.setting != nil
}

// settleSetting gives all members the same configured list: the latest member list that any of them has stored. A
// node's status output advises a real operator to do the same. As long as members are configured with different lists,
// the active list keeps changing.
func (s *Sim) settleSetting() {
	if s.opt.Change == 0 {
		return
	}
	latest := s.nodes[0].disk.memberConfig
	for _, n := range s.nodes {
		if n.disk.memberConfig.List > latest.List {
			latest = n.disk.memberConfig
		}
	}
	size := len(latest.Names)
	for _, n := range s.nodes {
		if other := n.disk.memberConfig; other.List == latest.List && len(other.Names) != len(latest.Names) {
			size = (len(other.Names) + len(latest.Names)) / 2 // A concurrent addition and removal cancel out.
		}
	}
	s.apart = s.opt.Nodes - size
	s.note("the setting is %v for all", s.setting())
	for _, n := range s.nodes[:size] {
		if n.core != nil && !slices.Equal(n.setting, s.setting()) {
			s.crash(n)
		}
	}
}

// endChanges stops the removed members once the latest list is in effect.
func (s *Sim) endChanges() {
	if s.opt.Change == 0 {
		return
	}
	var latest gossip.Quorum
	for _, n := range s.nodes {
		if n.core == nil {
			return
		}
		if q, _ := n.core.Named().Quorum(s.now); q.List > latest.List {
			latest = q
		}
	}
	if latest.List == 0 {
		return
	}
	for _, n := range s.nodes[:latest.Size] {
		if q, _ := n.core.Named().Quorum(s.now); q.List != latest.List || q.Before != nil {
			return
		}
	}
	s.opt.Nodes, s.opt.Change, s.apart = latest.Size, 0, 0
	s.endGhosts()
	s.note("the list is %v", s.setting())
}

// byOrigin returns the node with the given origin, or nil.
func (s *Sim) byOrigin(o gossip.Origin) *node {
	for _, n := range s.nodes {
		if n.origin == o {
			return n
		}
	}
	return nil
}

// confirm adds n's revocations to s.acked once n's core reports that a majority has stored them. From then on, they
// must never be lost, and every later staleness bound must cover them.
func (s *Sim) confirm(n *node) {
	if !s.opt.Named {
		return
	}
	majority, _ := n.core.Named().Majority()
	for ; n.acknowledged < majority; n.acknowledged++ {
		a := acked{n.index, gossip.Position{Epoch: n.disk.epoch, Seq: n.acknowledged + 1}, n.own[n.acknowledged], s.now}
		s.acked = append(s.acked, a)
		for _, other := range s.nodes {
			other.lacks = append(other.lacks, a)
		}
		s.note("a majority has number %d of %s (%v)", n.acknowledged+1, n.name, a.record.Digest)
	}
}

// checkBound verifies that n holds every record that a majority had acknowledged before asOf.
func (s *Sim) checkBound(n *node, asOf time.Duration) error {
	for _, a := range n.lacks {
		if a.at < asOf {
			return fmt.Errorf("at %v: %s (%v) claims to be complete as of %v but lacks %v, "+
				"which a majority had acknowledged to n%d at %v",
				s.now, n.name, n.origin, asOf, a.record.Digest, a.node, a.at)
		}
	}
	return nil
}

// replaceDataDir wipes the data directory of a named member, unless too few other voters remain to recover it. With
// probability Options.Ghost, a process with the old directory keeps running, and some of its links are cut for a while.
func (s *Sim) replaceDataDir(n *node) {
	if n.ghost || n.commit != nil || !s.remembered(n) || len(s.nodes) > 3*s.opt.Nodes {
		return
	}
	if n.core != nil && s.rng.Float64() < s.opt.Ghost {
		g := *n
		g.index, g.ghost, g.upAt = len(s.nodes), true, s.now+time.Hour
		for i := range s.nodes {
			until := s.now + s.upTo(6*time.Second)
			if s.rng.IntN(3) > 0 {
				s.cut[[2]int{g.index, i}] = until
			}
			if s.rng.IntN(3) > 0 {
				s.cut[[2]int{i, g.index}] = until
			}
		}
		g.lacks = slices.Clone(n.lacks)
		s.nodes = append(s.nodes, &g)
		s.note("the process of %s lives on as n%d", n.name, g.index)
	}
	s.empty(n)
}

// empty gives n a new, empty data directory, and schedules its start.
func (s *Sim) empty(n *node) {
	n.core, n.commit = nil, nil
	n.disk = emptyDisk()
	n.old, n.void = n.disk.clone(), 0
	s.dataDirs++
	n.key = keyOf(n.index, s.dataDirs)
	n.origin = gossip.Origin(n.key.Origin())
	n.upAt = s.now + s.upTo(2*time.Second)
	s.note("the data directory of %s is replaced by an empty one, %v", n.name, n.origin)
}

// remembered reports whether n could recover from the loss of its data directory. That needs a majority of the members,
// not counting n, to have intact directories.
func (s *Sim) remembered(n *node) bool {
	others := s.others(n, func(*node) bool { return true })
	if s.opt.Change > 0 || s.opt.Resize > 0 || s.opt.Edit > 0 { // The list may change, so require all other members.
		return others == s.opt.Nodes-1
	}
	return others > s.opt.Nodes/2
}

// others counts the members, other than n, that have an intact data directory and satisfy the given predicate.
func (s *Sim) others(n *node, is func(*node) bool) (count int) {
	for _, q := range s.nodes[:s.opt.Nodes] {
		if q != n && q.disk.memberConfig.Intact && q.disk.memberConfig.Number > q.void && is(q) {
			count++
		}
	}
	return count
}

// goesBack reports whether n may be rolled back to the old copy of its disk. If so, it marks n's current incarnation as
// invalid. A rollback is allowed only if a majority of the members has stored a report from n that is ahead of the
// copy. Otherwise no protocol could detect the rollback.
func (s *Sim) goesBack(n *node) bool {
	knows := func(q *node) bool {
		for o, at := range q.disk.memberConfig.Stated[n.name] {
			old := n.old.watermarks[o]
			if o == n.origin {
				old = gossip.Position{Epoch: n.old.epoch, Seq: n.old.own}
			}
			if old.Before(at) && q.disk.memberConfig.Known[n.name].Origin == n.origin {
				return true
			}
		}
		return false
	}
	if n.ghost || n.old.epoch == 0 || s.others(n, knows) <= s.opt.Nodes/2 {
		return false
	}
	n.void = max(n.void, n.disk.memberConfig.Number, n.old.memberConfig.Number)
	return true
}

// endGhosts stops the processes that were replaced or removed, as an operator must.
func (s *Sim) endGhosts() {
	if len(s.nodes) == s.opt.Nodes {
		return
	}
	s.nodes = s.nodes[:s.opt.Nodes]
	for at, queue := range s.queue {
		s.queue[at] = slices.DeleteFunc(queue, func(d delivery) bool { return d.to >= len(s.nodes) })
	}
}
