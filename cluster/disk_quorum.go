package cluster

import (
	"strings"

	"rescind"
)

// openDisks is the membership of disks without Config.Members.
//
// Such a node may not know all members yet, and the members may not know it yet. The protocol decides the second case,
// and gossip.Status.Counted reports the result. A node knows only the members whose messages have reached it, so
// openDisks guarantees two things:
//
//   - After a restart, a node that knows other members confirms no revocation until a peer has answered one of the
//     node's heartbeats. Before that, the peers may not know that the node is running, so they could consider
//     themselves up to date while they lack its records.
//   - An empty or incomplete member list does not satisfy ack=all or ack=majority. Both levels wait until the node is
//     ready and has met a member. For ack=majority, the number of acknowledging peers must also be at least half the
//     number of configured seed addresses.
type openDisks struct {
	*openCluster
	seedMajority int // At least this many peers must acknowledge for ack=majority.
}

func newOpenDisks(n *Node) openDisks {
	m := openDisks{openCluster: newOpenCluster(n)}
	if !n.cfg.Bootstrap { // With Bootstrap, this node may be the first of its cluster.
		m.seedMajority = n.cfg.majorityOfSeeds()
	}
	return m
}

// hasQuorum makes a write that began with an obstacle, or that needs a majority of the seeds, wait until there is no
// obstacle.
func (m openDisks) hasQuorum(w *ackWaiter) bool {
	minPeers := 0
	if w.level == rescind.AckMajority {
		minPeers = m.seedMajority
	}
	isGated := w.beganObstructed || minPeers > 0
	if isGated && m.state.backend.obstacle(w.level) != "" {
		return false
	}
	if len(w.by) < minPeers || !m.openCluster.hasQuorum(w) {
		return false
	}
	return w.inMemory == 0 || m.hasEnoughDisks(w)
}

// hasEnoughDisks reports whether w's level is also met without the replicas in memory.
func (m openDisks) hasEnoughDisks(w *ackWaiter) bool {
	disks := len(w.by) - w.inMemory
	if !dependsOnMembers(w.level) {
		return disks >= int(w.level)
	}

	others := 0
	for _, member := range m.state.members() {
		if m.counts(member) && !member.InMemory {
			others++
		}
	}
	return w.level == rescind.AckAll || disks >= (others+1)/2
}

// majorityOfKnownDisks is the default level of a ready node in an open cluster. A named rescind.AckMajority also waits
// for a first peer, and for half of the seeds. The default must work for a single node too, and with spare seeds.
func (s *nodeState) majorityOfKnownDisks() rescind.Ack {
	others := 0
	for _, m := range s.members() {
		if s.backend.counts(m) && !m.InMemory {
			others++
		}
	}
	if others == 0 {
		return rescind.AckLocal
	}
	return rescind.Ack((others + 1) / 2)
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
