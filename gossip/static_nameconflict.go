package gossip

import (
	"fmt"
	"time"
)

// A machine that replaces a member reuses that member's name. A second process that was given the name by mistake also
// reuses it. Only one thing distinguishes a replacement from a mistake: after a replacement, the original member is no
// longer reachable.

// recordIncarnation records p's data directory under p's name if it is a later incarnation than the recorded one. It
// does so only if this node is intact and no other live process competes with p for the name.
func (s *staticMembership) recordIncarnation(now time.Duration, p *peer) {
	claimed, known := p.incarnation(), s.pending.Known[p.name]
	isLater := claimed.Number != 0 && known.Before(claimed) && isPlausible(known.Number, claimed.Number)
	isMember := p.current.static.echoed && s.isListed(p.name)
	if !isLater || !isMember || !s.isIntact() {
		return
	}
	tooSoon := known.Number > 0 && now-s.firstHeard < aliveWithin // the name's old holder may still be running
	if !s.isRecorded(p) && (tooSoon || s.competitor(now, p) != nil) {
		return
	}
	delete(s.refused, p.name)
	s.pending.Known[p.name] = claimed
	delete(s.pending.Stated, p.name)
	s.decided()
}

// competitor returns another live process that uses p's name, or nil. Such a process keeps this node from recording p
// under that name. If p is intact, a majority has already given the name to p, perhaps while this node was away. In
// that case, a process is a competitor only if this node has recorded that process's data directory under the name.
func (s *staticMembership) competitor(now time.Duration, p *peer) *peer {
	for _, q := range s.peers.all() {
		if q == p || q.name != p.name || !q.alive(now) {
			continue
		}
		if q.current.static.hasConfig() && (s.isRecorded(q) || !p.current.static.isIntact()) {
			return q
		}
	}
	return nil
}

// incumbent returns another live process that has this node's name and an intact data directory, or nil.
func (s *staticMembership) incumbent(now time.Duration) *peer {
	for _, p := range s.peers.all() {
		if p.name == s.self && p.alive(now) && p.current.static.isIntact() {
			return p
		}
	}
	return nil
}

// nameTakenBy returns the error text for a process that cannot join because the running peer q has the same name.
func nameTakenBy(q *peer) string {
	return fmt.Sprintf("another process with this name is running, with the data directory %v; stop one of "+
		"them", q.origin)
}

// successorAt returns the origin of the data directory that has replaced this node according to member p, or 0 if there
// is none. If there is one, no majority may contain both p and this node (rules R2 and W3 in docs/protocol.md).
func (s *staticMembership) successorAt(p *peer) Origin {
	if !p.current.static.isIntact() || p.name == s.self || !s.isRecorded(p) {
		return 0
	}
	if known := p.current.static.config.Known(s.self); known.Origin != s.origin && s.own().Before(known) {
		return known.Origin
	}
	return 0
}

// hasNameConflict reports whether this node and p have a name conflict. They have one if both are intact, and one of
// them has recorded a newer data directory under the name of the other. The conflict remains even if the newer
// directory is gone, because the newer directory may have acknowledged records that the older one lacks.
func (s *staticMembership) hasNameConflict(p *peer) bool {
	if !s.isIntact() || !p.current.static.isIntact() {
		return false
	}
	known := s.pending.Known[p.name]
	peerIsReplaced := known.Origin != 0 && !s.isRecorded(p) && p.incarnation().Before(known)
	return peerIsReplaced || s.successorAt(p) != 0
}

// nameConflictNote returns a message for the operator about a name conflict that involves the live peer p. The message
// explains why p does not count toward this node's majority, and what to do. It is "" if there is no conflict.
func (s *staticMembership) nameConflictNote(now time.Duration, p *peer) string {
	const advice = "if that one is gone for good, and a majority of the other members count each other, " +
		"start the node of the data directory %v with a new directory, and it joins again"
	switch {
	case !p.alive(now) || !p.current.static.hasConfig():
	case s.hasNameConflict(p) && s.isRecorded(p):
		return fmt.Sprintf("%s does not count this node, because it has recorded the later data directory %v under "+
			"this name; "+advice, p.name, s.successorAt(p), s.origin)
	case s.hasNameConflict(p):
		return fmt.Sprintf("%s is not counted, because the later data directory %v is recorded under its name; "+advice,
			p.name, s.pending.Known[p.name].Origin, p.origin)
	case s.isImpostor(p):
		if q := s.competitor(now, p); q != nil {
			return fmt.Sprintf("a process called %q is not counted: %s", p.name, nameTakenBy(q))
		}
	}
	return ""
}
