package disk

import (
	"strings"

	"rescind/cluster/internal/store"
	"rescind/gossip"

	"rescind"
)

// openDisks is the store.Agreement and the store.Quorum of disks without Config.Members.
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
	disks
	seedMajority int // At least this many peers must acknowledge for ack=majority.
}

func newOpenDisks(base disks) *openDisks {
	m := &openDisks{disks: base}
	if !m.cfg.Bootstrap { // With Bootstrap, this node may be the first of its cluster.
		m.seedMajority = majorityOf(m.cfg.Seeds)
	}
	return m
}

func (m *openDisks) Start(cfg gossip.Config) (*gossip.Core, error) { return m.cfg.NewCore(cfg), nil }
func (*openDisks) Track(*gossip.Core) bool                         { return false }

func (*openDisks) Ready(*gossip.Core, *store.View) store.Readiness {
	return store.Readiness{Verdict: store.AfterCatchingUp}
}

func (*openDisks) Observe(core *gossip.Core, v *store.View) store.Standing {
	return store.StandingAmongPeers(core, v.At)
}

// Confirms adds to the member's own count of its listed members. It makes a write that began with an obstacle, or that
// needs a majority of the seeds, wait until there is no obstacle.
func (m *openDisks) Confirms(w store.Write) bool {
	minPeers := 0
	if w.Level == rescind.AckMajority {
		minPeers = m.seedMajority
	}
	isGated := w.BeganObstructed || minPeers > 0
	if isGated && m.Obstacle(w.Level) != "" {
		return false
	}
	if len(w.Origins) < minPeers {
		return false
	}
	return w.InMemory == 0 || m.hasEnoughDisks(w)
}

// hasEnoughDisks reports whether w's level is also met without the replicas in memory.
func (m *openDisks) hasEnoughDisks(w store.Write) bool {
	acks := len(w.Origins) - w.InMemory
	if !store.DependsOnMembers(w.Level) {
		return acks >= int(w.Level)
	}
	return w.Level == rescind.AckAll || acks >= store.MajorityOfDisks(m.member.Members())
}

// majorityOf returns how many peers form a majority together with this node, assuming that the cluster has one member
// for each seed. DNS seeds are left out, because each stands for an unknown number of nodes.
func majorityOf(seeds []string) int {
	addresses := map[string]bool{}
	for _, s := range seeds {
		isDNS := strings.HasPrefix(s, "dns") && strings.Contains(s, "+")
		if !isDNS {
			addresses[s] = true
		}
	}
	return len(addresses) / 2
}
