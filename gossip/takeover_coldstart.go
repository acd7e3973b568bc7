package gossip

import (
	"time"

	"rescind"
)

// A node with storage, new or restarted, may become ready without meeting any node that holds the revocation list. It
// then assumes that no replicas in memory are running with a list of their own. The time at which it makes that
// assumption is called the cold start of its list. Heartbeats carry that time, and every node that copies the list
// inherits it.
//
// The assumption was wrong if a list in memory turns up that started after the stored list's start time, but no later
// than the cold start. The stored list has then missed the list in memory, and its own start time is too early. This is
// the one case in which replicas prefer the later of two start times.

func (p *peer) coldStart() rescind.Millis { return p.current.claims.latestHeartbeat().ColdStart() }

// misses reports whether a list has missed another one, whose start time is otherStart. start and coldStart are the
// first list's start time and cold start.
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
