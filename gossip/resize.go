package gossip

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"rescind/gossip/internal/quorum"
)

// The setting cluster.members is a goal. Members move the list towards it one name at a time, and each step takes
// effect before the next begins (see changeList). All members derive the same steps from the same setting.

// SetMembers changes Membership.Names, as a restart with that setting would. names must be sorted.
func (c *Core) SetMembers(now time.Duration, names []string) error {
	if c.named == nil {
		return errors.New("the node started without a list of members; restart it to give it one")
	}
	if err := CheckMembers(names); err != nil {
		return err
	}
	if !slices.Contains(names, c.named.self) {
		return fmt.Errorf("the list does not name %s, this node", c.named.self)
	}
	if !slices.Equal(names, c.named.want.Configured) {
		c.named.configure(names)
		c.progressNamed(now)
	}
	return nil
}

// configure takes the setting. Only a setting that has changed requests a change of the list, so a node that starts
// late with an older setting changes nothing.
func (n *named) configure(names []string) {
	if n.want.Configured != nil && !slices.Equal(n.want.Configured, names) {
		n.want.Requested = true
	}
	if n.unfounded() {
		n.want.Names = slices.Clone(names)
	}
	n.want.Requested = n.want.Requested && !slices.Equal(n.want.Names, names)
	n.want.Configured = slices.Clone(names)
	clear(n.candidates)
	n.decided()
}

// nextList returns the list that follows from on the way to goal, or nil if there is none. Names are added before any
// is removed. They are added in ascending and removed in descending order, which is how a StatefulSet numbers its
// pods. No list has two names, so a single member can only grow to exactly three, and no list shrinks to one.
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

// asksFor reports whether names is this node's setting, or a step on the way there.
func (n *named) asksFor(names []string) bool {
	for step := nextList(n.want.Names, n.want.Configured); step != nil; step = nextList(step, n.want.Configured) {
		if slices.Equal(step, names) {
			return true
		}
	}
	return slices.Equal(names, n.want.Configured)
}

// proposeList begins the next step of a requested change, once the previous step is in effect. A step that undoes the
// previous step need not wait, because both steps need majorities of the same two lists.
func (c *Core) proposeList(now time.Duration) {
	n := c.named
	if !n.want.Requested || !n.want.Whole || !slices.Contains(n.want.Names, n.self) {
		return
	}
	next := nextList(n.want.Names, n.want.Configured)
	if next == nil {
		return
	}
	if slices.Equal(next, n.want.Before) || n.want.Before == nil && c.canGrowTo(now, next) {
		c.setList(now, n.want.List+1, next, n.want.Names)
	}
}

// canGrowTo reports whether the cluster would keep its majority with the list next. A longer list may need a larger
// majority, and an added member counts only after such a majority has witnessed it.
func (c *Core) canGrowTo(now time.Duration, next []string) bool {
	n := c.named
	if len(next) < len(n.want.Names) {
		return true
	}
	if len(n.want.Names) == 1 {
		return !slices.ContainsFunc(quorum.Without(next, n.want.Names), func(name string) bool {
			at, heard := n.candidates[name]
			return !heard || now-at >= aliveWithin
		})
	}
	voters := 1 // this node
	for _, p := range c.peers.all() {
		_, votes := c.voiceOf(p, p.named.roll, nil, 0)
		if votes && p.alive(now) && slices.Contains(next, p.name) {
			voters++
		}
	}
	return voters > len(next)/2
}

// setList makes names the list. before is the list whose majority is needed too, or nil.
//
// Echoes of earlier heartbeats prove nothing under the new majorities, because their senders may not have caught up
// yet. The bound that those echoes have proved stays true, and ages until new echoes arrive.
func (c *Core) setList(now time.Duration, number uint64, names, before []string) {
	n := c.named
	if asOf, known := c.Staleness(now); known {
		n.earlier = &proof{asOf: asOf}
	}
	for _, p := range c.peers.all() {
		p.named.proof, p.named.echoes = nil, nil
	}
	n.want.Caught = n.want.Caught && number == n.want.List
	n.want.List, n.want.Names, n.want.Before, n.listAt = number, names, before, now
	n.want.Requested = n.want.Requested && !slices.Equal(names, n.want.Configured)
	n.decided()
}

// growsFromOne reports whether a list of one name is becoming a list of three, and each added member other than this
// node reports that it is not a voter yet. The first member then holds every acknowledged record.
func (c *Core) growsFromOne(now time.Duration) bool {
	n := c.named
	if len(n.want.Before) != 1 {
		return false
	}
	for _, name := range quorum.Without(n.want.Names, []string{n.want.Before[0], n.self}) {
		p := c.memberNamed(name)
		if p == nil || !p.alive(now) || !p.named.heard || p.named.roll.Whole {
			return false
		}
	}
	return true
}

// firstSuffices reports whether set contains the first member of a list that grows from one name, and that member is
// the only witness that this node needs (I4). In a list of three, no directory becomes a voter without the first member
// as a witness. If the first member knows no earlier directory under this node's name, then no such directory has
// acknowledged a record.
func (c *Core) firstSuffices(now time.Duration, set quorum.Set) bool {
	n := c.named
	known := n.want.Known[n.self]
	isFirstDirectory := known == Incarnation{} || known == Incarnation{Number: 1, Origin: n.origin}
	return isFirstDirectory && c.growsFromOne(now) && set&n.quorum.SetOf(n.want.Before...) != 0
}

// learnOutgrown makes a single member stop counting if p, which its setting names, has a later list of the same
// cluster. Only the single member can have proposed that list, so its directory is a copy from before the change. No
// peer checks a list of one for a rollback, and the member would remain a second majority beside the grown cluster.
func (n *named) learnOutgrown(p *peer) {
	r := p.named.roll
	hasLaterList := r.Whole && r.Cluster == n.want.Cluster && r.List > n.want.List
	if n.whole() && len(n.want.Names) == 1 && hasLaterList && slices.Contains(n.want.Configured, p.name) {
		n.want.Whole, n.sure = false, false
		n.want.Number, n.witnesses = 0, nil
		n.decided()
	}
}

// settingNote explains why the list differs from this node's setting.
func (n *named) settingNote() string {
	switch next := nextList(n.want.Names, n.want.Configured); {
	case next == nil && len(n.want.Names) == 1:
		return "; a single member can only grow to three, so add exactly two names first"
	case next == nil:
		return "; a list cannot shrink to one name"
	case n.want.Requested && n.want.Before == nil:
		return "; the list grows once enough of its members are reachable to form the larger majority"
	}
	return ""
}
