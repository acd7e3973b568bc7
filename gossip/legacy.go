package gossip

import (
	"slices"
	"time"
)

// lacksLegacy reports whether this node holds legacy records that p cannot read. The node then does
// not bootstrap a cluster of named members with p. The initial members are voters at once, so a majority
// of members like p would become ready without those records.
func (c *Core) lacksLegacy(p *peer) bool {
	return c.cfg.HoldsLegacy != nil && !p.latestHeartbeat().ReadsLegacy && c.cfg.HoldsLegacy()
}

// The origins of the first release have no key, so a converted data directory gets a new origin.
// Its peers still list the former one, which never speaks again and would keep them from stating a
// staleness bound until Config.ForgetAfter. So each heartbeat names the sender's former origin, as
// an Answer without an epoch. Earlier releases ignore an answer to another origin.

// succession returns the answers that name this node's former origin, if it has one.
func (c *Core) succession() []Answer {
	if c.cfg.Former == 0 {
		return nil
	}
	return []Answer{{Origin: c.cfg.Former}}
}

// retireFormer removes the former origins of p and of this node from the members. It does nothing
// until p is admitted, because p's new stream builds on all records that its former origin
// acknowledged. An origin that has ever signed a heartbeat has a name, and no member can retire it.
func (c *Core) retireFormer(now time.Duration, p *peer, b *Heartbeat) {
	if c.named != nil || !p.admitted {
		return
	}
	for _, a := range slices.Concat(b.Answers, c.succession()) {
		if q := c.peers.get(a.Origin); a.Epoch == 0 && q != nil && q.name == "" && !q.spoken && !q.removed {
			q.removed, c.notedAt = true, now-persistView
		}
	}
}
