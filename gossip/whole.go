package gossip

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"rescind/gossip/internal/quorum"
)

// A folder is whole if it has not forgotten what it acknowledged. One that was wiped
// may have been one of the majority that held a record, so it counts for nothing
// until it has read what a majority of the others holds (I1 to I3 of
// docs/protocol.md). Where all folders are new there is nothing to read: then the
// members found the cluster.

// becomeWhole looks whether this folder, which does not count, may from now on.
func (c *Core) becomeWhole(now time.Duration) {
	n := c.named
	c.holdWitnessed()
	if n.unfounded() && c.found(now) {
		return
	}
	if n.want.Number == 0 || n.unfounded() {
		c.number(now)
		return
	}
	if n.outdated() {
		n.renumber()
		return
	}
	set := n.voicesOf(func(w *witness) bool { return w.held })
	if !n.second {
		if c.sufficient(now, set) {
			n.second, n.secondAt, n.moved = true, now, true
		}
		return
	}
	if c.sufficient(now, n.voicesOf(func(w *witness) bool { return w.held && w.confirmed })) {
		n.join()
	}
}

// number gives this folder an incarnation once a majority of the others has been
// heard, whose knowledge it builds on (I2). The setting may differ from the list, so what
// a majority is shows only once the list is known.
func (c *Core) number(now time.Duration) {
	n := c.named
	var heard []string
	for _, p := range c.peers.all() {
		if r := p.named.roll; n.reads(r) && p.named.heard && p.alive(now) && p.name != n.self && !n.foreign(r) {
			c.learnList(now, r)
			n.adoptKnown(r)
			n.adoptIdentity(r)
			heard = append(heard, p.name)
		}
	}
	if !n.unfounded() && c.enoughOthers(now, n.quorum.SetOf(heard...)) {
		n.renumber()
	}
}

// reads reports whether a folder that does not count yet may build on what the sender of
// r holds. Where a loss is accepted, that one may have been started again, and then so
// few whole members are left that nobody can check its folder.
func (n *named) reads(r *MemberConfig) bool { return r.IsVoter() || n.accepted && r != nil && r.Whole }

// renumber makes this folder a later incarnation than any that is known.
func (n *named) renumber() {
	n.want.Number = n.want.Known[n.self].Number + 1
	n.want.Known[n.self] = n.own()
	n.witnesses, n.second = map[string]*witness{}, false
	n.decided()
}

// adoptKnown takes over which incarnations another knows.
func (n *named) adoptKnown(r *MemberConfig) {
	for _, e := range r.Entries {
		if known := n.want.Known[e.Name]; known.Before(e.Known) && reachable(known.Number, e.Known.Number) {
			n.want.Known[e.Name] = e.Known
			n.decided()
		}
	}
}

// witness takes a heartbeat of a whole member that echoes ours of the time sent: in
// the first round what it holds, if it has noted this folder's incarnation, and in
// the second that it still is who it was.
func (c *Core) witness(p *peer, b *Heartbeat, sent time.Duration) {
	n, r := c.named, p.named.roll
	if n.want.Whole || n.want.Number == 0 || p.named.list > n.want.List+1 || n.disagrees(r) {
		return // as in voiceOf
	}
	n.adoptKnown(r)
	if n.outdated() || n.have.Number != n.want.Number || r.Known(n.self) != n.own() {
		return
	}
	if n.witnesses == nil {
		n.witnesses = map[string]*witness{} // of a folder that was opened again
	}
	w := n.witnesses[p.name]
	if w == nil || w.Is != p.incarnation() {
		n.witnesses[p.name] = &witness{
			Vote:  quorum.Vote{Name: p.name, Is: p.incarnation(), Knows: r.Known},
			views: b.Views,
		}
		n.second = false
		for _, w := range n.witnesses {
			w.confirmed = false
		}
	} else {
		w.Knows = r.Known
		w.confirmed = w.confirmed || n.second && sent >= n.secondAt
	}
}

// holdWitnessed notes which witnesses' vectors are held.
func (c *Core) holdWitnessed() {
	for _, w := range c.named.witnesses {
		w.held = w.held || c.holdsAll(w.views)
	}
}

func (n *named) voicesOf(which func(*witness) bool) (voices []quorum.Vote) {
	for _, name := range slices.Sorted(maps.Keys(n.witnesses)) {
		if w := n.witnesses[name]; which(w) {
			voices = append(voices, w.Vote)
		}
	}
	return voices
}

// sufficient reports whether a majority not counting this folder is among the
// witnesses, of whom nobody knows that another has been replaced.
func (c *Core) sufficient(now time.Duration, witnesses []quorum.Vote) bool {
	n := c.named
	self := n.quorum.SetOf(n.self)
	_, ok := n.quorum.Best(n.voice(), witnesses, func(s quorum.Set) bool { return c.enoughOthers(now, s&^self) })
	return ok
}

// enoughOthers reports whether a new directory may build on what this set of other members holds.
func (c *Core) enoughOthers(now time.Duration, set quorum.Set) bool {
	return c.named.quorum.IsMajority(set) || c.named.accepted && set != 0 || c.firstSuffices(now, set)
}

// join makes this folder whole. It is stored together with all that was taken until
// now, and told only then.
func (n *named) join() {
	n.want.Whole, n.sure, n.witnesses, n.second, n.accepted = true, true, nil, false, false
	n.earlier = nil // if the directory was rolled back, that bound was wrong
	n.decided()
}

// found founds the cluster, or finds that it has been. It reports whether this folder
// is whole by that.
func (c *Core) found(now time.Duration) bool {
	n := c.named
	others, met := c.unfoundedOthers(now)
	for _, p := range met {
		r := p.named.roll
		names, _ := r.Lists()
		if r.Known(n.self) == (Incarnation{Number: 1, Origin: n.origin}) && slices.Contains(names, n.self) {
			n.want.Cluster, n.want.List, n.want.Names, n.want.Number = r.Cluster, r.List, names, 1
			n.adoptKnown(r)
			n.join()
			n.sure = false // others check it first: it may be a copy from before the founding
			return true
		}
	}
	if len(met) > 0 || c.established(now) != nil {
		return false
	}
	if n.want.Vote == 0 {
		if founder := n.founder(others, now-c.started >= foundAlone); founder != 0 {
			n.want.Vote = founder
			n.decided()
		}
	}
	if n.have.Vote != n.origin {
		return false
	}
	known := map[string]Incarnation{n.self: {Number: 1, Origin: n.origin}}
	voted, opened := n.quorum.SetOf(n.self), n.have.Opened
	for _, p := range others {
		if p.named.roll.Vote == n.origin {
			known[p.name] = Incarnation{Number: 1, Origin: p.origin}
			voted |= n.quorum.SetOf(p.name)
			opened = opened && p.named.roll.Before
		}
	}
	if !n.quorum.IsAll(voted) && !((n.mayFound() || opened) && n.quorum.IsMajority(voted)) {
		return false
	}
	n.want.Cluster, n.want.List, n.want.Known, n.want.Number = n.fresh, 1, known, 1
	n.join()
	return true
}

// established returns a running peer that is in the list and belongs to an existing cluster, or nil. That peer ignores
// this node until the peer's setting names this node, which must not bootstrap a second cluster meanwhile. If this node
// has data from an open cluster, it does not wait for peers that still run without the list.
func (c *Core) established(now time.Duration) *peer {
	n := c.named
	for _, p := range c.peers.all() {
		if p.name == n.self || !n.isMember(p.name) || !p.alive(now) {
			continue
		}
		if r := p.named.roll; r != nil && r.Whole || r == nil && p.synced && !n.want.Opened {
			return p
		}
	}
	return nil
}

// unfoundedOthers returns the members that hear this node, by name, that have not been
// part of a cluster and are told the same names, and those that are whole.
func (c *Core) unfoundedOthers(now time.Duration) (others []*peer, whole []*peer) {
	n := c.named
	for _, name := range n.quorum.Names() {
		p := c.memberNamed(name)
		if name == n.self || p == nil || !p.alive(now) || !p.named.heard || n.foreign(p.named.roll) {
			continue
		}
		names, _ := p.named.roll.Lists()
		switch {
		case p.named.roll.Whole:
			whole = append(whole, p)
		case c.lacksLegacy(p):
		case p.named.roll.List == 0 && slices.Equal(names, n.want.Names):
			others = append(others, p)
		}
	}
	return others, whole
}

// foundAlone is how long after its start a member with a folder from before its
// members were named waits for all of them before a majority of such suffices.
const foundAlone = 5 * time.Second

// founder returns for whom this node votes: the first name that was told to found
// with a majority, once one is met; else the first name where all are met, or after a
// while (late) where all that are met hold something, and are a majority, so that a
// cluster which gets a list can be restarted one node at a time. Each folder votes
// once, so two can't found.
func (n *named) founder(others []*peer, late bool) Origin {
	met, first, opened := n.quorum.SetOf(n.self), n.self, n.have.Opened
	var told string // the first name with cluster.bootstrap
	if n.mayFound() {
		told = n.self
	}
	origins := map[string]Origin{n.self: n.origin}
	for _, p := range others {
		met |= n.quorum.SetOf(p.name)
		origins[p.name] = p.origin
		first, opened = min(first, p.name), opened && p.named.roll.Before
		if p.named.roll.Bootstrap && (told == "" || p.name < told) {
			told = p.name
		}
	}
	switch {
	case told != "" && n.quorum.IsMajority(met):
		return origins[told]
	case n.quorum.IsAll(met), late && opened && n.quorum.IsMajority(met):
		return origins[first]
	}
	return 0
}

// AcceptLoss says that what only lost folders held is given up: this folder counts
// as soon as it holds what the members that are heard hold, and where all are new
// they found the cluster without the missing.
func (c *Core) AcceptLoss() error {
	n := c.named
	switch {
	case n == nil:
		return fmt.Errorf("cluster.members is not set in this cluster")
	case n.want.Whole:
		return fmt.Errorf("this node has lost nothing; run the command on a member whose data directory was lost")
	case c.incumbent(c.tickedAt) != nil:
		return errors.New(taken(c.incumbent(c.tickedAt)))
	}
	n.accepted = true
	return nil
}

// foundingReason says what a new folder waits for.
func (c *Core) foundingReason(now time.Duration) string {
	n := c.named
	others, whole := c.unfoundedOthers(now)
	if p := c.established(now); p != nil {
		if p.named.roll == nil {
			return p.name + " is running without cluster.members: restart it with the same list as this node"
		}
		if names, _ := p.named.roll.Lists(); !slices.Equal(names, n.want.Names) {
			return fmt.Sprintf("this data directory is new, and cluster.members is %s here, but %s reports that the "+
				"list is %s: set the same list on all members, and wait until they have loaded it",
				strings.Join(n.want.Names, ","), p.name, strings.Join(names, ","))
		}
	}
	switch {
	case len(whole) > 0:
		return fmt.Sprintf("this data directory is new: the node votes once it has caught up with %d other voting "+
			"members; it reaches %d (if their data directories are permanently lost, run rescind members accept-loss)",
			len(n.want.Names)/2+1, len(whole))
	case n.want.Vote != 0 && n.want.Vote != n.origin:
		return fmt.Sprintf("waiting for the member with the data directory %v to bootstrap the cluster; if that "+
			"directory is lost, empty this node's data directory, which holds no revocations", n.want.Vote)
	}
	for _, name := range n.want.Names {
		if p := c.memberNamed(name); p != nil && p.alive(now) && c.lacksLegacy(p) {
			return name + " cannot look up this node's revocations of the first release; upgrade that member"
		}
	}
	missing := slices.Clone(n.want.Names)
	missing = slices.DeleteFunc(missing, func(name string) bool {
		return name == n.self || slices.ContainsFunc(others, func(p *peer) bool { return p.name == name })
	})
	return fmt.Sprintf("all reachable members have new data directories, and %s must be reachable before this node "+
		"can join or bootstrap the cluster: start them with the same cluster.members, and check the network",
		strings.Join(missing, ","))
}

// waitingFor says which members have not echoed this node, or don't count.
func (c *Core) waitingFor(now time.Duration) string {
	var words []string
	for _, name := range c.named.quorum.Names() {
		if name == c.named.self {
			continue
		}
		p := c.memberNamed(name)
		switch {
		case p == nil || !p.alive(now):
			words = append(words, name+" is unreachable")
		case !p.named.heard:
			words = append(words, name+" does not receive this node's messages")
		case !p.named.roll.IsVoter():
			words = append(words, name+" does not count yet")
		case c.named.estranged(p):
			words = append(words, c.namesakeNote(now, p))
		case c.named.disagrees(p.named.roll):
			words = append(words, name+" has another list of members with the same number: undo one of the two changes")
		case p.named.proof == nil:
			words = append(words, name+" has revocations that have not arrived here yet")
		}
	}
	return strings.Join(words, ", ")
}
