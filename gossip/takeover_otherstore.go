package gossip

import "time"

// otherStoreFor is how long a node with another kind of store counts as running after its last heartbeat.
const otherStoreFor = 5 * time.Second

// otherStore tracks the nodes of the other kind: the nodes with storage if this node is a replica in memory, and the
// replicas in memory otherwise. It refuses the heartbeats of those with which this node cannot share a list. Such a
// node never becomes a peer, but this node must not start a list of its own beside it.
type otherStore struct {
	// hasMetMemory is true if this node has storage, and has received a heartbeat of a replica in memory. It does not
	// matter whether that heartbeat was refused.
	hasMetMemory bool

	// These fields describe the last refused heartbeat. seenAt is 0 if there has been none.
	name    string
	isNamed bool // The sender or this node is a named member.
	seenAt  time.Duration

	// listSeenAt is when the last refused heartbeat arrived whose sender holds a list with a start time, or 0.
	listSeenAt time.Duration
}

// admits reports whether the node with the configuration cfg may process the heartbeat b. A heartbeat that is not fresh
// may be a replay, and so is no evidence that its sender is running.
func (o *otherStore) admits(now time.Duration, cfg *Config, b *Heartbeat, isFresh bool) bool {
	if isFresh && b.InMemory && cfg.Memory == nil {
		o.hasMetMemory = true
	}
	if canShareList(cfg, b) {
		return true
	}

	if isFresh {
		o.name = b.Name
		o.isNamed = b.MemberConfig != nil || cfg.Members != nil
		o.seenAt = now
		if b.ListStart != 0 {
			o.listSeenAt = now
		}
	}
	return false
}

// canShareList reports whether the node with the configuration cfg can share a list with the sender of b.
//
// Two nodes of the same kind always can. A node with storage and a replica in memory can only if the node with storage
// takes lists over, and the replica takes part in the count of running nodes. Named members take no list over, because
// their majorities would not cover the logouts in memory.
func canShareList(cfg *Config, b *Heartbeat) bool {
	isInMemory := cfg.Memory != nil
	switch {
	case b.InMemory == isInMemory:
		return true
	case isInMemory:
		return b.JoinsMemory // The sender has storage, and announces that it takes lists over.
	default:
		takesListsOver := cfg.Store != nil && cfg.Members == nil
		return takesListsOver && b.Standing.Counted
	}
}

// holdsList reports whether a refused node in memory is running and holds a list.
func (o *otherStore) holdsList(now time.Duration) bool {
	return o.listSeenAt != 0 && now-o.listSeenAt < otherStoreFor
}

// isRecent reports whether a refused node is running.
func (o *otherStore) isRecent(now time.Duration) bool {
	return o.seenAt != 0 && now-o.seenAt < otherStoreFor
}

// OtherStore returns the name of a running node that this node ignores, because only one of the two has Config.Memory
// and they cannot share a list. ok is false if there is no such node.
func (l MemoryList) OtherStore(now time.Duration) (name string, ok bool) {
	return l.core.otherStore.name, l.core.otherStore.isRecent(now)
}

// OtherStoreIsNamed reports whether the cause for [MemoryList.OtherStore] is that one of the two nodes is a named
// member.
func (l MemoryList) OtherStoreIsNamed() bool { return l.core.otherStore.isNamed }
