package gossip

import (
	"time"

	"rescind/gossip/internal/wire"
)

// olderFor is how long this node keeps broadcasting in the older protocol version. The period restarts with each
// heartbeat from a node that cannot read the newer version.
const olderFor = 5 * time.Second

// observeVersion switches broadcasts to the older protocol version if the sender of m needs the older version. It is
// called for every sender, even one that this node rejects, because a rejected node must be able to read why it was
// rejected.
func (h *heartbeater) observeVersion(now time.Duration, m Message) {
	if wire.NeedsOlder(m) {
		h.olderUntil = now + olderFor
	}
}

// writesOlder reports whether a message to the given node must use the older protocol version. An origin of 0 stands
// for a broadcast.
func (h *heartbeater) writesOlder(now time.Duration, to Origin) bool {
	if p := h.peers.get(to); p != nil && p.current.claims.hasHeartbeat() {
		return wire.NeedsOlder(*p.current.claims.signedHeartbeat())
	}
	return now < h.olderUntil
}

// protocol returns the version in which this node writes to p, or 0 before p's first heartbeat.
func (p *peer) protocol() int {
	m := p.current.claims.signedHeartbeat()
	if m == nil {
		return 0
	}
	return int(wire.VersionOf(Message{Older: wire.NeedsOlder(*m)}))
}
