package cluster

import (
	"strings"

	"rescind"
)

// ackGate delays the confirmation of a revocation in two cases: this node may not know all members yet, or the members
// may not know this node yet.
//
// In an open cluster, a node knows only the members that it has heard from. The gate therefore guarantees two things:
//
//   - After a restart, the node acknowledges nothing until a peer has answered one of its heartbeats. Before that, the
//     peers may not know that this node is running, so their staleness bounds would ignore its records.
//   - An empty or incomplete member list does not satisfy ack=all or ack=majority. Both levels wait until the node is
//     ready and has met a member. For ack=majority, the number of acknowledging peers must also be at least half the
//     number of configured seed addresses.
//
// An ackGate is immutable and safe for concurrent use.
type ackGate struct {
	state        *nodeState
	expectsPeers bool // The configuration names seeds or a NATS server, so other members probably exist.
	bootstrap    bool // Config.Bootstrap is set: this node may be the first of its cluster.
	seedMajority int  // The minimum number of peers that must acknowledge for ack=majority.
}

func newAckGate(cfg Config, state *nodeState) ackGate {
	g := ackGate{state: state, expectsPeers: cfg.expectsPeers(), bootstrap: cfg.Bootstrap}
	if state.traits.acksNeedEcho && !cfg.Bootstrap {
		g.seedMajority = cfg.majorityOfSeeds()
	}
	return g
}

// dependsOnMembers reports whether the number of acknowledgements that ack needs depends on the member list.
func dependsOnMembers(ack rescind.Ack) bool {
	return ack == rescind.AckAll || ack == rescind.AckMajority
}

// guard makes the waiter w stricter. Besides its usual acknowledgements, w then waits until blockedBy reports no
// obstacle. For ack=all and ack=majority, w also waits until this node knows enough peers.
func (g ackGate) guard(w *ackWaiter, ack rescind.Ack) {
	if dependsOnMembers(ack) && !g.state.isReady() && g.expectsPeers {
		w.need = g.countOnceReady(ack)
	}
	minPeers := 0
	if ack == rescind.AckMajority {
		minPeers = g.seedMajority
	}
	if g.blockedBy(ack) == "" && minPeers == 0 {
		return
	}
	enough := w.need
	w.need = func(w *ackWaiter) bool { return g.blockedBy(ack) == "" && len(w.by) >= minPeers && enough(w) }
}

// countOnceReady returns the condition for ack=all or ack=majority on a node that is still looking for its peers. The
// condition is false until the node is ready, and then uses the member list of that moment.
func (g ackGate) countOnceReady(ack rescind.Ack) func(*ackWaiter) bool {
	return func(w *ackWaiter) bool {
		if !g.state.isReady() {
			return false
		}
		w.missing = g.state.ackMembers()
		others := len(w.missing)
		for _, o := range w.origins {
			delete(w.missing, o)
		}
		if ack == rescind.AckAll {
			return len(w.missing) == 0
		}
		return others-len(w.missing) >= (others+1)/2
	}
}

// blockedBy explains why the node cannot yet confirm a revocation at the acknowledgement level in the parameter ack.
// The text is meant for a receipt. It is empty if nothing prevents the confirmation.
func (g ackGate) blockedBy(ack rescind.Ack) string {
	v := g.state.latest()
	mustMeetPeer := g.expectsPeers && !g.bootstrap
	switch {
	case !g.state.traits.acksNeedEcho || v == nil:
		return ""
	case !v.counted:
		return "no current member has answered this node since it started, so the cluster does not count its " +
			"acknowledgements yet"
	case dependsOnMembers(ack) && mustMeetPeer && !v.metPeer:
		return "this node has not met another member yet, so it cannot confirm ack all or majority"
	default:
		return ""
	}
}

// majorityOfSeeds returns how many peers form a majority together with this node, assuming that the cluster has one
// member for each seed. DNS seeds are left out, because they stand for an unknown number of nodes.
func (c Config) majorityOfSeeds() int {
	if c.Gossip == nil {
		return 0
	}
	seeds := map[string]bool{}
	for _, s := range c.Gossip.Join {
		if !strings.HasPrefix(s, "dns") || !strings.Contains(s, "+") {
			seeds[s] = true
		}
	}
	return len(seeds) / 2
}
