package named

import (
	"fmt"
	"slices"
	"time"

	"rescind/gossip/internal/quorum"
	"rescind/gossip/internal/wire"
)

// Members applies the rules of named members at one node. It is not safe for concurrent use.
type Members struct {
	host Host

	// Each part depends only on the parts above it.
	state    *memberState     // the durable member list and incarnations
	roster   *roster          // which process holds which name
	rollback *rollbackCheck   // whether a data directory is an old copy
	tally    *tally           // what the majorities prove
	reconfig *reconfiguration // changes of the member list
	election *election        // the bootstrap of a new cluster
	recovery *recovery        // how a new data directory becomes intact
}

// New resumes from the stored state in cfg. It calls no method of host.
func New(host Host, cfg Config) *Members {
	m := &Members{host: host, state: newMemberState(cfg)}
	m.roster = newRoster(host, m.state)
	m.rollback = newRollbackCheck(host, cfg, m.state, m.roster)
	m.tally = &tally{host: host, epoch: cfg.Epoch, state: m.state, rollback: m.rollback}
	m.reconfig = &reconfiguration{host: host, state: m.state, roster: m.roster, rollback: m.rollback, tally: m.tally}
	m.election = &election{
		host: host, state: m.state, roster: m.roster, started: cfg.Started, freshID: cfg.Membership.Fresh,
	}
	m.recovery = &recovery{
		host: host, state: m.state, roster: m.roster, rollback: m.rollback, tally: m.tally,
		reconfig: m.reconfig, election: m.election, bootstrap: cfg.Membership.Bootstrap,
	}

	m.state.onChange = m.tally.invalidate
	m.state.configure(cfg.Membership.Names)
	return m
}

// Accepts reports whether the heartbeat b may come from a member. The host must ignore any other heartbeat.
func (m *Members) Accepts(now time.Duration, b *wire.Heartbeat) bool { return m.roster.accepts(now, b) }

// IsRecorded reports whether this node knows p's data directory as the current holder of p's member name.
func (m *Members) IsRecorded(p Peer) bool { return m.state.isRecorded(p) }

// IsVoter reports whether this node counts towards majorities.
func (m *Members) IsVoter() bool { return m.rollback.isVoter() }

// MayEcho reports whether this node may confirm (echo) p's heartbeats. It may not while p's name has a new data
// directory and this node has not stored that fact, because p would derive a staleness bound from the echo.
func (m *Members) MayEcho(p Peer) bool {
	return m.state.pending.Known[p.Name()] == m.state.persisted.Known[p.Name()]
}

// CapVector lowers the version vector of an outgoing heartbeat, for as long as peers check this node for a rollback.
func (m *Members) CapVector(vector []wire.VectorEntry) {
	if m.rollback.isPending() {
		m.rollback.lowerToStartup(vector)
	}
}

// MemberConfig returns what this node announces in its heartbeats and acknowledgements.
func (m *Members) MemberConfig() *wire.MemberConfig {
	stored := &m.state.persisted
	r := &wire.MemberConfig{
		Cluster: stored.Cluster, List: stored.List, Caught: stored.Caught,
		Intact: stored.Intact && m.state.pending.Intact, Cleared: m.rollback.isPassDurable(),
		HasDynamicRecords: stored.HasDynamicRecords,
		Bootstrap:         m.recovery.mayBootstrap(), Number: stored.Number, Vote: stored.Vote, Skipped: stored.Skipped,
	}
	for _, name := range quorum.New(stored.Names, stored.Before).Names() {
		p := m.roster.peerNamed(name)
		r.Entries = append(r.Entries, wire.Entry{
			Name: name, InList: slices.Contains(stored.Names, name), InBefore: slices.Contains(stored.Before, name),
			Known: stored.Known[name], Checked: p != nil && p.State().isChecked(),
		})
	}
	return r
}

// ObserveHeartbeat processes a new heartbeat from p. The host must have finished its own processing of b.
func (m *Members) ObserveHeartbeat(now time.Duration, p Peer, b Received) {
	r := b.MemberConfig
	p.State().announce(r)
	m.roster.observeHeartbeat(now)
	if r == nil || m.state.isForeign(r) {
		return
	}
	if p.Name() == m.state.self {
		m.recovery.observeNamesake(r)
		return
	}
	if hasNewerList := p.State().observeMember(b); hasNewerList {
		m.tally.invalidate()
	}
	m.state.adoptClusterID(r)
	m.roster.recordIncarnation(now, p)
	if len(m.state.pending.Before) == 1 {
		// The cluster is growing from a single member. In that phase, the cached majorities (the tally) also depend on
		// peers whose data directories are not recorded yet. So any member's heartbeat can change them.
		m.tally.invalidate()
	}
	if m.rollback.isOutgrown(p) {
		m.recovery.restart()
	}
	if m.state.isImpostor(p) {
		return
	}
	if !m.state.hasNoCluster() {
		m.recovery.learnList(now, r)
	}
	if rolledBack := m.rollback.learnReported(p); rolledBack {
		m.recovery.restart()
	}
	if b.IsEcho { // only an echo proves that b is recent; an old heartbeat would look like a rollback of p
		m.rollback.checkPeer(p, b.Heartbeat)
	}
	if b.IsEcho && r.Intact && r.HasChecked(m.state.self) {
		m.rollback.observeClearance(p.Name())
	}
	if r.IsVoter() {
		m.tally.observeVoter(p, b)
	}
	if b.IsEcho && m.recovery.canRecoverFrom(r) {
		m.recovery.observeWitness(p, b)
	}
	m.tally.invalidate()
}

// ObserveAck processes p's acknowledgement of this node's records up to the sequence number seq, which came with the
// member configuration r. It reports whether the acknowledgement counts. Only a voter's does (rule I3 in
// gossip/rules.go).
func (m *Members) ObserveAck(p Peer, seq uint64, r *wire.MemberConfig) bool {
	if r.IsVoter() {
		p.State().recordAck(r, seq)
		m.tally.invalidate()
	}
	return r.IsVoter()
}

// Advance draws the conclusions from the latest inputs. The host calls it after every message, and at every tick.
func (m *Members) Advance(now time.Duration) {
	for _, p := range m.host.Peers() {
		m.tally.proveVector(p)
	}
	if !m.state.pending.Intact {
		m.recovery.advance(now)
	}
	m.reconfig.advance(now)
	if m.tally.takeStale() {
		m.rollback.finish(now)
		m.tally.recompute(now)
	}
}

// SetMembers changes Membership.Names, as a restart with that setting would.
func (m *Members) SetMembers(now time.Duration, names []string) error {
	if err := CheckMembers(names); err != nil {
		return err
	}
	if !slices.Contains(names, m.state.self) {
		return fmt.Errorf("the list does not name %s, this node", m.state.self)
	}
	if !slices.Equal(names, m.state.pending.Configured) {
		m.state.configure(names)
		m.roster.settingChanged()
		m.Advance(now)
	}
	return nil
}

// AcceptLoss lets this node recover from fewer members than a majority, because the other data directories are lost for
// good. It fails if this node's own directory is intact, or if a running process with this node's name has one that is.
func (m *Members) AcceptLoss(now time.Duration) error { return m.recovery.acceptLoss(now) }

// Staleness returns the time up to which this node holds every record that a majority has acknowledged.
func (m *Members) Staleness(now time.Duration) (asOf time.Duration, known bool) {
	return m.tally.staleness(now)
}

// Majority returns how far a majority, and how far all members, have acknowledged this node's stream. This node counts
// as having stored all of its records, so the host must limit both results to what it has committed.
func (m *Members) Majority() (majority, everywhere uint64) {
	return m.tally.majority, m.tally.everywhere
}

// IsReplaced reports whether a majority has recorded another data directory under this node's name.
func (m *Members) IsReplaced() bool { return m.tally.replaced }

// StoredWatermark returns the position up to which storage records this node's own stream as complete.
func (m *Members) StoredWatermark() wire.Position { return m.rollback.watermark }

// WatermarkToStore returns the watermark of this node's own stream that the next commit should store. ok is false if
// there is nothing to store. ownEnd is the position at which this node's stream currently ends.
func (m *Members) WatermarkToStore(ownEnd wire.Position) (at wire.Position, ok bool) {
	return m.rollback.watermarkToStore(ownEnd)
}

// NeedsCommit reports whether the host must start a commit now.
func (m *Members) NeedsCommit(now time.Duration) bool { return m.state.needsCommit(now) }

// BeginCommit returns the state for a commit that is about to start, or nil if the state has not changed. That commit
// must also store every record that this node has received.
func (m *Members) BeginCommit(now time.Duration) *MemberConfigState { return m.state.beginCommit(now) }

// FinishCommit records that a commit is durable. stored is the result of BeginCommit, and watermarks are those of the
// commit.
func (m *Members) FinishCommit(stored *MemberConfigState, watermarks map[wire.Origin]wire.Position) {
	m.state.finishCommit(stored)
	if own, ok := watermarks[m.state.origin]; ok {
		m.rollback.watermarkStored(own)
		m.tally.invalidate()
	}
}
