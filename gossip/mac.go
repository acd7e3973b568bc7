package gossip

import (
	"slices"

	"rescind/gossip/internal/wire"
)

// pinned notes which key speaks for p, and reports whether it is the one that has
// until now: somebody may have found another with the same hash.
func (c *Core) pinned(p *peer, m Message) bool {
	switch {
	case m.Proof == nil: // put together by hand
		return true
	case p.public == [len(p.public)]byte{}:
		p.public = m.Proof.Public
	case p.public != m.Proof.Public:
		c.refused.Acks++
		return false
	}
	return true
}

// macKey returns the key that this node shares with p, or nil if p is nil or its public key is unknown.
func (c *Core) macKey(p *peer) *wire.MACKey {
	if p == nil {
		return nil
	}
	if p.codes == nil && p.public != [len(p.public)]byte{} {
		p.codes = wire.NewMACKey(c.cfg.Key, p.public)
	}
	return p.codes
}

// addMAC adds the MAC to a message for one member. It returns false if that member's public key is
// unknown, and the message must then not be sent. A Core without a key adds no MACs.
func (c *Core) addMAC(to Origin, b wire.Tagged) (known bool) {
	if c.cfg.Key.IsZero() {
		return true
	}
	key := c.macKey(c.peers[to])
	if key == nil {
		return false
	}
	key.Add(c.hasher.Sum(c.cfg.Origin, c.cfg.Epoch, b), b)
	return true
}

// verifyMAC reports whether p computed the MAC of m, whose body is b.
func (c *Core) verifyMAC(p *peer, m Message, b wire.Tagged) bool {
	if c.cfg.Key.IsZero() {
		return true
	}
	key := c.macKey(p)
	if key == nil {
		return false // No signed message from p has arrived since this node started.
	}
	if !key.Verify(c.hasher.Sum(m.From, m.Epoch, b), b) {
		c.refused.Acks++
		return false
	}
	return true
}

// spread broadcasts a batch with one MAC for each admitted member. If the MACs do not fit in one
// message, it broadcasts several copies of the batch.
func (c *Core) spread(b *Batch) {
	var macs []uint64
	if !c.cfg.Key.IsZero() {
		hash := c.hasher.Sum(c.cfg.Origin, c.cfg.Epoch, b)
		for _, p := range c.list {
			if p.admitted && !p.left && c.macKey(p) != nil {
				macs = append(macs, p.codes.BatchMAC(hash))
			}
		}
	}
	// The last copy overlaps the previous one so that it is full too: a receiver assumes that a
	// batch with fewer MACs has those of all members.
	for ; len(macs) > wire.MaxBatchMACs; macs = macs[min(wire.MaxBatchMACs, len(macs)-wire.MaxBatchMACs):] {
		again := *b
		again.Codes = macs[:wire.MaxBatchMACs]
		c.broadcast(&again)
	}
	b.Codes = macs
	c.broadcast(b)
}

// verifyBatchMAC reports whether p gave the records of b their sequence numbers. Verification also fails
// while either node lacks the other's public key. The records are then fetched by a range request.
func (c *Core) verifyBatchMAC(p *peer, m Message, b *Batch) bool {
	if c.cfg.Key.IsZero() {
		return true
	}
	key := c.macKey(p)
	if key != nil && slices.Contains(b.Codes, key.BatchMAC(c.hasher.Sum(m.From, m.Epoch, b))) {
		return true
	}
	if p.countsUs && len(b.Codes) < wire.MaxBatchMACs {
		c.refused.Numbers++
	}
	return false
}
