package gossip

import (
	"time"

	"rescind"
	"rescind/gossip/internal/wire"
)

// A store starts cold if it becomes ready without taking over a list from memory. Its early start time is then only an
// assumption that no such list was running. Heartbeats therefore carry the time of the cold start, and a node that
// copies the store's list announces that time too.
//
// A list in memory that had started by then disproves the assumption: the store has missed that list. This is the one
// case in which the later of two start times wins among replicas.

func (p *peer) coldStart() rescind.Millis { return wire.ColdStart(p.current.claims.latestHeartbeat()) }

// missedHolder returns a live replica in memory whose list was missed by the list with the given start time and cold
// start, or nil.
func (t *peerTable) missedHolder(now time.Duration, start, coldStart rescind.Millis) *peer {
	if coldStart == 0 {
		return nil
	}
	for _, p := range t.all() {
		if p.alive(now) && p.isInMemory() && start < p.listStart() && p.listStart() <= coldStart {
			return p
		}
	}
	return nil
}

// hasMissedList reports whether p's list has missed the list of a live replica, so that p's start time is too early.
func (t *peerTable) hasMissedList(now time.Duration, p *peer) bool {
	return t.missedHolder(now, p.listStart(), p.coldStart()) != nil
}
