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

// census tracks what the transports have proven about nodes that this node does not hear. Only a node with
// Config.Memory uses it.
//
// Silence alone proves nothing, because the network may have failed. So the caller takes a census: it makes every
// transport show that the transport works, and that no node exists apart from the peers whose heartbeats arrive. A node
// needs that proof to start a list, to confirm a record by itself, and to drop a killed peer before Config.ForgetAfter.
type census struct {
	peers *peerTable

	// first and last are the start times of the first and the last census in the current series of successful
	// censuses. Both are 0 if the latest census has failed, or if there has been none.
	first, last time.Duration
}

// WantsCensus reports whether the caller should take a census every [CensusEvery] and pass the result to
// [Core.ObserveCensus]. That is so while a node with Config.Memory holds no list, has no live peer, or lists a peer that
// has stopped sending heartbeats. heard holds the peers that need no accounting for, because their heartbeats arrive.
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

// removeGone takes the peers off the member list that were already silent at the last census, and so do not exist any
// more. Such a peer stays listed while a live peer has records of it that this node lacks. Until they have arrived,
// the staleness bound must not advance.
func (c *census) removeGone(now time.Duration) {
	for _, p := range c.peers.all() {
		isGone := c.last != 0 && p.liveness.silence(c.last) >= aliveWithin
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
