package gossip

import "slices"

// The version vector of a node: for each other origin the position up to which
// everything is held here, durably. Two rules hold for it, in every kind of cluster.
//
//   - W1: a position is acknowledged only once it is a watermark with a base that is
//     stored in a commit with the records that it covers. What is held of an epoch
//     whose base is missing is not a watermark; its origin's next epoch makes it a
//     hole of which nobody knows.
//   - W2: an entry never goes back: not with a new epoch of its origin, not when a
//     base turns out to have been too little, not with a restart.

// entry returns up to where p's streams are held, durable or not. It never goes back
// while this process lives; what of it is stored is committed.
func (p *peer) entry() Position {
	if p.based {
		return p.at()
	}
	return p.past
}

// moved returns the entries that have moved on since they were stored, and whether
// one of them is awaited: its origin's records are on this disk and, for want of
// their base, have not been acknowledged.
func (c *Core) advancedWatermarks() (entries map[Origin]Position, awaited bool) {
	entries = map[Origin]Position{}
	for _, p := range c.peers.all() {
		at := p.entry()
		if p.logged || !p.committed.Before(at) || c.isStranger(p) || c.commits.isForgetting(p.origin) {
			continue // the folder tells of members that count: at the next start they do
		}
		entries[p.origin] = at
		awaited = awaited || p.based && p.committed.Epoch < p.epoch && p.durable > 0
	}
	if n := c.named; n != nil && n.want.Whole && !n.kept {
		// A whole folder without it passes for an older version's, and is believed about its last epoch.
		entries[c.cfg.Origin] = n.entry
	}
	own := Position{Epoch: c.cfg.Epoch, Seq: c.own.received}
	if c.named != nil && c.named.sure && c.named.entry.Before(own) {
		entries[c.cfg.Origin] = own
	}
	return entries, awaited
}

// isStranger reports whether the folder keeps no entry of p: of one that does not count, so that
// it does not count at the next start. Of named members it keeps whatever one of them
// has an entry of, such as the streams of folders that were replaced.
func (c *Core) isStranger(p *peer) bool {
	if p.admitted || c.named.is(p) {
		return false
	}
	if c.named == nil {
		return !p.left
	}
	return !slices.ContainsFunc(c.peers.all(), func(q *peer) bool {
		v := q.views[p.origin]
		return c.named.is(q) && (v.Based || v.Past != Position{})
	})
}

// stored notes that a commit with these entries is durable, and acknowledges those
// of current epochs.
func (c *Core) watermarksStored(entries map[Origin]Position) {
	if own, ok := entries[c.cfg.Origin]; ok {
		c.named.entry, c.named.kept, c.named.moved = own, true, true
	}
	for _, p := range c.peers.all() {
		if at, ok := entries[p.origin]; ok && p.committed.Before(at) {
			p.committed = at
		}
		if p.logged || p.committing.Epoch != p.epoch {
			continue
		}
		p.durable = max(p.durable, p.committing.Seq)
		if at := p.committed; at.Epoch == p.epoch && p.acknowledged.Before(at) {
			p.acknowledged = at
			c.acknowledge(p, at)
		}
	}
}

// durableView states what is stored of p's streams: its entry, and of an epoch
// without a base what is on this disk, which acknowledges nothing.
func (p *peer) durableView() (at, past Position, based bool) {
	switch {
	case p.logged:
		return Position{Epoch: p.epoch, Seq: p.durable}, p.past, p.based
	case p.based && p.committed.Epoch == p.epoch:
		return p.committed, p.past, true
	case p.committed.Epoch < p.epoch:
		return Position{Epoch: p.epoch, Seq: p.durable}, p.committed, false
	default: // its base was too little, see stepHeartbeat
		return Position{Epoch: p.epoch, Seq: p.durable}, p.past, false
	}
}

func later(p, q Position) Position {
	if p.Before(q) {
		return q
	}
	return p
}

func earlier(p, q Position) Position {
	if q.Before(p) {
		return q
	}
	return p
}
