package gossip

import (
	"time"

	"rescind"
	"rescind/gossip/internal/wire"
)

// A store starts cold if it becomes ready without taking over a list from memory, whether it is new or restarts. The
// store's start time then rests on the assumption that no list in memory was running. Heartbeats therefore carry the
// time of the cold start, and a node that copies the store's list announces that time too.
//
// A list in memory that had started by that time disproves the assumption: the store has missed that list. This is the
// one case in which the later of two start times wins among replicas.

func (p *peer) coldStart() rescind.Millis { return wire.ColdStart(p.current.claims.latestHeartbeat()) }

// misses reports whether a list with the given start time and cold start has missed a list that started at other.
func misses(start, coldStart, other rescind.Millis) bool { return start < other && other <= coldStart }

// missedHolder returns a live replica in memory whose list started after start and no later than coldStart, or nil.
func (t *peerTable) missedHolder(now time.Duration, start, coldStart rescind.Millis) *peer {
	if coldStart == 0 {
		return nil
	}
	for _, p := range t.all() {
		if p.alive(now) && p.isInMemory() && misses(start, coldStart, p.listStart()) {
			return p
		}
	}
	return nil
}

// hasMissedList reports whether p's list has missed the list of a live replica, so that p's start time is too early.
func (t *peerTable) hasMissedList(now time.Duration, p *peer) bool {
	return t.missedHolder(now, p.listStart(), p.coldStart()) != nil
}
