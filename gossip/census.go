package gossip

import (
	"slices"
	"time"
)

const (
	// CensusEvery is the interval between two censuses while [Core.WantsCensus] is true.
	CensusEvery = time.Second

	// censusValid is how long a census proves that this node is alone.
	censusValid = 3 * CensusEvery
)

// census tracks the evidence that no node is running other than the peers whose heartbeats arrive. Only a node with
// Config.Memory uses it.
//
// Missing heartbeats prove nothing, because the network may have failed. So the caller takes a census: it checks that
// every transport works, and that no transport finds any other node. A node needs a successful census to start a list,
// to confirm a record by itself, and to remove a killed peer before Config.ForgetAfter.
type census struct {
	peers *peerTable

	// first and last are the start times of the first and the last census in the current series of successful
	// censuses. Both are 0 if the latest census has failed, or if there has been none.
	first, last time.Duration
}

// WantsCensus reports whether the caller should take a census every [CensusEvery] and pass the result to
// [Core.ObserveCensus]. A node with Config.Memory wants a census while it holds no list, has no live peer, or has a
// member whose heartbeats have stopped. The result heard lists the peers whose heartbeats arrive. A census succeeds if
// it finds no node other than those peers.
func (c *Core) WantsCensus(now time.Duration) (heard []Origin, wanted bool) {
	m, ok := c.membership.(*memoryMembership)
	if !ok {
		return nil, false
	}
	for _, p := range c.peers.all() {
		switch {
		case p.isDirectlyReachable(now):
			heard = append(heard, p.origin)
		case !p.hasLeft() && c.peers.isListed(now, p):
			wanted = true
		}
	}
	return heard, wanted || len(heard) == 0 || m.start == 0
}

// ObserveCensus takes the result of a census. askedAt is the time of the call of [Core.WantsCensus] that the census
// answers. complete is true if, after that time, every transport worked and showed no node other than the heard ones.
func (c *Core) ObserveCensus(askedAt time.Duration, complete bool) {
	m, ok := c.membership.(*memoryMembership)
	switch {
	case !ok:
	case !complete || c.otherStore.isRecent(askedAt):
		m.census.first, m.census.last = 0, 0
	case m.census.first == 0:
		m.census.first, m.census.last = askedAt, askedAt
	default:
		m.census.last = askedAt
	}
}

// Alone reports whether a recent census has shown that this node, which has Config.Memory, is the only running node.
func (c *Core) Alone(now time.Duration) bool {
	m, ok := c.membership.(*memoryMembership)
	if !ok || m.census.last == 0 || now-m.census.last > censusValid {
		return false
	}
	return !slices.ContainsFunc(c.peers.all(), func(p *peer) bool { return !p.hasLeft() && !p.liveness.isRemoved() })
}

// covers reports whether the censuses have succeeded without a break for at least the duration length, counting from
// the time since at the earliest.
func (c *census) covers(since, length time.Duration) bool {
	return c.last != 0 && c.last-max(c.first, since) >= length
}

// removeGone removes from the member list each peer that was already unreachable at the last successful census, which
// showed that the peer has stopped. A stopped peer stays listed while this node lacks some of its records and a live
// peer has them, because the staleness bound must not advance until those records arrive.
func (c *census) removeGone(now time.Duration) {
	for _, p := range c.peers.all() {
		isGone := c.last != 0 && !p.liveness.isAlive(c.last)
		if isGone && !p.hasLeft() && !p.liveness.isRemoved() && !c.lacksRecordsOf(now, p) {
			c.peers.remove(now, p)
		}
	}
}

func (c *census) lacksRecordsOf(now time.Duration, p *peer) bool {
	return slices.ContainsFunc(c.peers.all(), func(q *peer) bool {
		return q.alive(now) && !c.peers.holds(q.current.vector.entry(p.origin))
	})
}
