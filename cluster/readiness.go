package cluster

import (
	"strings"
	"time"

	"rescind/gossip"
)

// foreignFor is for how long somebody with another key counts as being there. A
// node that takes part sends, or is tried, every few seconds.
const foreignFor = time.Minute

// decideReady returns what an operator should know, and whether the node may be ready. Only an outdated node can
// take readiness away from a running node.
func (l *loop) decideReady(v *view) (reasons []Reason, ready bool) {
	if reasons := l.awaitOutdated(v); reasons != nil {
		if l.node.ready.Swap(false) {
			l.node.log.Warn("no longer ready: " + reasons[0].Text)
		}
		v.synced = false
		return reasons, false
	}
	listening := l.listensForOutdated(v)
	reasons, ready = l.decideByPeers(v)
	if ready && listening {
		v.synced = false
		return []Reason{because(ReasonLooking, "listening for further peers")}, false
	}
	return reasons, ready
}

// decideByPeers decides readiness from the nodes that speak this node's protocol. Core.Standing makes the decision,
// and surroundings supplies the facts that the core cannot know.
func (l *loop) decideByPeers(v *view) (reasons []Reason, ready bool) {
	if l.node.named() {
		return l.namedReady(v)
	}
	if l.node.cfg.alone() {
		l.core.Found()
		return nil, true
	}
	if others := l.core.NamedElsewhere(); others != nil {
		return []Reason{because(ReasonNotNamed,
			"the members of this cluster are %s, and %s is not one of them: set cluster.follow",
			strings.Join(others, ","), l.node.cfg.Name)}, l.node.ready.Load()
	}
	if l.node.shared != nil {
		switch {
		case l.readFromLog(v):
			return nil, true
		case !v.synced && !l.node.shared.Whole():
			return []Reason{
				{ReasonStoreLost,
					"the stream of revocations has lost records that running nodes wrote; one of those nodes is writing them " +
						"back"},
			}, false
		}
	}
	state := l.core.Standing(v.at, l.surroundings(v))
	if state == gossip.StateFirst && !l.node.ready.Load() {
		l.core.Found()
		v.synced = true
		l.node.log.Info("no other node was found: this is the first node of its cluster", "bootstrap", l.node.cfg.Bootstrap)
	}
	if state == gossip.StateOwnDisk && !l.warned {
		l.warned = true
		l.node.log.Warn("no peer reached within the join timeout: serving from this node's own disk, "+
			"with unknown staleness", "timeout", l.node.cfg.JoinTimeout)
	}
	if reason := l.reasonFor(state); reason.Kind != "" {
		reasons = []Reason{reason}
	}
	return reasons, state.Ready()
}

// reasonFor says a state in words. The zero Reason says that there is nothing to say.
func (l *loop) reasonFor(s gossip.State) Reason {
	switch s {
	case gossip.StateSynced, gossip.StateFirst:
		return Reason{}
	case gossip.StateSynchronising:
		if l.node.ready.Load() {
			return because(ReasonSynchronising, "synchronising with a peer that was met after this node became ready")
		}
		return because(ReasonSynchronising, "synchronising with a peer; the node stays unready until this completes")
	case gossip.StateFull:
		return because(ReasonNoRoom, "the cluster has reached cluster.max-members and ignores this node: run it as a "+
			"follower with cluster.follow, or start fewer members")
	case gossip.StateForeign:
		return because(ReasonForeignKey,
			"a peer uses a different key: compare cluster.key-file, cluster.transport-keys-file and cluster.name on all "+
				"nodes")
	case gossip.StateLooking:
		return because(ReasonLooking, "looking for a peer")
	case gossip.StateEmpty:
		return because(ReasonEmpty,
			"no peer reached, and this node's data directory is empty or incomplete; an unreachable seed may hold "+
				"revocations that are missing here. If this is the first node of a new cluster, set cluster.bootstrap: true")
	case gossip.StateOwnDiskOnly:
		return because(ReasonNoPeer, "no peer reached; this node has only the revocations on its own disk, and "+
			"checks.on-stale is reject")
	default:
		return because(ReasonNoPeer,
			"no peer reached; this node has only the revocations on its own disk, its staleness is unknown, and it "+
				"deletes no expired revocation until a peer confirms its clock")
	}
}

// surroundings is what this node knows beside messages.
func (l *loop) surroundings(v *view) gossip.Surroundings {
	s := gossip.Surroundings{
		Waited:    v.at-l.loaded >= l.node.cfg.JoinTimeout && (l.node.gossip == nil || l.node.gossip.SeedsTried()),
		Bootstrap: l.node.cfg.Bootstrap,
		OwnDisk:   !l.node.policy.Load().RejectStale,
	}
	other := time.Duration(l.node.lastOther.Load())
	s.Nobody = other == 0 // one of another version is somebody
	foreign := time.Unix(0, l.node.lastForeign.Load())
	for _, c := range l.node.transports {
		st := c.Status()
		s.Nobody = s.Nobody && st.Alone
		if st.ForeignAt.After(foreign) {
			foreign = st.ForeignAt
		}
	}
	s.Foreign = time.Since(foreign) < foreignFor
	return s
}

func (l *loop) becomeReady() {
	if l.node.ready.Load() || l.node.alive.Err() != nil {
		return
	}
	l.node.ready.Store(true)
	if l.node.alive.Err() != nil {
		l.node.ready.Store(false) // it ended meanwhile, see terminate
		return
	}
	if !l.wasReady {
		l.wasReady = true
		close(l.node.readyCh)
	}
	l.node.acks.Again()
	l.node.log.Info("ready", "revocations", l.node.set.Len())
}
