package gossip

import "slices"

// Counted reports whether the others can know of what this node acknowledges: one of
// them has echoed it in this epoch, so it counts there, and by its word elsewhere; or
// it knows of nobody. A member that left no longer counts, and one that was started
// again out of everybody's reach has not come back for them: what it acknowledged
// then, their bounds would not cover. Members that write into a log that is shared
// read there what this node writes.
func (c *Core) Counted() bool {
	if c.wasEchoed {
		return !slices.ContainsFunc(c.unaware, c.stays)
	}
	for _, p := range c.peers.all() {
		if (p.spoken || p.admitted) && !p.logged && !p.left && !p.removed {
			return false
		}
	}
	return true
}

// loseWitness notes that p has left. If it was the only one to count this node, those who stay may
// never hear of it, so it waits for an echo again, for as long as one of them is listed. Named
// members count by their list.
func (c *Core) loseWitness(p *peer) {
	if c.named != nil || !p.witness {
		return
	}
	stay := slices.DeleteFunc(slices.Clone(c.peers.all()), func(q *peer) bool { return !c.stays(q) })
	if !slices.ContainsFunc(stay, func(q *peer) bool { return q.witness }) {
		c.unaware = stay
	}
}

func (c *Core) stays(p *peer) bool {
	return (p.spoken || p.admitted) && !p.logged && !p.left && c.peers.get(p.origin) == p && c.listed(c.tickedAt, p)
}
