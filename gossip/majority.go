package gossip

import (
	"maps"
	"math"
	"slices"
	"time"

	"rescind/gossip/internal/quorum"
)

// What follows from what the members of the list have stated: what this node holds, the
// bound, what a majority has stored, and when a changed list is in force.

// progressNamed draws the conclusions from what is held by now.
func (c *Core) progressNamed(now time.Duration) {
	n := c.named
	for _, p := range c.peers.all() {
		c.proveVector(p)
	}
	if !n.want.Whole {
		c.becomeWhole(now)
	}
	if n.want.Before != nil {
		c.changeList(now)
	}
	c.proposeList(now)
	if !n.moved {
		return
	}
	n.moved = false
	c.becomeSure(now)
	n.replaced = n.outdatedBy(c)
	n.bound, n.bounded = c.bound(now)
	n.majority, n.everywhere = c.confirmedUpTo()
}

// becomeSure has this folder count once enough others have checked that it did not go back.
// Only then is its own epoch an entry of its version vector, which builds on the entry
// before; else what a folder lacks that went back would be hidden, at the next start,
// by what it has written since. Others are told at once, since they acknowledge nothing of the
// epoch until then, see buildsOn.
func (c *Core) becomeSure(now time.Duration) {
	n := c.named
	checked := n.quorum.SetOf(slices.Collect(maps.Keys(n.checkedBy))...)
	onlyVoter := slices.Equal(n.want.Before, []string{n.self}) && c.growsFromOne(now) // no peer could check this node
	if n.want.Whole && !n.sure && (onlyVoter || n.quorum.IsMajority(n.quorum.SetOf(n.self)|checked)) {
		n.sure = true
		n.decided()
	}
	if n.counts() && !n.told {
		n.told, c.nextAt = true, 0
		c.previous = later(c.previous, c.cfg.Previous)
	}
}

// proveVector settles p's echoes whose views are held.
func (c *Core) proveVector(p *peer) {
	kept := p.named.echoes[:0]
	for _, e := range p.named.echoes {
		if !c.holdsAll(e.views) {
			kept = append(kept, e)
			continue
		}
		if p.named.proof == nil || p.named.proof.asOf < e.sent {
			p.named.proof, c.named.moved = &proof{e.sent, e.roll}, true
		}
	}
	clear(p.named.echoes[len(kept):])
	p.named.echoes = kept
}

func (c *Core) holdsAll(views []VectorEntry) bool {
	for _, v := range views {
		if v.Origin == c.cfg.Origin {
			if c.previous.Before(v.Past) || v.Based && v.At.Epoch < c.cfg.Epoch && c.previous.Before(v.At) {
				return false // it knows more of our past than we do
			}
			continue
		}
		if !v.Based {
			v.At, v.Based = v.Past, true // of an epoch without its base nothing is acknowledged (W1)
		}
		if !c.holds(v) {
			return false
		}
	}
	return true
}

// voiceOf returns p as a voice in a set that counts, by what it said in r.
func (c *Core) voiceOf(p *peer, r *MemberConfig, knows func(string) Incarnation, upTo uint64) (v quorum.Vote, ok bool) {
	if !r.IsVoter() || !c.named.is(p) || p.name == c.named.self || p.named.list > c.named.want.List+1 ||
		c.named.disagrees(r) {
		return v, false // of lists that differ by more than one name, majorities need not meet
	}
	return quorum.Vote{Name: p.name, Is: Incarnation{Number: r.Number, Origin: p.origin}, Knows: knows, UpTo: upTo}, true
}

func (n *named) voice() quorum.Vote {
	return quorum.Vote{Name: n.self, Is: n.own(), Knows: func(name string) Incarnation { return n.want.Known[name] }}
}

// bound returns as of when this node holds all that a majority acknowledged: the
// latest time since which so many whole members have echoed it, all of whose vectors
// it holds, that with itself they are a majority (R1, R2).
func (c *Core) bound(now time.Duration) (asOf time.Duration, ok bool) {
	n := c.named
	if !n.counts() {
		return 0, false
	}
	var voices []quorum.Vote
	for _, p := range c.peers.all() {
		if p.named.proof == nil {
			continue
		}
		r := p.named.proof.roll
		if v, ok := c.voiceOf(p, r, r.Known, uint64(p.named.proof.asOf)); ok {
			voices = append(voices, v)
		}
	}
	upTo, ok := n.quorum.Best(n.voice(), voices, n.quorum.IsMajority)
	if upTo > math.MaxInt64 {
		return now, ok // alone
	}
	if !ok && n.earlier != nil {
		return n.earlier.asOf, true
	}
	return time.Duration(upTo), ok
}

// confirmedUpTo returns up to which number of our stream a majority and all members
// have stored our records, ourselves included (W3). 0: none.
func (c *Core) confirmedUpTo() (majority, everywhere uint64) {
	n := c.named
	if !n.counts() {
		return 0, 0
	}
	var voices []quorum.Vote
	for _, p := range c.peers.all() {
		p := p
		if p.named.knew == nil || p.named.counted == 0 {
			continue
		}
		knows := func(name string) Incarnation { return p.named.knew[name] }
		if v, ok := c.voiceOf(p, p.named.roll, knows, p.named.counted); ok {
			voices = append(voices, v)
		}
	}
	majority, _ = n.quorum.Best(n.voice(), voices, n.quorum.IsMajority)
	everywhere, _ = n.quorum.Best(n.voice(), voices, n.quorum.IsAll)
	return majority, everywhere
}

// outdatedBy reports whether a majority of the others knows another folder under
// this node's name.
func (n *named) outdatedBy(c *Core) bool {
	if n.want.Number == 0 {
		return false
	}
	var say quorum.Set
	for _, p := range c.peers.all() {
		if n.successor(p) != 0 {
			say |= n.quorum.SetOf(p.name)
		}
	}
	return say != 0 && n.quorum.IsMajority(say)
}

// changeList ends a change of the list: it is in force when a majority of its members
// has, since they know of it, held durably what a majority of the list before said
// that knows of it, too.
func (c *Core) changeList(now time.Duration) {
	n := c.named
	if !n.want.Caught && n.have.List == n.want.List && n.counts() {
		told := n.quorum.SetOf(n.self)
		for _, p := range c.peers.all() {
			if p.named.proof != nil && p.named.proof.roll.IsVoter() && p.named.proof.roll.List == n.want.List {
				told |= n.quorum.SetOf(p.name)
			}
		}
		before := n.quorum.Outgoing()
		if before.IsMajority(told) {
			n.want.Caught = true // stored with all that was taken until now
			n.decided()
		}
	}
	var caught quorum.Set
	if n.have.Caught && n.have.List == n.want.List {
		caught |= n.quorum.SetOf(n.self)
	}
	for _, p := range c.peers.all() {
		if r := p.named.roll; r.IsVoter() && r.List == n.want.List && r.Caught {
			caught |= n.quorum.SetOf(p.name)
		}
	}
	after := n.quorum.Incoming()
	if after.IsMajority(caught) {
		c.setList(now, n.want.List, n.want.Names, nil)
	}
}
