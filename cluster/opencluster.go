package cluster

import (
	"log/slog"
	"strings"
	"time"

	"rescind/follow"
	"rescind/gossip"
)

// membership is the part of a backend that decides who the members are, and when the node has caught up with them. Most
// backends use an openCluster.
type membership interface {
	// counts reports whether the member m counts towards the ack levels "all" and "majority".
	counts(m gossip.Member) bool

	// hasQuorum reports whether as many nodes have stored w's record as its ack level requires. The caller holds w.mu.
	hasQuorum(w *ackWaiter) bool

	// memberList returns the member names to send to followers, including this node's name. If Config.Members is set,
	// listID is a hash of the names. Otherwise listID is 0.
	memberList() (names []string, listID uint64)

	// Only the loop calls the remaining methods. Those above are safe for concurrent use.

	// newCore adds the backend's own settings to cfg, and creates the protocol core.
	newCore(cfg gossip.Config) (*gossip.Core, error)

	// decideReady reports whether the node may be ready, and returns the reasons to show in Status. If the node turns
	// out to have no peer to catch up with, decideReady also marks the node as caught up by setting v.synced.
	decideReady(core *gossip.Core, v *view) (reasons []Reason, ready bool)

	observe(core *gossip.Core, v *view) // observe fills in the backend's own fields of a new view.
	describeCluster(c *follow.Cluster)  // describeCluster adds the traits by which followers recognise the cluster.

	// trackStored notes how far the members have stored this node's records, and reports whether that may change the
	// result of hasQuorum.
	trackStored(core *gossip.Core) (changed bool)
}

// openCluster is the membership of a cluster whose members are the nodes that can reach each other.
//
// A node without a transport is ready as soon as its storage is loaded. Any other node becomes ready in one of three
// ways: it catches up with a peer, it establishes that it is the first node, or it finds no peer within
// Config.JoinTimeout. The last way is open only to a node whose storage was fully synchronised in an earlier run.
type openCluster struct {
	cfg     Config
	state   *nodeState
	network *network
	log     *slog.Logger

	loadedAt     time.Duration // When the storage finished loading. Config.JoinTimeout counts from then.
	warnedNoPeer bool          // The warning about answering checks without having reached a peer has been logged.
}

func newOpenCluster(n *Node) *openCluster {
	return &openCluster{cfg: n.cfg, state: n.state, network: n.network, log: n.log}
}

func (*openCluster) counts(m gossip.Member) bool     { return m.Counts && !m.Left }
func (*openCluster) hasQuorum(w *ackWaiter) bool     { return w.isOnListedMembers() }
func (*openCluster) observe(*gossip.Core, *view)     {}
func (*openCluster) describeCluster(*follow.Cluster) {}
func (*openCluster) trackStored(*gossip.Core) bool   { return false }

func (m *openCluster) memberList() (names []string, listID uint64) {
	names = []string{m.cfg.Name}
	for _, member := range m.state.members() {
		if m.counts(member) {
			names = append(names, member.Name)
		}
	}
	return names, 0
}

func (m *openCluster) newCore(cfg gossip.Config) (*gossip.Core, error) {
	core := gossip.New(cfg, steady(), m.state.nowMillis())
	m.loadedAt = steady()
	return core, nil
}

func (m *openCluster) decideReady(core *gossip.Core, v *view) (reasons []Reason, ready bool) {
	if !m.state.hasPeers {
		core.MarkFirstNode()
		return nil, true
	}
	if reasons := m.excluded(core); reasons != nil {
		return reasons, m.state.isReady()
	}
	state := core.Standing(v.at, m.readinessInput(v))
	if state == gossip.StateFirst && !m.state.isReady() {
		core.MarkFirstNode()
		v.synced = true
		m.log.Info("no other node was found: this is the first node of its cluster", "bootstrap", m.cfg.Bootstrap)
		if alone, _ := m.network.survey(); m.cfg.Bootstrap && !alone {
			m.log.Warn("ready only because cluster.bootstrap is set: if other members are running but unreachable, " +
				"this node accepts the tokens that they have revoked; remove cluster.bootstrap after the first start")
		}
	}
	if state == gossip.StateOwnDisk && !m.warnedNoPeer {
		m.warnedNoPeer = true
		m.log.Warn("no peer reached within the join timeout: serving from this node's own disk, "+
			"with unknown staleness", "timeout", m.cfg.JoinTimeout)
	}
	if reason := m.reasonFor(state); reason.Kind != "" {
		reasons = []Reason{reason}
	}
	return reasons, state.Ready()
}

// excluded returns a reason if the peers have a static member list that does not include this node, or nil.
func (m *openCluster) excluded(core *gossip.Core) []Reason {
	others := core.Named().NamedElsewhere()
	if others == nil {
		return nil
	}
	return []Reason{because(ReasonNotNamed,
		"the members of this cluster are %s, and %s is not one of them: set cluster.follow (in Go: package follower)",
		strings.Join(others, ","), m.cfg.Name)}
}

// readinessInput collects the facts that the core needs to decide readiness but cannot learn from messages.
func (m *openCluster) readinessInput(v *view) gossip.ReadinessInput {
	input := gossip.ReadinessInput{
		Waited:    v.at-m.loadedAt >= m.cfg.JoinTimeout && m.network.seedsTried(),
		Bootstrap: m.cfg.Bootstrap,
		OwnDisk:   m.state.currentPolicy().ServeStale,
	}
	input.Nobody, input.Foreign = m.network.survey()
	return input
}

// reasonFor describes a readiness state to the operator. It returns the zero Reason if there is nothing to report.
func (m *openCluster) reasonFor(s gossip.State) Reason {
	switch s {
	case gossip.StateSynced, gossip.StateFirst:
		return Reason{}
	case gossip.StateSynchronising:
		if m.state.isReady() {
			return because(ReasonSynchronising, "synchronising with a peer that was met after this node became ready")
		}
		return because(ReasonSynchronising, "synchronising with a peer; the node stays unready until this completes")
	case gossip.StateFull:
		return because(ReasonNoRoom, "the cluster has reached cluster.max-members and ignores this node: run it as a "+
			"follower with cluster.follow, or start fewer members (in Go: cluster.Config.MaxMembers, package follower)")
	case gossip.StateForeign:
		return because(ReasonForeignKey,
			"a peer uses a different key: compare cluster.key-file, cluster.transport-keys-file and cluster.name on all "+
				"nodes (in Go: cluster.Config.Key, TransportKeys and Cluster)")
	case gossip.StateLooking:
		return because(ReasonLooking, "looking for a peer")
	case gossip.StateEmpty:
		return because(ReasonEmpty,
			"no peer reached, and this node's data directory is empty or incomplete; an unreachable seed may hold "+
				"revocations that are missing here. If this is the first node of a new cluster, set cluster.bootstrap: true "+
				"for this start only. If gossip.join is a DNS name, it must also list nodes that are not ready yet "+
				"(in Go: cluster.Config.Bootstrap, Config.Gossip.Join)")
	case gossip.StateOwnDiskOnly:
		return because(ReasonNoPeer, "no peer reached; this node has only the revocations on its own disk, and "+
			"checks.on-stale is not serve (in Go: cluster.Config.ServeStale)")
	default:
		return because(ReasonNoPeer,
			"no peer reached; this node has only the revocations on its own disk, its staleness is unknown, and it "+
				"deletes no expired revocation until a peer confirms its clock")
	}
}
