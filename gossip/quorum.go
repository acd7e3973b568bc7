package gossip

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Quorum is what a named member knows of the majorities that it counts.
type Quorum struct {
	List    uint64   // the number of the list
	Names   []string // the list
	Before  []string // the list before, while it still counts
	Size    int      // of the list
	Need    int      // of it make a majority
	Reached int      // have echoed this node lately and count, itself included
	Missing []string // the others
	Whole   bool     // this node counts

	Blocked string   // why no bound can be stated, in words; empty: one can
	Notes   []string // what else an administrator should know
}

// Quorum describes the named members; ok is false in a cluster without a list.
func (c *Core) Quorum(now time.Duration) (q Quorum, ok bool) {
	if c.named == nil {
		return q, false
	}
	n := c.named
	q = Quorum{
		List: n.want.List, Names: slices.Clone(n.want.Names), Before: slices.Clone(n.want.Before),
		Size: len(n.want.Names), Need: len(n.want.Names)/2 + 1, Whole: n.counts(),
	}
	if n.counts() {
		q.Reached++
	}
	for _, name := range n.quorum.Names() {
		if name == n.self {
			continue
		}
		if p := c.memberNamed(name); p != nil && p.alive(now) && p.named.heard && p.named.roll.IsVoter() && !n.estranged(p) {
			q.Reached++
		} else {
			q.Missing = append(q.Missing, name)
		}
	}
	q.Blocked, q.Notes = c.blocked(now), c.notes(now)
	return q, true
}

// changeNote says what a change of the list waits for. A member that is removed is needed until the new list
// is in force: with fewer than a majority of the list before, what that has acknowledged might be missed, as
// gossip/model shows.
func (c *Core) changeNote(now time.Duration) string {
	n := c.named
	var absent []string
	for _, name := range n.quorum.Names() {
		if p := c.memberNamed(name); name != n.self && (p == nil || !p.alive(now)) {
			absent = append(absent, name)
		}
	}
	note := fmt.Sprintf("the list of members is changing from %s to %s: a majority of each list is needed until the "+
		"change completes, so keep the removed members running",
		strings.Join(n.want.Before, ","), strings.Join(n.want.Names, ","))
	if len(absent) == 0 {
		return note
	}
	return fmt.Sprintf("%s; %s cannot be reached: restart a removed member with its old data directory and its old "+
		"setting, or, if so many data directories are permanently lost that no majority is left, run `rescind members "+
		"accept-loss` on a member with a new data directory",
		note, strings.Join(absent, ","))
}

// memberNamed returns the process that counts under a name, or one that does not
// count yet where the one that is known has not been heard: a live one, and of those the latest.
func (c *Core) memberNamed(name string) *peer {
	var best *peer
	for _, p := range c.peers.all() {
		switch alive := p.alive(c.tickedAt); {
		case p.name != name || p.named.roll == nil:
		case c.named.is(p):
			return p
		case best == nil, alive && !best.alive(c.tickedAt),
			alive == best.alive(c.tickedAt) && best.incarnation().Before(p.incarnation()):
			best = p
		}
	}
	return best
}

// blocked says why this node does not count, or states no bound.
func (c *Core) blocked(now time.Duration) string {
	n := c.named
	names := strings.Join(n.want.Names, ",")
	switch {
	case n.replaced:
		return fmt.Sprintf("a node with another data directory has taken the name %s, and a majority of the members "+
			"counts that node", n.self)
	case !n.isMember(n.self):
		return fmt.Sprintf("%s is not one of the members %s any more; set cluster.follow", n.self, names)
	case !n.want.Whole && c.incumbent(now) != nil:
		return taken(c.incumbent(now))
	case n.unfounded():
		return c.foundingReason(now)
	case !n.want.Whole:
		return fmt.Sprintf("this data directory is new or was restored from an older copy: the node votes once it has "+
			"caught up with %d other voting members; of %s, it has caught up with %d (if their data directories are "+
			"permanently lost, run rescind members accept-loss)",
			len(n.want.Names)/2+1, names, len(n.witnesses))
	case !n.counts():
		return fmt.Sprintf("this node votes once %d of the other members of %s can confirm that its data directory is "+
			"not an older copy",
			len(n.want.Names)/2, names)
	case !n.bounded:
		return fmt.Sprintf("waiting for a majority of %s: %s", names, c.waitingFor(now))
	}
	return ""
}

// notes says what an administrator should put right.
func (c *Core) notes(now time.Duration) (notes []string) {
	n := c.named
	if n.want.Before != nil {
		notes = append(notes, c.changeNote(now))
	}
	if !slices.Equal(n.want.Configured, n.want.Names) && !n.unfounded() {
		notes = append(notes, fmt.Sprintf("the setting cluster.members is %s, but the cluster's active list is %s "+
			"(number %d)%s",
			strings.Join(n.want.Configured, ","), strings.Join(n.want.Names, ","), n.want.List, n.settingNote()))
	}
	if n.bootstrap && n.want.Whole {
		notes = append(notes, "cluster.bootstrap is ignored, because the cluster already exists; remove the setting, or "+
			"a member that loses its data directory could bootstrap a second cluster")
	}
	for _, p := range c.peers.all() {
		if note := c.namesakeNote(now, p); note != "" && len(notes) < 2*MaxMembers {
			notes = append(notes, note)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(n.refused)) {
		notes = append(notes, fmt.Sprintf("a process called %q is not counted: %s", name, n.refused[name]))
	}
	return notes
}
