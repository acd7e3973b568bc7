package gossip

import (
	"slices"
	"time"

	"rescind/gossip/internal/count"
	"rescind/gossip/internal/wire"
	"rescind/internal/protocol/survey"
)

// A node with Config.Memory must know who else is running. Package count has the rules, and this file connects it to
// the peer table.
type (
	// Survey is what the transports saw when they looked for other nodes.
	Survey = survey.Survey

	// Conditions are the facts that the count needs, and that only the caller knows.
	Conditions = count.Conditions

	// Decisions is the outcome of counting the running nodes.
	Decisions = count.Decisions
)

// SurveyEvery is the interval between two surveys while Decisions.WantsSurvey is true.
const SurveyEvery = count.SurveyEvery

// MemoryList is the part of a Core that serves a list in memory: for a node with Config.Memory, which keeps such a
// list, and for a node with Config.Store, which takes one over.
type MemoryList struct{ core *Core }

// InMemory returns the part of c that serves a list in memory.
func (c *Core) InMemory() MemoryList { return MemoryList{core: c} }

// Decisions returns the outcome of the count at the last Tick. It returns nil without Config.Memory.
func (l MemoryList) Decisions() *Decisions {
	if m, ok := l.core.membership.(*memoryMembership); ok {
		return m.decisions
	}
	return nil
}

// SetConditions replaces the conditions for the next Tick. It has no effect without Config.Memory.
func (l MemoryList) SetConditions(conditions Conditions) {
	if m, ok := l.core.membership.(*memoryMembership); ok {
		m.conditions = conditions
	}
}

// ObserveSurvey takes a survey that has just finished. It has no effect without Config.Memory.
func (l MemoryList) ObserveSurvey(now time.Duration, s Survey) {
	if m, ok := l.core.membership.(*memoryMembership); ok {
		m.count.Observe(now, s)
		m.recount(now)
	}
}

// SurveyTargets returns the peers whose heartbeats arrive, and the peers that a survey should look for.
func (l MemoryList) SurveyTargets(now time.Duration) (reached, missing []Origin) {
	for _, p := range l.core.peers.all() {
		switch {
		case p.hasLeft() || p.liveness.isRemoved():
		case p.isDirectlyReachable(now):
			reached = append(reached, p.origin)
		default:
			missing = append(missing, p.origin)
		}
	}
	return reached, missing
}

// recount runs package count on the current peer table, and stores the outcome in m.decisions. It takes the peers that
// the count has declared gone or forgotten off the member list.
func (m *memoryMembership) recount(now time.Duration) {
	announced := m.count.Standing()
	m.decisions = m.count.Decide(m.countInput(now))

	// A change of AwaitsOlderList triggers no extra heartbeat, because only starting nodes read it. In a list's first
	// minute, every start or stop changes the flag at all replicas.
	announced.AwaitsOlderList = m.decisions.AwaitsOlderList
	if m.count.Standing() != announced {
		m.core.heartbeats.sendBy(now)
	}
	for _, p := range m.peers.all() {
		// A stopped peer stays listed while a live peer has records of it that this node lacks, because the staleness
		// bound must not advance until those records arrive.
		isGone := slices.Contains(m.decisions.Gone, p.origin) && !m.lacksRecordsOf(now, p) && !m.awaitsReportOn(now, p)
		if isGone || slices.Contains(m.decisions.Forgotten, p.origin) {
			m.peers.remove(now, p)
		}
		p.liveness.setSeat(m.count.HasSeat(p.origin), m.count.IsMember(p.origin))
	}
}

// countInput translates the state of this node and of its peers into the input of package count.
func (m *memoryMembership) countInput(now time.Duration) *count.Input {
	c := m.core
	in := &count.Input{
		Conditions: m.conditions, Now: now, Wall: c.wall.at(now), ForgetAfter: c.cfg.ForgetAfter,
		Standalone: c.readiness.isFirstNode(), Witnessed: c.ackGate.isOpen(now), ListStart: m.start,
		WasFrozen: m.wasFrozen(now), Written: c.own.received, HandedOn: m.handedOn,
		Peers: make([]count.Peer, 0, len(m.peers.all())),
		Report: func(reporter, o Origin) (counts, reaches bool) {
			p := m.peers.get(reporter)
			v, isReported := p.current.vector.lookup(o)
			return p.countsForReplicas(v), isReported && v.Age < p.liveness.aliveFor()
		},
	}
	in.Foreign = in.Foreign || c.otherStore.isRecent(now)
	for _, p := range m.peers.all() {
		if p.hasLeft() || p.liveness.isRemoved() {
			continue
		}
		in.Peers = append(in.Peers, count.Peer{
			Origin: p.origin, Name: p.displayName(), Standing: p.standing(), ListStart: p.listStart(), HasStore: p.hasStore(),
			Reached: p.isDirectlyReachable(now), Met: p.admission.isAdmitted(), KnownSince: p.current.enteredAt,
			SeenAt: p.liveness.lastSeen(), MissedAt: p.liveness.lastSeen() + p.liveness.aliveFor(),
			Hears: m.exchangesHeartbeatsWith(now, p), CountsUs: p.current.echo.coversUs(),
			Interval: p.liveness.interval(), EchoedAt: p.current.echo.echoedAt, Acked: p.current.vector.ackedUpTo(),
		})
	}
	return in
}

// countsForReplicas reports whether p counts v's origin as a member, and a node in memory may rely on that. A peer with
// a store takes no surveys, so it counts stopped members for a long time.
func (p *peer) countsForReplicas(v VectorEntry) bool { return v.Counts && !p.hasStore() }

// standing returns what p has announced about its own membership, for the count of running nodes. A node with a store
// holds a list but takes no part in that count. Such a peer is treated as a member that is older than all replicas.
func (p *peer) standing() wire.Standing {
	s := p.current.claims.latestHeartbeat().Standing
	if !s.Counted && p.listStart() != 0 {
		s.Member, s.Since = true, Always
	}
	return s
}

// lacksRecordsOf reports whether a live peer holds records of p that this node lacks.
func (m *memoryMembership) lacksRecordsOf(now time.Duration, p *peer) bool {
	return slices.ContainsFunc(m.peers.all(), func(q *peer) bool {
		return q.alive(now) && !m.peers.holds(q.current.vector.entry(p.origin))
	})
}

// awaitsReportOn reports whether some live peer has last reported on the stopped replica p while p may still have been
// running. That peer may since have received more of p's records, which only its next report will show.
func (m *memoryMembership) awaitsReportOn(now time.Duration, p *peer) bool {
	return slices.ContainsFunc(m.peers.all(), func(q *peer) bool {
		report, hasReport := q.current.vector.lookup(p.origin)
		return q.alive(now) && hasReport && report.Age < p.liveness.interval()
	})
}

// members lists the members. In a minority, it includes those that this node has never met, so that an administrator
// can remove them.
func (m *memoryMembership) members(now time.Duration) []Member {
	members := m.dynamicMembership.members(now)
	for _, p := range m.peers.all() {
		if m.decisions.Minority && p.liveness.isKept() && !p.isMember(now) && !p.isDirectlyReachable(now) {
			members = append(members, p.member(now))
		}
	}
	return members
}
