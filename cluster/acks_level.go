package cluster

import (
	"cmp"
	"maps"

	"rescind"
	"rescind/cluster/internal/store"
	"rescind/gossip"
)

// This file decides whether enough nodes have stored a record.

// ackLevel is the ack level of one write.
type ackLevel struct {
	ack           rescind.Ack // This is never rescind.AckDefault.
	isNamed       bool        // The call or the policy names the level. Otherwise it is Config.defaultAck.
	isNamedByCall bool        // The call names the level.
}

// levelOf returns the level of a write whose call has passed ack, under the present policy.
func (w *writer) levelOf(ack rescind.Ack) ackLevel {
	level := ackLevel{
		ack:           w.replica.Ack(ack),
		isNamed:       ack != rescind.AckDefault || w.isAckConfigured.Load(),
		isNamedByCall: ack != rescind.AckDefault,
	}

	// In an open cluster (disks without Config.Members), an explicit rescind.AckMajority also waits for a first peer,
	// and for half of the seeds. The default must also work for a single node, and with more seeds than nodes. So at a
	// ready node, the default becomes a number: the peers that make a majority of the disks that this node knows.
	isDefaultMajority := !level.isNamed && level.ack == rescind.AckMajority
	if w.store.WriteMode == store.ModeDisks && isDefaultMajority && w.state.isReady() {
		level.ack = cmp.Or(rescind.Ack(store.MajorityOfDisks(w.state.members())), rescind.AckLocal)
	}
	return level
}

// memberCount is one write's count of the listed members. The mutex of its ackWaiter guards it.
type memberCount struct {
	listed  int                      // This many other members count for ack=all and ack=majority.
	missing map[gossip.Origin]string // The names of those that have not acknowledged yet.

	// The node was still looking for its peers when the write began, so its member list may have been incomplete.
	beganUnready bool

	beganObstructed bool // The store reported an obstacle when the write began.
}

// beginCount notes which members count for w. A member that joins during the call does not count.
func (w *ackWaiter) beginCount() {
	w.listMembers()
	w.beganUnready = !w.state.isReady() && w.state.expectsPeers
	w.beganObstructed = w.state.obstacle(w.level) != ""
}

// listMembers sets w.listed and w.missing from the present member list, and from the acknowledgements so far.
func (w *ackWaiter) listMembers() {
	w.missing = w.state.store.Agreement.Voters(w.level, w.state.ackMembers())
	w.listed = len(w.missing)
	for _, o := range w.origins {
		delete(w.missing, o)
	}
}

// countAck removes the sender of an acknowledgement from the missing members. The caller holds w.mu.
func (w *ackWaiter) countAck(a gossip.PeerAck) {
	delete(w.missing, a.Origin)

	// A member of Config.Members that has never been reached is listed under a placeholder ID, so match the name too.
	if !w.countsListedMembers && len(w.missing) > 0 && w.state.isNamed {
		maps.DeleteFunc(w.missing, func(_ gossip.Origin, name string) bool { return name == a.Name })
	}
}

// isDurable reports whether as many nodes have stored w's record as its level requires. The caller holds w.mu.
func (w *ackWaiter) isDurable() bool {
	switch s := w.state.store; {
	case s.Quorum == nil || w.countsListedMembers: // A shared log has no count of its own.
		return w.isOnListedMembers()
	case s.WriteMode == store.ModeDisks: // The store only adds conditions; see openDisks in package disk.
		return w.isOnListedMembers() && w.isConfirmedByStore()
	default: // Named members and replicas in memory are counted by the protocol.
		return w.isConfirmedByStore()
	}
}

func (w *ackWaiter) isConfirmedByStore() bool {
	return w.state.store.Quorum.Confirms(store.Write{
		Level: w.level, Seq: w.seq, Origins: w.origins, InMemory: w.inMemory, BeganObstructed: w.beganObstructed,
	})
}

// isOnListedMembers counts the level among the members of the member list. The levels "all" and "majority" wait until
// the node is ready, because the list may be incomplete before.
func (w *ackWaiter) isOnListedMembers() bool {
	if !store.DependsOnMembers(w.level) {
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
	acknowledged := w.listed - len(w.missing)
	return acknowledged >= (w.listed+1)/2 // Together with this node, that many are a majority.
}

// obstacle explains, for a receipt, why the node cannot yet confirm a write at this level. It is "" if it can.
func (s *nodeState) obstacle(level rescind.Ack) string {
	if s.store.Quorum == nil {
		return ""
	}
	return s.store.Quorum.Obstacle(level)
}
