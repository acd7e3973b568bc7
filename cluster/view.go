package cluster

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/gossip/transport"
	"rescind/internal/recordfmt"
	"rescind/internal/telemetry"
)

// view is what the loop publishes for other goroutines to read.
type view struct {
	members []gossip.Member
	lags    lags
	at      time.Duration // when it was made
	asOf    time.Duration // the set is complete as of then, if known
	known   bool
	heard   time.Duration // when a peer was last heard
	durable uint64        // own records on disk
	reasons []Reason
	quorum  *gossip.Quorum // of named members; nil in an open cluster

	identity string // of the cluster

	compared gossip.CompareStats
	synced   bool // or alone
	clockOff bool // this node's wall clock differs too much from most others'
	lapsing  rescind.Millis
	trusted  bool // that lapsing may decide that a record's time is over
	trials   gossip.ClockTrials

	replays    gossip.Replayed
	refused    gossip.Refused
	turnedAway uint64 // messages of nodes for which there was no room
	copies     uint64 // times that a member said that another process has its folder
	crowded    gossip.Crowded
	room       int  // how many members there is room for
	met        bool // another member was heard since the start
	counted    bool // what this node acknowledges counts with others

	wallAhead time.Duration // when the clock was looked at
}

// publish makes a new view and draws the conclusion whether the node is ready.
func (l *loop) publish() {
	now := steady()
	l.observeStaleness(now)
	v := &view{
		at: now, wallAhead: l.node.wallAhead(), members: l.core.Members(now), durable: l.core.Durable(),
		compared: l.core.CompareStats(), synced: l.node.cfg.alone() || l.core.Synced(),
		replays: l.core.Replayed(), refused: l.core.Refused(), turnedAway: l.core.TurnedAway(),
		copies: l.core.Copies(), crowded: l.core.Crowded(), room: l.core.Room(), met: l.core.Met(), counted: l.core.Counted(),
		identity: l.core.Identity(),
	}
	for _, m := range v.members {
		if m.Known && !m.Left {
			l.lastHeard = max(l.lastHeard, now-m.Staleness) // the last echo: that we hear it does not mean that it hears us
		}
	}
	v.heard = max(l.lastHeard, l.loaded)
	l.node.acks.Meet(v.members)
	l.told.tell(&l.node.events, v.members)
	v.quorum = l.lookAtQuorum(now)
	v.lags = l.lookAtLags(now, v.members)
	reasons, ready := l.decideReady(v)
	v.asOf, v.known = l.core.Staleness(now)
	if v.known = v.known && v.synced; l.node.shared != nil {
		v.asOf = min(v.asOf, l.readAsOf)
		v.known = v.known && v.asOf > 0
	}
	v.lapsing, v.trusted = l.core.Lapsing(now)
	v.trials = l.core.ClockTrials(now)
	v.trusted = v.trusted || l.node.cfg.alone()
	l.node.replica.Versions.Publish(l.core.Held()) // work has applied all that this counts
	l.tellLimits(now, v.members)
	v.reasons = append(append(reasons, l.stuck()...), l.warnings(v)...)
	l.node.clockOff.Store(v.clockOff)
	if ready && !l.node.ready.Load() {
		l.node.set.Loaded() // before the view, which readiness must follow at once
	}
	l.feedFollowers(v)
	if before := l.node.view.Swap(v); before != nil && (before.met != v.met || before.counted != v.counted) {
		l.node.acks.Again()
	}
	l.gaps.look(now, v.members, l.node.measured.gaps)
	if ready {
		l.becomeReady() // after the view is there: who waits for ready may revoke
	}
}

// warnings says what else an operator should know, and notes whether the clock
// is off.
func (l *loop) warnings(v *view) (reasons []Reason) {
	behind, off := l.core.ClockOff(v.at)
	if v.clockOff = off; off {
		reasons = append(reasons, because(ReasonClockOff,
			"this machine's clock is %v off from most of its peers' clocks, and the limit is %v; synchronise the clocks",
			telemetry.FormatDuration(behind.Abs()), telemetry.FormatDuration(rescind.MaxClockSkew)))
	}
	if other := time.Duration(l.node.lastOther.Load()); other > 0 && v.at-other < time.Minute {
		reasons = append(reasons, because(ReasonOtherVersion, "another node's protocol is two or more versions apart "+
			"from this node's; the two ignore each other until the older node is upgraded"))
	}
	reasons = append(reasons, l.ofTransports()...)
	reasons = append(reasons, l.merged(v.at)...)
	if _, trouble := l.node.store.Trouble(); trouble != nil {
		reasons = append(reasons, because(troubleKind(trouble),
			"revocations are not acknowledged, because they can't be made durable: %v", trouble))
	}
	if v.quorum != nil {
		for _, note := range v.quorum.Notes {
			reasons = append(reasons, Reason{ReasonMembers, note})
		}
	}
	if trouble := l.node.strict.trouble.Load(); trouble != nil {
		reasons = append(reasons, *trouble)
	}
	if l.node.shared != nil {
		if err := l.node.shared.ReadTrouble(); err != nil && !Has(reasons, ReasonStoreAway) {
			reasons = append(reasons, because(ReasonStoreUnread, "it cannot read the stream of revocations: %v", err))
		}
		s := l.node.shared.Stats()
		if n := s.Skipped + s.Duplicates; n > 0 {
			reasons = append(reasons, because(ReasonStrangers,
				"%d messages in the stream of revocations are unreadable: they are damaged, or this cluster did not write "+
					"them", n))
		}
		if s.AllowsRollup {
			reasons = append(reasons, because(ReasonStoreRollup,
				"the stream of revocations allows roll-up headers, so anyone who may publish to it can erase it"))
		}
	}
	return reasons
}

// ofTransports says what keeps the transports from reaching anybody.
func (l *loop) ofTransports() (reasons []Reason) {
	var down []string
	for _, c := range l.node.transports {
		s := c.Status()
		if s.Unreached != "" {
			reasons = append(reasons, Reason{ReasonUnreachable, s.Unreached})
		}
		if why := cmp.Or(s.Refusal, s.LastError); !s.Connected && why != "" {
			down = append(down, s.Name+": "+why)
		}
	}
	if len(down) > 0 && len(down) == len(l.node.transports) {
		reasons = append(reasons, because(ReasonNoTransport, "no transport is connected (%s)", strings.Join(down, "; ")))
	}
	return reasons
}

// mergedFor is for how long it is said that two clusters have become one.
const mergedFor = time.Hour

// merged says that this cluster has met one that was founded apart.
func (l *loop) merged(now time.Duration) []Reason {
	m, at, met := l.core.Meeting()
	if !met || now-at > mergedFor {
		return nil
	}
	r := because(ReasonMerged, "this cluster (bootstrapped by %v) has merged with another that has the same "+
		"cluster.name and key (bootstrapped by %v); %s reported the other cluster",
		m.Ours, m.Theirs, m.Name)
	if l.mergedAt != at {
		l.mergedAt = at
		l.node.log.Warn(r.Text)
	}
	return []Reason{r}
}

// over says why nothing is known any more, or returns nil.
func (n *Node) over() []Reason {
	cause := context.Cause(n.alive)
	switch {
	case cause == nil:
		return nil
	case errors.Is(cause, rescind.ErrClosed):
		return []Reason{{ReasonClosed, cause.Error()}}
	}
	return []Reason{{ReasonFailed, cause.Error()}}
}

// loading says why nothing is known yet.
func (n *Node) loading() []Reason {
	if over := n.over(); over != nil {
		return over
	}
	if n.shared == nil {
		return []Reason{{ReasonLoading, "loading revocations from disk"}}
	}
	if _, trouble := n.shared.Trouble(); trouble != nil {
		return []Reason{because(troubleKind(trouble), "waiting for the stream of revocations: %v", trouble)}
	}
	return []Reason{{ReasonLoading, "reading the stream of revocations"}}
}

// lapsing returns the time by which records lapse, and whether it may decide
// that one's time is over: alone, or where most members agree with this clock.
func (n *Node) lapsing() (at rescind.Millis, trusted bool) {
	v := n.view.Load()
	if v == nil {
		return 0, false
	}
	return v.lapsing, v.trusted
}

// handedOver reports whether every member that is being heard has acknowledged
// all of this node's revocations.
func (n *Node) handedOver(since time.Duration) bool {
	v := n.view.Load()
	switch {
	case v == nil:
		return true
	case v.at <= since: // it may be from before the last revocation
		return false
	}
	for _, m := range v.members {
		if m.Alive && !m.Left && (m.Counts || n.named()) && m.Acked < v.durable {
			return false
		}
	}
	return true
}

// FreshWithin reports whether this node is known to be at most max behind. Ask
// before Check, so that what is checked is at least as complete. It does no I/O
// and waits for nothing.
func (n *Node) FreshWithin(max time.Duration) bool {
	if n.replica.FreshWithin(max) {
		return true
	}
	n.counters.TooStale.Add(1)
	return false
}

// CheckWithin is Check with a bound of the caller's own beside the cluster's
// policy: what would be Valid is Stale where this node may be more than max
// behind. The staleness is usually below 500 ms.
func (n *Node) CheckWithin(t rescind.Token, max time.Duration) rescind.Verdict {
	v, fresh := n.replica.CheckWithin(&t, max)
	if !fresh {
		n.counters.TooStale.Add(1)
	}
	return v
}

// Staleness states how far this node may be behind the members it lists.
func (n *Node) Staleness() Staleness {
	bound, known := n.staleness()
	return Staleness{Known: known, Bound: bound}
}

func (n *Node) staleness() (bound time.Duration, known bool) {
	v := n.view.Load()
	if v == nil || !v.known || n.alive.Err() != nil {
		return 0, false
	}
	if n.cfg.alone() || len(v.members) == 0 && n.shared == nil {
		return 0, true
	}
	return steady() - v.asOf, true
}

// isolated reports whether no peer has been heard for so long that the node
// must refuse revocations, if it is configured to.
func (n *Node) isolated() bool {
	v := n.view.Load()
	return n.policy.Load().RefuseIsolated && !n.cfg.alone() && v != nil && steady()-v.heard > n.policy.Load().ForgetAfter
}

// held returns the number of live records by scope.
func (n *Node) held() map[rescind.Scope]int {
	held := make(map[rescind.Scope]int, recordfmt.NumScopes)
	for _, scope := range rescind.Scopes() {
		held[scope] = n.set.Held(scope)
	}
	return held
}

// Status returns this node's view of itself and its cluster.
func (n *Node) Status() Status {
	id := n.store.Identity()
	s := Status{
		Cluster: n.cfg.Cluster, Name: n.cfg.Name, Key: n.cfg.keyStatus(),
		Origin: gossip.Origin(id.Origin).String(), Epoch: id.Epoch,
		Uptime:    steady() - n.started,
		Ready:     n.answersChecks(),
		Staleness: n.Staleness(), Bound: n.boundKind(),
		Revocations: n.held(), Total: n.set.Len(), Max: n.policy.Load().MaxRevocations,
		MaxBytes: n.policy.Load().MaxBytes, Filter: n.set.Stats(),
		Counters: n.counters.snapshot(), Window: n.measured.window.Snapshot(),
		Accepted: n.counters.byScope(), Refused: n.refused(),
		StalenessSeen: n.measured.staleness.Snapshot(), Gaps: n.measured.gaps.Snapshot(),
		Queues: n.queues(), InboxBytes: n.inbox.bytes.Load(), Store: n.storeStats(), Followers: n.followStats(),
	}
	s.Counters.Waits = n.replica.Versions.Waits.Load()
	s.Counters.WaitTimeouts = n.replica.Versions.Timeouts.Load()
	s.Counters.WaitsRefused = n.replica.Versions.Refused.Load()
	for scope := range s.InForce {
		s.InForce[scope] = n.events.inForce[scope].Load()
	}
	for _, c := range n.transports {
		st := c.Status()
		if m, ok := c.(*transport.Memberlist); ok {
			st.Paths = m.Paths()
		}
		s.Transports = append(s.Transports, st)
		s.Counters.Refused += st.Foreign
	}
	s.Carriers = s.Transports
	s.NotEnforcing = n.unenforced()
	v := n.view.Load()
	if v == nil {
		s.Reasons = n.loading()
		return s
	}
	s.Identity, s.Reasons, s.Comparisons, s.Quorum = v.identity, v.reasons, v.compared, quorumOf(v.quorum)
	s.Counters.TurnedAway, s.Counters.Copies, s.Room = v.turnedAway, v.copies, v.room
	s.Counters.Crowded = v.crowded.Aside + v.crowded.Hidden
	s.Counters.ForgedAcks = v.refused.Acks
	s.Counters.Epochs, s.Counters.Numbers, s.Counters.Newcomers = v.refused.Epochs, v.refused.Numbers, v.refused.Newcomers
	s.Counters.Undated, s.Counters.Deferred = v.replays.Undated, v.replays.Deferred
	if over := n.over(); over != nil {
		s.Reasons = over
	}
	elapsed := steady() - v.at
	windows := n.acks.WindowsOf()
	for _, m := range v.members {
		member := memberOf(m, elapsed, v.durable)
		member.Window, member.Lags = windows[m.Origin], v.lags.of(m.Origin)
		s.Members = append(s.Members, member)
	}
	return s
}

func (n *Node) storeStats() StoreStats {
	st := n.store.Stats()
	return StoreStats{
		DiskBytes: st.DiskBytes, LogBytes: st.LogBytes, FreeBytes: st.FreeBytes, Capacity: st.Capacity, Syncs: st.Syncs,
		SharedBytes: st.SharedBytes, SharedLimit: st.SharedLimit, Losses: st.Losses, Rewritten: st.Rewritten,
		Strangers:      st.Skipped + st.Duplicates,
		SlowOperations: st.SlowOperations, BackgroundErrors: st.BackgroundErrors, Crowded: st.Crowded,
	}
}

func stateOf(m gossip.Member) MemberState {
	switch {
	case m.Left:
		return MemberLeft
	case m.Alive:
		return MemberAlive
	}
	return MemberUnreachable
}

func memberOf(m gossip.Member, elapsed time.Duration, durable uint64) Member {
	return Member{
		Name: m.Name, Origin: m.Origin.String(), Epoch: m.Epoch, State: stateOf(m), Protocol: m.Protocol,
		Staleness: m.Staleness + elapsed, Known: m.Known,
		ClockSkew: m.Skew, ClockSkewError: m.SkewError, Copied: m.Copied,
		LastHeard: m.Heard + elapsed, Behind: m.Behind, Unacked: durable - min(durable, m.Acked),
	}
}
