package cluster

import (
	"slices"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/gossip"
	"rescind/internal/rules"
)

// memoryMode is the mode of an open cluster whose nodes have Config.Memory.
//
// The protocol core decides when the node holds a list, and when it is alone. memoryMode provides the censuses that the
// core needs for that, and makes the node ready once the list's start time has come.
type memoryMode struct {
	*openMode
	census *censusTaker

	listStart rescind.Millis // The start time that was logged last.
	handedOn  uint64         // Peers have acknowledged this node's records up to this sequence number.
}

func (m *memoryMode) newCore(cfg gossip.Config, set *filter.Set) (*gossip.Core, error) {
	cfg.Memory = &gossip.Memory{EmptyUntil: rescind.MillisOf(m.cfg.Memory.EmptyUntil)}
	core, err := m.openMode.newCore(cfg, set)
	if err == nil && m.cfg.isStandalone() {
		core.MarkFirstNode()
	}
	return core, err
}

// requireAcks makes a call of Revoke wait for live replicas. A replica that is alone confirms a record by itself, unless
// the caller has asked for several peers.
func (m *memoryMode) requireAcks(w *ackWaiter, ack rescind.Ack) {
	enough := w.need
	if dependsOnMembers(ack) {
		enough = m.gate.countOnceReady(ack)
	}
	w.need = func(w *ackWaiter) bool {
		v := m.state.latest()
		switch {
		case !v.counted:
			return false
		case ack != rescind.AckLocal && len(w.by) == 0:
			return v.alone && ack <= rules.AckInMemory
		}
		return enough(w)
	}
}

func (m *memoryMode) decideReady(core *gossip.Core, v *view) (reasons []Reason, ready bool) {
	obstacle := m.census.exchange(core, v.at)
	v.listStart, v.alone = core.ListStart(), m.cfg.isStandalone() || core.Alone(v.at)
	v.awaitsSuccessor = m.awaitsSuccessor(v)
	if v.listStart == 0 {
		return []Reason{m.whyNoList(core, v, obstacle)}, false
	}
	m.logListStart(v.listStart)
	now := m.state.now()
	if !m.state.isReady() && rescind.MillisOf(now) < v.listStart {
		return []Reason{{ReasonLoading, "waiting for the start time of the revocation list"}}, false
	}
	if until := m.cfg.Memory.EmptyUntil; now.Before(until) {
		reasons = append(reasons, because(ReasonEmptyUntil, "store.empty-until is set: until %s, a restart of all "+
			"replicas undoes logouts", until.UTC().Format(time.RFC3339)))
	}
	return reasons, true
}

// whyNoList explains why this node holds no list yet. obstacle is the error of the last census, or nil.
func (m *memoryMode) whyNoList(core *gossip.Core, v *view, obstacle error) Reason {
	_, foreign := m.network.survey()
	switch state := core.Standing(v.at, gossip.ReadinessInput{}); {
	case state == gossip.StateFull:
		return because(ReasonNoRoom, "the cluster has reached cluster.max-members and ignores this replica: start fewer "+
			"replicas, or raise cluster.max-members")
	case slices.ContainsFunc(v.members, holdsList):
		return m.reasonFor(gossip.StateSynchronising)
	case foreign:
		return m.reasonFor(gossip.StateForeign)
	case obstacle != nil:
		return because(ReasonNoList, "no replica with a revocation list was found, but one may exist: %v", obstacle)
	}
	return m.reasonFor(gossip.StateLooking)
}

func holdsList(m gossip.Member) bool { return m.Alive && m.Synced }

// awaitsSuccessor reports whether stopping now would lose something that a peer may still take over: the list, if all
// live peers are starting, or records of this node that no peer has acknowledged.
func (m *memoryMode) awaitsSuccessor(v *view) bool {
	for _, peer := range v.members {
		m.handedOn = max(m.handedOn, peer.Acked)
	}
	onlyHolder := v.listStart != 0 && v.live > 0 && !slices.ContainsFunc(v.members, holdsList)
	return onlyHolder || m.handedOn < v.durable && !v.alone
}

func (m *memoryMode) logListStart(start rescind.Millis) {
	switch {
	case start == m.listStart:
	case start == gossip.Always:
		m.log.Info("holding a revocation list without a start time: no token is refused because of its age")
	default:
		m.log.Info("holding a revocation list: tokens issued before its start are refused", "start", start.Time())
	}
	m.listStart = start
}
