package gossip

import (
	"slices"
	"time"
)

// Replicas in memory often start together. If each took the first peers that it heard, they would refuse each other at
// random, and some would wait for ever. So only a holder of the list refuses peers for Config.MaxMembers. A starting
// replica takes every peer, and works out by itself whether there is a place for it.

// isSurplus reports whether this starting replica must not take a list, because other replicas fill all places. The
// holders of a list come first, and then the starting replicas in the order of their origins.
func (m *memoryMembership) isSurplus(now time.Duration) bool {
	cfg := &m.core.cfg
	if m.start != 0 || cfg.MaxMembers == 0 {
		return false
	}

	ahead := 0
	for _, p := range m.peers.all() {
		comesFirst := p.isSynced() || p.origin < cfg.Origin
		if comesFirst && p.isDirectlyReachable(now) {
			ahead++
		}
	}
	return ahead >= cfg.MaxMembers
}

// lacksPlace reports whether this starting replica is surplus, or is refused by the holders. One holder that admits it
// is enough, because the others then learn of it from that holder.
func (m *memoryMembership) lacksPlace(now time.Duration) bool {
	isAdmitted := slices.ContainsFunc(m.peers.all(), func(p *peer) bool { return p.isSynced() && p.hasEchoed() })
	return m.isSurplus(now) || (m.core.readiness.wasRefused(now) && !isAdmitted)
}
