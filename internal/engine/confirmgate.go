package engine

import (
	"rescind"
	"rescind/gossip"
)

// confirmGate decides whether enough nodes have stored a record. It counts the members of the member list itself, and
// leaves any other quorum to the backend. A confirmGate is immutable and safe for concurrent use.
type confirmGate struct {
	state        *nodeState
	rules        backend
	expectsPeers bool // The configuration names seeds or a NATS server, so other members probably exist.
}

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

// begin notes which members count for w. A member that joins during the call does not count.
func (g confirmGate) begin(w *ackWaiter) {
	g.listMembers(w)
	w.beganUnready = !g.state.isReady() && g.expectsPeers
	w.beganObstructed = g.rules.obstacle(w.level) != ""
}

func (g confirmGate) listMembers(w *ackWaiter) {
	w.missing = g.rules.ackMembers(w.level)
	w.listed = len(w.missing)
	for _, o := range w.origins {
		delete(w.missing, o)
	}
}

// isDurable reports whether as many nodes have stored w's record as its plan requires. The caller holds w.mu.
func (g confirmGate) isDurable(w *ackWaiter) bool {
	if w.quorum == listedMembers {
		return g.isOnListedMembers(w)
	}
	return g.rules.hasQuorum(w)
}

func (g confirmGate) isOnListedMembers(w *ackWaiter) bool {
	if !dependsOnMembers(w.level) {
		return len(w.by) >= int(w.level) // rescind.AckLocal is negative.
	}

	if w.beganUnready {
		if !g.state.isReady() {
			return false
		}
		g.listMembers(w)
	}
	if w.level == rescind.AckAll {
		return len(w.missing) == 0
	}
	return w.listed-len(w.missing) >= (w.listed+1)/2
}
