package gossip

import "time"

// otherStoreFor is how long a node with another kind of store counts as running after its last heartbeat.
const otherStoreFor = 5 * time.Second

// otherStore keeps a node in memory apart from a node with storage if the two cannot share a list. Either one of
// them has static membership, whose majorities would not cover the logouts in memory, or the node in memory has not yet
// counted its peers.
type otherStore struct {
	name    string // the name of the last node that was refused
	isNamed bool   // that node or this one has static membership

	// seenAt is when the last refused heartbeat arrived, and listSeenAt is when the last one with a list in memory did.
	// 0 means never.
	seenAt, listSeenAt time.Duration

	hasMetMemory bool // this node has storage, and has received a heartbeat of a node in memory
}

// refuses reports whether m is a heartbeat of a node with which the node cfg cannot share a list. A node whose
// heartbeats are all refused never becomes a peer.
func (o *otherStore) refuses(now time.Duration, m Message, fresh bool, cfg *Config) bool {
	b, ok := m.Body.(*Heartbeat)
	if !ok || b.InMemory == (cfg.Memory != nil) {
		return false
	}
	o.hasMetMemory = o.hasMetMemory || fresh && b.InMemory
	if b.JoinsMemory || b.Standing.Counted && cfg.Store != nil && cfg.Members == nil {
		return false
	}
	if fresh {
		o.name = b.Name
		o.isNamed = b.MemberConfig != nil || cfg.Members != nil
		o.seenAt = now
		if b.ListStart != 0 {
			o.listSeenAt = now
		}
	}
	return true
}

// holdsList reports whether a refused node in memory is running and holds a list.
func (o *otherStore) holdsList(now time.Duration) bool {
	return o.listSeenAt != 0 && now-o.listSeenAt < otherStoreFor
}

func (o *otherStore) isRecent(now time.Duration) bool {
	return o.seenAt != 0 && now-o.seenAt < otherStoreFor
}

// OtherStore returns the name of a running node that this node ignores, because only one of the two has Config.Memory
// and they cannot share a list. ok is false if there is no such node.
func (l MemoryList) OtherStore(now time.Duration) (name string, ok bool) {
	return l.core.otherStore.name, l.core.otherStore.isRecent(now)
}

// OtherStoreIsNamed reports whether the cause for [MemoryList.OtherStore] is static membership.
func (l MemoryList) OtherStoreIsNamed() bool { return l.core.otherStore.isNamed }
