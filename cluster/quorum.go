package cluster

import (
	"rescind"
	"rescind/gossip"
)

// This file decides whether enough nodes have stored a record. It counts the quorum listedMembers, and the backend
// counts every other quorum.

// dependsOnMembers reports whether the number of acknowledgements that ack needs depends on the member list.
func dependsOnMembers(ack rescind.Ack) bool {
	return ack == rescind.AckAll || ack == rescind.AckMajority
}

// quorumCount is one write's state for the count of its quorum. The mutex of its ackWaiter guards it.
type quorumCount struct {
	listed  int                      // This many other members count for ack=all and ack=majority.
	missing map[gossip.Origin]string // The names of those that have not acknowledged yet.

	// The node was still looking for its peers when the write began, so its member list may have been incomplete.
	beganUnready bool

	beganObstructed bool // The backend reported an obstacle when the write began.
}

// beginCount notes which members count for w. A member that joins during the call does not count.
func (w *ackWaiter) beginCount() {
	w.listMembers()
	w.beganUnready = !w.state.isReady() && w.state.expectsPeers
	w.beganObstructed = w.state.backend.obstacle(w.level) != ""
}

func (w *ackWaiter) listMembers() {
	w.missing = w.state.backend.ackMembers(w.level)
	w.listed = len(w.missing)
	for _, o := range w.origins {
		delete(w.missing, o)
	}
}

// isDurable reports whether as many nodes have stored w's record as its plan requires. The caller holds w.mu.
func (w *ackWaiter) isDurable() bool {
	if w.quorum == listedMembers {
		return w.isOnListedMembers()
	}
	return w.state.backend.hasQuorum(w)
}

func (w *ackWaiter) isOnListedMembers() bool {
	if !dependsOnMembers(w.level) {
		return len(w.by) >= int(w.level) // rescind.AckLocal is negative.
	}

	if w.beganUnready {
		if !w.state.isReady() {
			return false
		}
		w.listMembers()
	}
	if w.level == rescind.AckAll {
		return len(w.missing) == 0
	}
	return w.listed-len(w.missing) >= (w.listed+1)/2
}
