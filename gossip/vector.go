package gossip

// A node's version vector gives, for each other origin, the position up to which the node durably holds every record.
// Two rules apply with both kinds of membership:
//
//   - W1: a position is acknowledged only after it has been committed together with the records that it covers,
//     including all earlier epochs. While an earlier epoch is missing, the records of a later epoch do not advance the
//     watermark. If they did, no node would notice the gap after the origin's next restart.
//   - W2: an entry never decreases. This holds even if its origin starts a new epoch, if earlier records turn out to be
//     missing, or if this node restarts.

// entry returns the position up to which this node holds p's streams, including records that are only in memory. The
// position that has been stored on disk is in p.committed.
func (p *peer) entry() Position {
	if p.hasPriorEpochs {
		return p.at()
	}
	return p.past
}

// advancedWatermarks returns the version vector entries that have advanced since they were last stored. The result
// awaited is true if a peer is waiting for its entry to be committed. A peer is waiting if this node stored the peer's
// records earlier, but could not acknowledge them then because the peer's earlier epochs were missing.
func (c *Core) advancedWatermarks() (entries map[Origin]Position, awaited bool) {
	entries = map[Origin]Position{}
	for _, p := range c.peers.all() {
		at := p.entry()
		advanced := !p.logged && p.committed.Before(at)
		if !advanced || !c.membership.persists(p) || c.commits.isForgetting(p.origin) {
			continue
		}
		entries[p.origin] = at
		unacknowledged := p.committed.Epoch < p.epoch && p.durable > 0
		awaited = awaited || p.hasPriorEpochs && unacknowledged
	}
	c.membership.addOwnWatermark(entries)
	return entries, awaited
}

// watermarksStored records that a commit with these version vector entries is durable. It sends an acknowledgement to
// each peer whose entry has advanced within that peer's current epoch.
func (c *Core) watermarksStored(entries map[Origin]Position) {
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

// acknowledge notifies p that this node has committed p's records up to the given position.
func (c *Core) acknowledge(p *peer, at Position) {
	c.out.sendTo(p.origin, &Ack{At: at, Roll: c.membership.config()})
}

// durableView returns how much of p's streams this node has stored. The first result is the position in p's current
// epoch. The second is the position in p's earlier epochs. The third is true if the first position also implies that
// all earlier epochs are stored. If the third result is false, the first position does not count as an acknowledgement.
func (p *peer) durableView() (at, past Position, based bool) {
	switch {
	case p.logged:
		return Position{Epoch: p.epoch, Seq: p.durable}, p.past, p.hasPriorEpochs
	case p.hasPriorEpochs && p.committed.Epoch == p.epoch:
		return p.committed, p.past, true
	case p.committed.Epoch < p.epoch:
		return Position{Epoch: p.epoch, Seq: p.durable}, p.committed, false
	default: // this node has learned that it lacks records of p's earlier epochs; see peer.buildsOn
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
