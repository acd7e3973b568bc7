package gossip

import "time"

// otherStoreFor is how long a node with another kind of store counts as running after its last heartbeat.
const otherStoreFor = 5 * time.Second

// otherStore keeps nodes with and without Config.Memory apart. A node with storage has no start time. If it copied a
// list from memory, it would accept the tokens whose logouts that list has forgotten.
type otherStore struct {
	name   string        // the name of the last node that was refused
	seenAt time.Duration // when its last heartbeat arrived; 0 means never
}

// refuses reports whether m is a heartbeat of a node with the other kind of store. inMemory is this node's kind. A node
// whose heartbeats are all refused never becomes a peer.
func (o *otherStore) refuses(now time.Duration, m Message, fresh, inMemory bool) bool {
	b, ok := m.Body.(*Heartbeat)
	if !ok || b.InMemory == inMemory {
		return false
	}
	if fresh {
		o.name, o.seenAt = b.Name, now
	}
	return true
}

func (o *otherStore) isRecent(now time.Duration) bool {
	return o.seenAt != 0 && now-o.seenAt < otherStoreFor
}

// OtherStore returns the name of a running node that this node ignores, because only one of the two has Config.Memory.
// ok is false if there is no such node.
func (c *Core) OtherStore(now time.Duration) (name string, ok bool) {
	return c.otherStore.name, c.otherStore.isRecent(now)
}
