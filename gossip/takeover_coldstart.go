package gossip

import (
	"time"

	"rescind"
)

// A store starts cold if it becomes ready without meeting a holder of the list, whether it is new or restarts. The
// store's start time then rests on the assumption that no list in memory was running. That moment is the cold start of
// the store's list. Heartbeats carry it, and every store or replica that copies the list inherits it.
//
// A list in memory that had started by that time disproves the assumption: the store has missed that list. This is the
// one case in which the later of two start times wins among replicas.

func (p *peer) coldStart() rescind.Millis { return p.current.claims.latestHeartbeat().ColdStart() }

// misses reports whether the list with start and coldStart has missed the list whose start time is otherStart.
func misses(start, coldStart, otherStart rescind.Millis) bool {
	return start < otherStart && otherStart <= coldStart
}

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
