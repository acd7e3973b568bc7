package cluster

import (
	"log/slog"
	"time"

	"rescind/filter"
	"rescind/gossip"
	"rescind/internal/replica"
)

// publisher copies the protocol core's state into immutable snapshots (views) for other goroutines, and decides when
// the node is ready. Only the loop uses it.
//
// It guarantees that nothing is announced before it is true. The records that a view covers are in the set and in the
// followers' feed before the view is published, and the view is published before the node becomes ready.
type publisher struct {
	life     *lifecycle
	state    *nodeState
	mode     mode
	set      *filter.Set
	versions *replica.Versions
	acks     *ackTracker
	feed     *followerFeed
	monitor  *monitor
	log      *slog.Logger
	upgrade  upgradeGate

	// lastEcho is when a peer last confirmed a heartbeat of this node. Until the first confirmation, lastEcho is the time
	// at which the first view was published.
	lastEcho time.Duration
}

// publish takes a snapshot (view) of the protocol core, makes it visible to other goroutines, and returns it. The
// caller must already have merged the records that the core has returned into the set.
func (p *publisher) publish(core *gossip.Core) *view {
	now, standalone := steady(), !p.state.traits.hasPeers
	p.monitor.sampleStaleness(now)
	v := &view{
		at: now, wallAhead: p.state.wallAhead(), members: core.Members(now), durable: core.Durable(),
		synced: standalone || core.Synced(), metPeer: core.Met(), counted: core.Counted(), clusterID: core.Identity(),
	}
	v.lastEcho = p.trackEchoes(now, v.members)
	p.acks.Meet(v.members)
	if static, ok := p.mode.(quorumTracker); ok {
		v.quorum = static.currentQuorum(core, now)
	}
	p.monitor.observe(core, v)

	reasons, ready := p.decideReady(core, v)
	asOf, known := p.mode.completeAsOf(core, now)
	v.asOf, v.asOfKnown = asOf, known && v.synced
	expiryTime, trusted := core.Lapsing(now)
	v.expiryTime, v.expiryTrusted = expiryTime, trusted || standalone
	v.clockTrials = core.ClockTrials(now)
	skew, clockOff := core.ClockOff(now)
	v.clockOff = clockOff
	v.reasons = append(reasons, p.monitor.warnings(core, v, skew)...)

	p.versions.Publish(core.Held())
	if ready && !p.life.isReady() {
		// The call of set.Loaded takes milliseconds. Make it before the view is published, so that the node becomes
		// ready right after publishing.
		p.set.Loaded()
	}
	p.feed.publish(core, v)
	previous := p.state.publish(v)
	if previous != nil && (previous.metPeer != v.metPeer || previous.counted != v.counted) {
		p.acks.Again() // Waiting calls of Revoke may now be confirmable, so check them again.
	}
	if ready && p.life.markReady() {
		p.acks.Again()
		p.log.Info("ready", "revocations", p.set.Len())
	}
	return v
}

// trackEchoes returns the last time at which a peer is known to have received this node's heartbeat. Only the peer's
// confirmation of a heartbeat proves that. Any other message from the peer does not, because the link may work in one
// direction only.
func (p *publisher) trackEchoes(now time.Duration, members []gossip.Member) time.Duration {
	if p.lastEcho == 0 {
		p.lastEcho = now
	}
	for _, m := range members {
		if m.Known && !m.Left {
			p.lastEcho = max(p.lastEcho, now-m.Staleness)
		}
	}
	return p.lastEcho
}

// decideReady reports whether the node may be ready, and returns the reasons to show in Status. The node's mode
// normally decides. The exception is upgradeGate, which keeps the node unready while peers still run Rescind's first
// release. Only upgradeGate can make a ready node unready.
func (p *publisher) decideReady(core *gossip.Core, v *view) (reasons []Reason, ready bool) {
	wasReady := p.life.hasBeenReady()
	if reasons := p.upgrade.blockedBy(v, wasReady); reasons != nil {
		if p.life.markUnready() {
			p.log.Warn("no longer ready: " + reasons[0].Text)
		}
		v.synced = false
		return reasons, false
	}
	listening := !wasReady && p.upgrade.isListening(v)
	reasons, ready = p.mode.decideReady(core, v)
	if ready && listening {
		v.synced = false
		return []Reason{because(ReasonLooking, "listening for further peers")}, false
	}
	return reasons, ready
}
