package gossip

import (
	"slices"
	"time"
)

// Replicas in memory often start together. If each admitted only the first peers that reached it, they would refuse
// each other at random, and some would wait for ever. So a replica in memory refuses peers for Config.MaxMembers only
// once it holds the list. Until then it admits every peer, and works out by itself whether there is a place for it.

// isSurplus reports whether this starting replica must not take a list, because other replicas in memory fill all
// places. The holders of a list come first, and then the starting replicas in the order of their origins. Members with
// a store do not count, because those with a database have no such limit.
func (m *memoryMembership) isSurplus(now time.Duration) bool {
	cfg := &m.core.cfg
	if m.start != 0 || cfg.MaxMembers == 0 {
		return false
	}

	ahead := 0
	for _, p := range m.peers.all() {
		comesFirst := p.isSynced() || p.origin < cfg.Origin
		if comesFirst && p.isInMemory() && p.isDirectlyReachable(now) {
			ahead++
		}
	}
	return ahead >= cfg.MaxMembers
}

// admit adds o to the peer table. It applies Config.MaxMembers only once this replica holds a list.
func (m *memoryMembership) admit(now time.Duration, o Origin) *peer {
	if !m.core.Synced() {
		return m.addPeer(now, o)
	}
	return m.dynamicMembership.admit(now, o)
}

// lacksPlace reports whether this starting replica is surplus, or whether a peer has refused it and no holder has
// admitted it. One holder is enough, because the other holders learn of the replica from that one. While there is no
// holder, any peer is enough.
func (m *memoryMembership) lacksPlace(now time.Duration) bool {
	isHolder := func(p *peer) bool { return p.isSynced() && p.isDirectlyReachable(now) }
	hasHolder := slices.ContainsFunc(m.peers.all(), isHolder)
	hasAdmitted := func(p *peer) bool { return p.hasEchoed() && (p.isSynced() || !hasHolder) }

	isRefused := m.core.readiness.wasRefused(now) && !slices.ContainsFunc(m.peers.all(), hasAdmitted)
	return isRefused || m.isSurplus(now)
}
