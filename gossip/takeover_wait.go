package gossip

import (
	"slices"
	"time"
)

// StoreWait says why a starting node with storage must not become ready, whatever its storage holds.
type StoreWait uint8

// These are the reasons to wait.
const (
	WaitsForNothing     StoreWait = iota
	WaitsForOtherStore            // A node in memory is running that this node cannot join; see [MemoryList.OtherStore].
	WaitsForSettledList           // The nodes in memory have no list yet, or its start time may still change.
	WaitsForCopy                  // This node is copying the list.
	WaitsForLostList              // The nodes in memory vanished before this node had their list.
	WaitsForSearch                // Store.MayStartEmpty is false.
)

// StoreWait returns what a starting node with Config.Store waits for.
func (l MemoryList) StoreWait(now time.Duration) StoreWait {
	if s, ok := l.core.membership.(*storeMembership); ok {
		return s.wait(now)
	}
	return l.core.waitWithoutList(now)
}

func (s *storeMembership) wait(now time.Duration) StoreWait {
	if !s.isStarting() {
		return WaitsForNothing
	}
	wait := s.core.waitWithoutList(now)
	switch {
	case wait == WaitsForOtherStore:
	case s.target != 0:
		return WaitsForCopy
	case slices.ContainsFunc(s.peers.all(), func(p *peer) bool { return p.alive(now) && p.isInMemory() }):
		return WaitsForSettledList
	}
	return wait
}

// waitWithoutList returns what a node waits for while it has no list in memory to copy.
func (c *Core) waitWithoutList(now time.Duration) StoreWait {
	isRunning := func(p *peer) bool { return p.alive(now) && p.isSynced() }
	switch store := c.cfg.Store; {
	case store == nil:
	case c.otherStore.holdsList(now):
		return WaitsForOtherStore
	case !store.New && c.cfg.Members != nil, slices.ContainsFunc(c.peers.all(), isRunning):
	case c.otherStore.isRecent(now):
		return WaitsForOtherStore
	case c.otherStore.hasMetMemory:
		return WaitsForLostList
	case store.MayStartEmpty != nil && !store.MayStartEmpty():
		return WaitsForSearch
	}
	return WaitsForNothing
}
