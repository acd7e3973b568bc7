package cluster

import (
	"slices"

	"rescind/gossip"
	"rescind/internal/base/defaults"
)

// This file has the rules by which the nodes that share a log catch up. That log is a database, or a JetStream stream.
// It holds every acknowledged record, so a node may become ready by reading it even if no peer is running.

// logSettleTime is how long a node without peers keeps reading the shared log before it becomes ready. Within this time
// every running node writes a progress marker to the log. A marker says how many records its node has written, so the
// reader can tell whether the log has lost any.
const logSettleTime = 3 * defaults.MarkEvery

// noteRead reports to the core how far this node has read each member's records, if there is a shared log.
func (m *catchUp) noteRead(core *gossip.Core) {
	if m.shared == nil {
		return
	}
	positions, asOf := m.shared.Held()
	m.readAsOf = max(m.readAsOf, asOf)
	held := make(map[gossip.Origin]gossip.Position, len(positions))
	for o, at := range positions {
		held[gossip.Origin(o)] = at
	}
	core.SharedLog().ReportRead(steady(), asOf, held)
}

func (m *catchUp) decideWithLog(core *gossip.Core, v *view) ([]Reason, bool) {
	if reasons := m.excluded(core); reasons != nil {
		return reasons, m.state.isReady()
	}
	if !m.readyFromLog && m.logSuffices(v) {
		m.relyOnLog(core)
	}
	switch {
	case m.readyFromLog:
		v.Synced = true
		return nil, true
	case !v.Synced && !m.shared.Intact():
		return []Reason{{Kind: ReasonStoreLost, Text: "the stream of revocations has lost records that running nodes " +
			"wrote; one of those nodes is writing them back"}}, false
	}
	return m.decideAmongPeers(core, v)
}

// relyOnLog makes the node ready without a peer.
func (m *catchUp) relyOnLog(core *gossip.Core) {
	if !m.readyFromLog {
		m.readyFromLog = true
		core.MarkFirstNode()
	}
}

// logSuffices reports whether reading the shared log has given this node every acknowledged record. Three conditions
// are required: the node has read the log for long enough, the log has lost no records, and no peer is reachable. A
// reachable peer could have records that the log lacks. If the log is still empty, the node also waits for
// Config.JoinTimeout, because a peer with records on its own disk may still appear.
func (m *catchUp) logSuffices(v *view) bool {
	wait := logSettleTime
	if m.shared.Blank() {
		wait = max(wait, m.cfg.JoinTimeout)
	}
	reachesPeer := slices.ContainsFunc(v.Members, func(p gossip.Member) bool { return p.Alive && p.Echoes })
	return m.readAsOf >= m.loadedAt+wait && !reachesPeer && m.shared.Intact()
}
