package count

import (
	"maps"
	"slices"
	"time"

	"rescind"
	"rescind/internal/protocol/survey"
)

// Once a list runs, only members count, as in the keep-majority rule of Akka's split brain resolver. A member is a
// holder that was admitted while it reached a majority of the members. Replicas that start behind a partition are
// therefore never admitted, and cannot turn a minority into a majority.

// sideSettles is how long a minority waits before it reports itself, and how long a majority waits before it forgets
// members. The delay lets a survey find out that killed members are gone.
const sideSettles = 5 * time.Second

// IsMember reports whether the peer o counts towards a majority. The caller must keep such a peer, however long it is
// silent, until Decisions names it as gone or forgotten.
func (c *Count) IsMember(o Origin) bool { return c.members[o] }

// updateMembers takes a peer's own word for whether it is a member. For a peer that this replica has never met, it
// takes the word of the source.
func (c *Count) updateMembers(in *Input) {
	source, known := c.source(in), 0
	for i := range in.Peers {
		p := &in.Peers[i]
		isMember := c.members[p.Origin]
		switch {
		case p.Reached || p.Met:
			isMember = p.Member
		case source != nil:
			isMember = (isMember || !c.self.Member) && in.Counts(source.Origin, p.Origin)
		}
		if isMember {
			c.members[p.Origin] = true
			known++
		} else {
			delete(c.members, p.Origin)
		}
	}
	if len(c.members) > known {
		maps.DeleteFunc(c.members, func(o Origin, _ bool) bool {
			return !slices.ContainsFunc(in.Peers, func(p Peer) bool { return p.Origin == o })
		})
	}
}

// source returns the peer from which this replica copies the set of members, or nil. It is the oldest reached holder,
// and is older than this replica, so two replicas never keep a member only on each other's word.
func (c *Count) source(in *Input) (oldest *Peer) {
	for i := range in.Peers {
		p := &in.Peers[i]
		if p.Reached && p.Since != 0 && (c.self.Since == 0 || p.isOlder(&c.self)) && (oldest == nil || p.isOlder(oldest)) {
			oldest = p
		}
	}
	return oldest
}

// side holds the members that are not gone. Each list may include this replica.
type side struct{ reached, missing []*Peer }

func (c *Count) side(t *tally) side {
	isOutsider := func(p *Peer) bool { return !c.members[p.Origin] && (p != &c.self || !p.Member) }
	return side{
		reached: slices.DeleteFunc(slices.Clone(t.reached), isOutsider),
		missing: slices.DeleteFunc(slices.Clone(t.missing), isOutsider),
	}
}

// quorum returns how many members make a majority on a side that is the majority. In a tie, that is all reached
// members.
func (s side) quorum() int { return min(len(s.reached), (len(s.reached)+len(s.missing))/2+1) }

// chooseSide decides whether this replica is in the majority, whether it is admitted, and which peers it forgets.
func (c *Count) chooseSide(in *Input, t *tally, d *Decisions) {
	s := c.side(t)
	isMajority := len(s.missing) == 0 || len(s.reached) > len(s.missing) || c.winsTie(in, s)
	if isMajority != c.isMajority {
		c.isMajority, c.sideSince = isMajority, in.Now
	}
	if isMajority && c.self.Since != 0 && !c.self.Member {
		// A member counts as reached for a second after a partition begins, so only echoes prove the majority.
		echoed := slices.DeleteFunc(slices.Clone(s.reached), func(p *Peer) bool { return p.EchoedAt < c.establishedAt })
		c.self.Member = len(echoed) >= s.quorum()
	}
	isSettled := c.isSettled(in)
	d.Majority, d.Minority = isMajority, d.hasList && !isMajority && isSettled

	// A replica that has lost its source before it held the list knows no more than it would after a restart.
	forgetsMembers := isMajority && isSettled || !d.hasList && c.source(in) == nil
	for _, p := range t.missing {
		if in.Now-p.SeenAt > in.ForgetAfter && (forgetsMembers || !c.members[p.Origin]) {
			d.Forgotten = append(d.Forgotten, p.Origin)
		}
	}
	for _, p := range s.missing {
		d.MissingMembers = append(d.MissingMembers, p.Name)
	}

	c.self.AcksByMajority = in.RejectStale && in.Ack != rescind.AckLocal
	d.AcksByMajority = c.self.AcksByMajority &&
		!slices.ContainsFunc(in.Peers, func(p Peer) bool { return p.Met && p.ListStart != 0 && !p.AcksByMajority })
}

func (c *Count) isSettled(in *Input) bool {
	return in.Now-c.sideSince >= min(sideSettles, in.ForgetAfter)
}

// mayBeCutOff reports whether this replica is in a minority, and the majority may be running at a silent seed address.
// A rollout or a scale-down of that majority takes its members out of DNS, which must not make this side a second
// majority. Without RejectStale, an address counts only if a replacement for a missing member may be running there.
func (c *Count) mayBeCutOff(in *Input, t *tally) bool {
	return !c.isMajority && c.isSettled(in) && slices.ContainsFunc(t.silent, func(s silence) bool {
		isNew := s.response != survey.Refused && !slices.Contains(c.silentBefore, s)
		return isNew && (in.RejectStale || !c.survey.Sightings[s.where].HadMember)
	})
}

// winsTie reports whether s reaches exactly half of the members, among them the oldest. The other half may consider
// this replica gone if it has lost NATS or has dropped out of DNS, so a survey must first rule that out.
func (c *Count) winsTie(in *Input, s side) bool {
	last := c.survey
	if len(s.reached) != len(s.missing) || !c.hasTransport(in) || len(last.Seeds) > 0 && !last.GossipWorks() {
		return false
	}
	address := last.Addresses[c.self.Origin]
	hasDropped := func(seed survey.Seed) bool {
		return c.listings.hasListed(seed, address) && !c.listings.mayBeTruncated(seed, 1+len(c.members))
	}
	if !last.Lists(address) && slices.ContainsFunc(last.Seeds, hasDropped) {
		return false
	}
	return slices.ContainsFunc(s.reached, func(p *Peer) bool {
		return !slices.ContainsFunc(s.missing, func(q *Peer) bool { return last.At < q.MissedAt || q.isOlder(p) })
	})
}
