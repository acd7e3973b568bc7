package gossip

import (
	"time"

	"rescind/gossip/internal/wire"
)

// olderFor is how long messages to all stay in the older version after the last heartbeat
// of a node that needs it.
const olderFor = 5 * time.Second

// writesOlder reports whether a message to a node, or with 0 to all, is in the older version.
func (c *Core) writesOlder(now time.Duration, to Origin) bool {
	if p := c.peers.get(to); p != nil && p.said != nil {
		return wire.NeedsOlder(*p.said)
	}
	return now < c.olderUntil
}

// protocol returns the version in which this node writes to p, or 0 before its first heartbeat.
func (p *peer) protocol() int {
	if p.said == nil {
		return 0
	}
	return int(wire.VersionOf(Message{Older: wire.NeedsOlder(*p.said)}))
}

// noHeartbeat stands for the heartbeat of a peer that has sent none. It is never changed.
var noHeartbeat Heartbeat

// latestHeartbeat returns p's latest heartbeat, or an empty one. The caller must not change it.
func (p *peer) latestHeartbeat() *Heartbeat {
	if p.said != nil {
		if beat, ok := p.said.Body.(*Heartbeat); ok {
			return beat
		}
	}
	return &noHeartbeat
}
