package engine

import (
	"strings"

	"rescind"
)

// confirmGate delays the confirmation of a revocation in two cases: this node may not know all members yet, or the
// members may not know this node yet. The protocol decides the second case, and gossip.Core.Counted reports the result.
//
// In an open cluster (one without Config.Members), a node knows only the members whose messages have reached it. The
// gate therefore guarantees two things:
//
//   - After a restart, a node that knows other members confirms no revocation until a peer has answered one of the
//     node's heartbeats. Before that, the peers may not know that the node is running, so they could consider
//     themselves up to date while they lack its records.
//   - An empty or incomplete member list does not satisfy ack=all or ack=majority. Both levels wait until the node is
//     ready and has met a member. For ack=majority, the number of acknowledging peers must also be at least half the
//     number of configured seed addresses.
//
// A confirmGate is immutable and safe for concurrent use.
type confirmGate struct {
	state        *nodeState
	expectsPeers bool // The configuration names seeds or a NATS server, so other members probably exist.
	bootstrap    bool // Config.Bootstrap is set: this node may be the first of its cluster.
	seedMajority int  // The minimum number of peers that must acknowledge for ack=majority.
}

func newConfirmGate(cfg Config, state *nodeState) confirmGate {
	g := confirmGate{state: state, expectsPeers: cfg.expectsPeers(), bootstrap: cfg.Bootstrap}
	if state.traits.acksNeedEcho && !cfg.Bootstrap {
		g.seedMajority = cfg.majorityOfSeeds()
	}
	return g
}

// dependsOnMembers reports whether the number of acknowledgements that ack needs depends on the member list.
func dependsOnMembers(ack rescind.Ack) bool {
	return ack == rescind.AckAll || ack == rescind.AckMajority
}

// guard adds the gate's conditions to w, which tracks one call of Revoke. Besides collecting its usual
// acknowledgements, the call must then wait until g.blockedBy reports no obstacle. For ack=all and ack=majority, the
// call also waits until this node knows enough peers.
func (g confirmGate) guard(w *ackWaiter, ack rescind.Ack) {
	if dependsOnMembers(ack) && !g.state.isReady() && g.expectsPeers {
		w.need = g.countOnceReady(ack)
	}

	if ack != rescind.AckLocal && !g.state.traits.sharedStorage {
		enough := w.need
		w.need = func(w *ackWaiter) bool { return enough(w) && (w.inMemory == 0 || g.hasEnoughDisks(w, ack)) }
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

// hasEnoughDisks reports whether the level ack is also met without the replicas in memory.
func (g confirmGate) hasEnoughDisks(w *ackWaiter, ack rescind.Ack) bool {
	disks := len(w.by) - w.inMemory
	if !dependsOnMembers(ack) {
		return disks >= int(ack)
	}

	v := g.state.latest()
	others := 0
	for _, m := range v.members {
		if v.counts(m) && !m.InMemory {
			others++
		}
	}
	return ack == rescind.AckAll || disks >= (others+1)/2
}

// countOnceReady returns a function that reports whether enough peers have acknowledged a record for ack=all or
// ack=majority. It is meant for a node that is still looking for its peers, whose member list may be incomplete. The
// function returns false until the node is ready, and then compares the acknowledgements with the current member list.
func (g confirmGate) countOnceReady(ack rescind.Ack) func(*ackWaiter) bool {
	return func(w *ackWaiter) bool {
		if !g.state.isReady() {
			return false
		}
		w.missing = g.state.ackMembersFor(ack)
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
func (g confirmGate) blockedBy(ack rescind.Ack) string {
	v := g.state.latest()
	mustMeetPeer := g.expectsPeers && !g.bootstrap
	switch {
	case !g.state.traits.acksNeedEcho || v == nil:
		return ""
	case v.count != nil:
		return v.count.Obstacle(ack)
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
// member for each seed. A seed is an address in Gossip.Join. DNS seeds are left out, because each stands for an unknown
// number of nodes.
func (c Config) majorityOfSeeds() int {
	if c.Gossip == nil {
		return 0
	}
	seeds := map[string]bool{}
	for _, s := range c.Gossip.Join {
		isDNS := strings.HasPrefix(s, "dns") && strings.Contains(s, "+")
		if !isDNS {
			seeds[s] = true
		}
	}
	return len(seeds) / 2
}
