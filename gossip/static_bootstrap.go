package gossip

import (
	"slices"
	"time"
)

// If all data directories are new, there is no member to recover from. The members then elect one node. The winner
// creates the cluster, and records each directory that voted for it as the first incarnation of that member's name.
// Each directory votes once and stores its vote before announcing it, so two nodes cannot both win.

// waitForAll applies when a cluster moves from dynamic to static membership. A node that already holds records waits
// this long for all named members. After that, a majority of such nodes may bootstrap the cluster.
const waitForAll = 5 * time.Second

// mayBootstrap reports whether the operator lets this node bootstrap the cluster with only a majority.
func (s *staticMembership) mayBootstrap() bool { return s.bootstrap || s.lossAccepted }

// tryBootstrap bootstraps the cluster, or finds that another node has done so with this node's vote. It reports whether
// this directory has become intact.
func (s *staticMembership) tryBootstrap(now time.Duration) bool {
	electors, intact := s.bootstrapPeers(now)
	first := Incarnation{Number: 1, Origin: s.origin}
	for _, p := range intact {
		r := p.current.static.config
		if names, _ := r.Lists(); r.Known(s.self) == first && slices.Contains(names, s.self) {
			s.pending.Cluster, s.pending.Number = r.Cluster, 1
			s.pending.List, s.pending.Names = r.List, names
			s.adoptIncarnations(r)
			s.becomeIntact()
			s.rollback.passed = false // the directory may be a copy from before the bootstrap
			return true
		}
	}
	if len(intact) > 0 || s.establishedPeer(now) != nil {
		return false
	}
	if s.pending.Vote == 0 {
		if candidate := s.chooseCandidate(electors, now-s.core.started >= waitForAll); candidate != 0 {
			s.pending.Vote = candidate
			s.decided()
		}
	}
	if s.persisted.Vote != s.origin {
		return false
	}
	known := map[string]Incarnation{s.self: first}
	voted, allHaveRecords := s.majorities.SetOf(s.self), s.persisted.Opened
	for _, p := range electors {
		if p.current.static.config.Vote == s.origin {
			known[p.name] = Incarnation{Number: 1, Origin: p.origin}
			voted |= s.majorities.SetOf(p.name)
			allHaveRecords = allHaveRecords && p.current.static.config.Before
		}
	}
	majoritySuffices := s.mayBootstrap() || allHaveRecords
	if won := s.majorities.IsAll(voted) || majoritySuffices && s.majorities.IsMajority(voted); !won {
		return false
	}
	s.pending.Cluster, s.pending.List = s.freshID, 1
	s.pending.Known, s.pending.Number = known, 1
	s.becomeIntact()
	return true
}

// establishedPeer returns a running peer that is in this node's member list and already belongs to a cluster. It
// returns nil if there is no such peer. An established peer ignores this node until the peer's cluster.members setting
// includes this node. Meanwhile this node must not bootstrap a second cluster.
//
// A peer that still uses dynamic membership does not count as established if this node has records from dynamic
// membership too.
func (s *staticMembership) establishedPeer(now time.Duration) *peer {
	for _, p := range s.peers.all() {
		if p.name == s.self || !s.isListed(p.name) || !p.alive(now) {
			continue
		}
		inDynamicCluster := !p.current.static.hasConfig() && p.isSynced()
		if p.current.static.isIntact() || inDynamicCluster && !s.pending.Opened {
			return p
		}
	}
	return nil
}

// bootstrapPeers returns two groups of responsive members, each sorted by name. electors holds those that have never
// been part of a cluster and have the same member list as this node. intact holds those with an intact data directory.
func (s *staticMembership) bootstrapPeers(now time.Duration) (electors, intact []*peer) {
	for _, name := range s.majorities.Names() {
		p := s.peerNamed(name)
		if name == s.self || !isResponsive(now, p) || s.isForeign(p.current.static.config) {
			continue
		}
		names, _ := p.current.static.config.Lists()
		switch {
		case p.current.static.isIntact():
			intact = append(intact, p)
		case s.lacksLegacy(p):
		case p.current.static.config.List == 0 && slices.Equal(names, s.pending.Names):
			electors = append(electors, p)
		}
	}
	return electors, intact
}

// lacksLegacy reports whether this node holds legacy records that p cannot read. The node then does not bootstrap a
// cluster with p. The initial members are voters at once, so a majority of members like p would become ready without
// those records.
func (s *staticMembership) lacksLegacy(p *peer) bool {
	holdsLegacy := s.core.cfg.HoldsLegacy
	return holdsLegacy != nil && !p.current.claims.latestHeartbeat().ReadsLegacy && holdsLegacy()
}

// chooseCandidate returns the origin that this node votes for, or 0 if it cannot vote yet. The members that are present
// are this node and the electors. The first rule that applies decides:
//
//  1. A majority is present, and at least one present member may bootstrap with only a majority. Of the members that
//     may do so, the one with the alphabetically first name wins.
//  2. All members are present. The one with the alphabetically first name wins.
//  3. The parameter late is true, a majority is present, and every present member has records from dynamic membership.
//     The present member with the alphabetically first name wins. This rule lets an operator give a running cluster a
//     member list by restarting one node at a time.
func (s *staticMembership) chooseCandidate(electors []*peer, late bool) Origin {
	present := s.majorities.SetOf(s.self)
	first, allHaveRecords := s.self, s.persisted.Opened
	var designated string // the alphabetically first member that may bootstrap with only a majority
	if s.mayBootstrap() {
		designated = s.self
	}
	origins := map[string]Origin{s.self: s.origin}
	for _, p := range electors {
		present |= s.majorities.SetOf(p.name)
		origins[p.name] = p.origin
		first, allHaveRecords = min(first, p.name), allHaveRecords && p.current.static.config.Before
		if p.current.static.config.Bootstrap && (designated == "" || p.name < designated) {
			designated = p.name
		}
	}
	switch {
	case designated != "" && s.majorities.IsMajority(present):
		return origins[designated]
	case s.majorities.IsAll(present), late && allHaveRecords && s.majorities.IsMajority(present):
		return origins[first]
	}
	return 0
}
