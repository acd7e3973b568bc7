package gossip

import (
	"fmt"
	"time"
)

// A machine is replaced under its name. Only the silence of the predecessor tells such a successor from a
// second process that was given the name by mistake.

// note keeps in mind that p's folder is a later incarnation of its name. Only a whole
// member is a witness, and nobody takes the name of a member that is alive.
func (c *Core) note(now time.Duration, p *peer) {
	n, is := c.named, p.incarnation()
	known := n.want.Known[p.name]
	if is.Number == 0 || !p.named.heard || !known.Before(is) || !reachable(known.Number, is.Number) ||
		!n.isMember(p.name) || !n.whole() {
		return
	}
	tooSoon := known.Number > 0 && now-n.firstHeard < aliveWithin
	if !n.is(p) && (tooSoon || c.rival(now, p) != nil) {
		return
	}
	delete(n.refused, p.name)
	n.want.Known[p.name] = is
	delete(n.want.Stated, p.name)
	n.decided()
}

// rival returns a live process that keeps p from getting its name, or nil. If p is whole, a majority has
// given it the name, perhaps while this node was away, and only the folder that is noted counts as a rival.
func (c *Core) rival(now time.Duration, p *peer) *peer {
	for _, q := range c.peers.all() {
		if q != p && q.name == p.name && q.alive(now) && q.named.roll != nil && (c.named.is(q) || !p.named.roll.Whole) {
			return q
		}
	}
	return nil
}

// incumbent returns another live process that has this node's name and a whole folder, or nil.
func (c *Core) incumbent(now time.Duration) *peer {
	for _, p := range c.peers.all() {
		if p.name == c.named.self && p.alive(now) && p.named.roll != nil && p.named.roll.Whole {
			return p
		}
	}
	return nil
}

// taken says that q stands in the way of another process with its name.
func taken(q *peer) string {
	return fmt.Sprintf("another process with this name is running, with the data directory %v; stop one of "+
		"them", q.origin)
}

// successor returns the later folder that the member p knows under this node's name, or 0. With one, p and
// this node are in no majority together (R2, W3).
func (n *named) successor(p *peer) Origin {
	r := p.named.roll
	if r == nil || !r.Whole || p.name == n.self || !n.is(p) {
		return 0
	}
	if known := r.Known(n.self); known.Origin != n.origin && n.own().Before(known) {
		return known.Origin
	}
	return 0
}

// estranged reports whether this folder and p's are whole, and one has noted a later folder under the other's
// name. That can't be undone where the later one is gone: it may have acknowledged what the earlier one lacks.
func (n *named) estranged(p *peer) bool {
	if !n.whole() || p.named.roll == nil || !p.named.roll.Whole {
		return false
	}
	known := n.want.Known[p.name]
	return n.successor(p) != 0 || known.Origin != 0 && !n.is(p) && p.incarnation().Before(known)
}

// namesakeNote says why p is of no use to this node although it is heard, and what to do; or nothing.
func (c *Core) namesakeNote(now time.Duration, p *peer) string {
	const advice = "if that one is gone for good, and a majority of the other members count each other, " +
		"start the node of the data directory %v with a new directory, and it joins again"
	n := c.named
	switch {
	case !p.alive(now) || p.named.roll == nil:
	case n.estranged(p) && n.is(p):
		return fmt.Sprintf("%s does not count this node, because it has recorded the later data directory %v under this "+
			"name; "+advice,
			p.name, n.successor(p), n.origin)
	case n.estranged(p):
		return fmt.Sprintf("%s is not counted, because the later data directory %v is recorded under its name; "+advice,
			p.name, n.want.Known[p.name].Origin, p.origin)
	case n.whole() && !n.is(p):
		if q := c.rival(now, p); q != nil {
			return fmt.Sprintf("a process called %q is not counted: %s", p.name, taken(q))
		}
	}
	return ""
}
