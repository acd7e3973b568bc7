package gossip

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"rescind"
	"rescind/gossip/internal/wire"
)

// After a peer has left, this node keeps that peer's recent records available for the duration lingerFor, so that other
// nodes can still fetch any that they missed. It does so for at most maxLinger peers.
const (
	lingerFor = 30 * time.Second
	maxLinger = 64
)

// dynamicMembership is the membership of a cluster without a configured member list. A node becomes a member by echoing
// (confirming) one of this node's heartbeats.
//
// Any member may acknowledge a write on its own. dynamicMembership therefore guarantees that this node's staleness
// bound accounts for the writes of every current member, reachable or not. A member is excluded from the bound in only
// three cases: it has left and this node holds all of its records, it has been unreachable for Config.ForgetAfter, or
// an administrator has removed it.
//
// A starting node has caught up once it holds everything in the version vector of a member that has itself caught up.
type dynamicMembership struct {
	core  *Core
	peers *peerTable

	advertiser vectorAdvertiser
	cluster    clusterIdentity

	// rolledBack is true once this node has found that its data directory lost records: a peer holds records from this
	// node's earlier process runs that this node lacks.
	rolledBack bool

	// staticNames is the fixed member list that another node last announced, and staticAt is when it did so. This node
	// has no such list, so the announcement means that it has contacted a cluster with static membership. See
	// namedElsewhere.
	staticNames []string
	staticAt    time.Duration
}

// dynamicPeer is the state that dynamicMembership keeps for one epoch of a peer.
type dynamicPeer struct {
	// endedAt is the time at which this node found that the peer had left and that all of the peer's records were
	// stored here. It is 0 until both are true.
	endedAt time.Duration

	// fullVectorUpTo tracks how far vectorAdvertiser.sendFullVectors has got in sending this node's full version vector
	// to the peer. The vector is sorted by origin and takes several heartbeats. The next heartbeat continues after the
	// origin fullVectorUpTo.
	fullVectorUpTo Origin

	// entriesOwed is how many version vector entries this node has yet to send to the peer. It is set when the peer
	// returns after being unreachable, because the peer then needs the full vector again.
	entriesOwed int

	// echoedAt is when the peer last echoed (confirmed) a heartbeat of this node, or 0 if it never has. Only
	// memoryMembership uses it.
	echoedAt time.Duration

	// copiesAsOf holds a time for each missing origin. This node has all records of that origin that the peer had at
	// that time. Only memoryMembership uses it.
	copiesAsOf map[Origin]time.Duration
}

// dynamic returns the dynamic membership of c, or nil if c has a static membership.
func (c *Core) dynamic() *dynamicMembership {
	switch m := c.membership.(type) {
	case *memoryMembership:
		return m.dynamicMembership
	case *storeMembership:
		return m.dynamicMembership
	}
	d, _ := c.membership.(*dynamicMembership)
	return d
}

func newDynamicMembership(c *Core) *dynamicMembership {
	return &dynamicMembership{
		core: c, peers: c.peers,
		advertiser: vectorAdvertiser{core: c, peers: c.peers, reannounce: map[Origin]bool{}},
		cluster:    clusterIdentity{id: c.cfg.Founder, stored: c.cfg.Founder},
	}
}

func (d *dynamicMembership) accepts(time.Duration, *peer, Message) bool { return true }

// admit adds the origin o, which has sent a signed message, to the peer table and returns the new peer. It returns nil
// if the cluster is full. If the table is full, admit first tries to free a slot. It drops a peer that is unreachable,
// never became a member and has no stored watermark.
func (d *dynamicMembership) admit(now time.Duration, o Origin) *peer {
	if d.isAtMaxMembers(now, o) {
		return nil
	}
	return d.addPeer(now, o)
}

// addPeer is admit without the limit Config.MaxMembers.
func (d *dynamicMembership) addPeer(now time.Duration, o Origin) *peer {
	if p := d.peers.add(now, o, false); p != nil {
		return p
	}
	for _, p := range d.peers.all() {
		if !p.isEstablished() && p.watermarks.stored() == (Position{}) && !p.isDirectlyReachable(now) {
			d.peers.drop(p)
			break
		}
	}
	return d.peers.add(now, o, false)
}

// isAtMaxMembers reports whether this node has to refuse the unknown node o because the cluster has Config.MaxMembers
// members. A former member is never refused for this reason. Neither is a node that another member has admitted and
// reported, because such a node is already in the peer table. Only directly reachable peers count towards the limit,
// because reports about other peers can be forged.
func (d *dynamicMembership) isAtMaxMembers(now time.Duration, o Origin) bool {
	limit := d.core.cfg.MaxMembers
	if _, known := d.peers.tombstoneOf(o); known || limit == 0 {
		return false
	}
	alive := 1 // this node
	for _, p := range d.peers.all() {
		if p.isDirectlyReachable(now) {
			alive++
		}
	}
	return alive >= limit
}

func (d *dynamicMembership) lacksPlace(now time.Duration) bool {
	return d.core.readiness.wasRefused(now)
}

func (d *dynamicMembership) capacity() int {
	cfg := &d.core.cfg
	if cfg.MaxMembers > 0 {
		return min(cfg.MaxPeers, cfg.MaxMembers-1)
	}
	return cfg.MaxPeers
}

func (d *dynamicMembership) prune(now time.Duration) {
	d.pruneUnreachable(now)
	d.pruneEnded(now)
	d.peers.tidy(now)
}

// pruneUnreachable takes two kinds of peers out of the peer table. Peers that have never proven that they exist are
// dropped. Peers that have been unreachable for Config.ForgetAfter are deleted or replaced with a tombstone, except for
// up to maxForgotten of the most recently seen.
func (d *dynamicMembership) pruneUnreachable(now time.Duration) {
	var unreachable []*peer
	for _, p := range slices.Clone(d.peers.all()) {
		switch {
		case p.isUnconfirmed(now):
			d.peers.drop(p)
		case p.liveness.silence(now) > d.core.cfg.ForgetAfter && !p.liveness.isKept():
			// A peer that an administrator has removed also stays in the peer table until it has been unreachable this
			// long. Otherwise other members, which still report the peer, would make this node add it again.
			unreachable = append(unreachable, p)
		}
	}
	slices.SortStableFunc(unreachable, func(p, q *peer) int {
		return cmp.Compare(q.liveness.lastSeen(), p.liveness.lastSeen())
	})
	for i, p := range unreachable {
		isDue := i >= maxForgotten || d.peers.isObsolete(now, p.liveness.lastSeen())
		isStoredAsMember := p.stored.Fate == Present || p.stored.Fate == Silent
		awaitsCommit := isStoredAsMember && p.watermarks.isStored() && !p.usesSharedLog()
		if isDue && !awaitsCommit {
			d.peers.retire(now, p)
		}
	}
}

// pruneEnded takes peers that have left out of the peer table. Such a peer normally stays for lingerFor, so that other
// nodes can still fetch its records.
func (d *dynamicMembership) pruneEnded(now time.Duration) {
	var lingering []*peer
	for _, p := range d.peers.all() {
		if !p.hasEnded() {
			p.current.dynamic.endedAt = 0
			continue
		}
		p.current.dynamic.endedAt = cmp.Or(p.current.dynamic.endedAt, now)
		lingering = append(lingering, p)
	}
	slices.SortStableFunc(lingering, func(p, q *peer) int {
		return cmp.Compare(q.current.dynamic.endedAt, p.current.dynamic.endedAt)
	})
	for i, p := range lingering {
		switch {
		case p.usesSharedLog():
			// A peer that uses the shared log gets no tombstone, so only its entry in the peer table shows that it has
			// left. Keep the entry for as long as the peer is among the maxDeparted that left last.
			if i >= maxDeparted {
				d.peers.retire(now, p)
			}
		case p.stored.Fate == Left && (i >= maxLinger || now-p.current.dynamic.endedAt >= lingerFor):
			d.peers.retire(now, p)
		}
	}
}

func (d *dynamicMembership) describe(_ time.Duration, b *Heartbeat) { b.Founder = d.cluster.current() }

func (d *dynamicMembership) config() *MemberConfig { return nil }

func (d *dynamicMembership) vector(now time.Duration) []VectorEntry {
	return append([]VectorEntry{d.core.ownEntry()}, d.advertiser.entries(now)...)
}

func (d *dynamicMembership) fillVector(now time.Duration, receiver Origin, b *Heartbeat) {
	if receiver == 0 {
		d.advertiser.fillBroadcast(now, b)
	} else {
		b.Vector = d.vector(now) // send the whole vector, so a joining node need not wait for several heartbeats
	}
}

func (d *dynamicMembership) needsFastHeartbeats() bool { return false }

func (d *dynamicMembership) trustsPrevious(*Heartbeat) bool { return true }

// checkOwnRollback detects that this node's data directory has lost records, for example by being restored from a
// backup. The evidence is a heartbeat b whose sender holds more records from this node's earlier process runs than this
// node does.
//
// This node then compares its whole set with a peer by anti-entropy. Version vectors alone may not reveal everything
// that was lost: a member that has restarted still holds the records of those runs, but does not remember where the
// runs ended.
func (d *dynamicMembership) checkOwnRollback(now time.Duration, b *Heartbeat) {
	c := d.core
	showsLoss := func(v VectorEntry) bool {
		return v.Origin == c.cfg.Origin && c.previous.Before(priorEpochsIn(v, c.cfg.Epoch))
	}
	if !c.readiness.hasCaughtUp() && !d.rolledBack && slices.ContainsFunc(b.Vector, showsLoss) {
		d.rolledBack = true
		c.antiEntropy.requireVerification(now)
	}
}

func (d *dynamicMembership) observeHeartbeat(now time.Duration, p *peer, b receivedHeartbeat) {
	d.checkOwnRollback(now, b.Heartbeat)
	d.retireFormer(now, p, b.Heartbeat)
	switch {
	case b.MemberConfig != nil:
		d.staticNames, _ = b.MemberConfig.Lists()
		d.staticAt = now
	case b.isRecent():
		d.cluster.observe(now, p.name, b.Founder)
	}
}

// formerOrigin returns the heartbeat entry that announces this node's former origin (node ID). It returns nil unless
// the data directory was converted from release 0.1.
//
// An origin is derived from a key, and release 0.1 had no such keys, so a converted data directory gets a new
// origin. The peers still list the former origin as a member. They would wait Config.ForgetAfter for its heartbeats,
// and their staleness would grow all that time. So each heartbeat asks them to remove the former origin, by naming it
// in an Answer with epoch 0.
func formerOrigin(cfg *Config) []wire.Answer {
	if cfg.Former == 0 {
		return nil
	}
	return []wire.Answer{{Origin: cfg.Former}}
}

// retireFormer removes obsolete node IDs from the member list. A node that was upgraded from release 0.1
// has a new origin (node ID), but its former origin may still be listed. retireFormer removes the former origin that p
// announces in b, and this node's own.
//
// It does nothing until p is admitted as a member. From then on, waiting for p's records also covers p's former origin,
// because p's new stream builds on all records that were acknowledged under that origin. An origin that has signed a
// heartbeat is never removed, because it cannot be from release 0.1.
func (d *dynamicMembership) retireFormer(now time.Duration, p *peer, b *Heartbeat) {
	if !p.admission.isAdmitted() {
		return
	}
	for _, a := range slices.Concat(b.Answers, formerOrigin(&d.core.cfg)) {
		q := d.peers.get(a.Origin)
		neverSigned := q != nil && q.name == "" && !q.current.claims.confirmsEpoch()
		if a.Epoch == 0 && neverSigned && !q.liveness.isRemoved() {
			d.peers.remove(now, q)
		}
	}
}

func (d *dynamicMembership) observeAck(*peer, uint64, *MemberConfig) bool { return true }

func (d *dynamicMembership) advance(time.Duration) {}

func (d *dynamicMembership) snapshotInstalled(time.Duration, rescind.Millis, map[Origin]VectorEntry) {
}

func (d *dynamicMembership) needsAdvance() bool { return !d.core.readiness.hasCaughtUp() }

func (d *dynamicMembership) tick(now time.Duration) {
	if d.core.isQuiet() {
		d.cluster.postpone()
	} else if d.isSynced() {
		d.cluster.tick(now, d.core.cfg.Origin, d.peers.all())
	}
}

func (d *dynamicMembership) restore(now time.Duration, o Origin, at Position, s StoredPeer) {
	if s.Fate == Left {
		seenAt := now - s.silence(d.core.cfg.ExpiryTime)
		d.peers.addTombstone(o, tombstone{at: at, seenAt: seenAt, name: s.Name, left: true, leave: s.leave()})
	} else if p := d.peers.restore(now, o, at, s); p != nil && s.Fate == Removed {
		p.liveness.remove()
	}
}

func (d *dynamicMembership) persists(p *peer) bool { return p.admission.isAdmitted() || p.hasLeft() }

// hasDeparted reports whether p has left and all of its records have arrived. The records need not be stored yet,
// because the commit that stores p's status also stores all records that have arrived, and their watermark.
func (d *dynamicMembership) hasDeparted(p *peer) bool {
	return p.hasLeft() && p.current.stream.holdsToHead()
}

func (d *dynamicMembership) addOwnWatermark(map[Origin]Position) {}

func (d *dynamicMembership) unsaved(time.Duration) (urgent, lazy bool) {
	return false, d.cluster.unsaved() != 0
}

func (d *dynamicMembership) fillCommit(_ time.Duration, commit *Commit) {
	commit.Founder = d.cluster.unsaved()
}

func (d *dynamicMembership) committed(commit *Commit) { d.cluster.committed(commit) }

func (d *dynamicMembership) members(now time.Duration) []Member {
	members := make([]Member, 0, len(d.peers.all()))
	for _, p := range d.peers.all() {
		counts := p.isMember(now)
		if d.peers.isListed(now, p) && (counts || p.isDirectlyReachable(now)) {
			m := p.member(now)
			m.Counts = counts
			members = append(members, m)
		}
	}
	for _, gone := range d.peers.allDeparted() {
		if gone.shown && now-gone.seenAt <= d.core.cfg.ForgetAfter {
			members = append(members, Member{
				Origin: gone.origin, Name: gone.name, Epoch: gone.at.Epoch, Left: true, Heard: max(0, now-gone.seenAt),
			})
		}
	}
	slices.SortFunc(members, func(a, b Member) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), cmp.Compare(a.Origin, b.Origin))
	})
	return members
}

// remove implements Core.Remove.
func (d *dynamicMembership) remove(now time.Duration, name string) error {
	err := fmt.Errorf("%.80q is not an unreachable member of this node; 'rescind members' lists them", name)
	for _, p := range d.peers.all() {
		switch {
		case p.displayName() != name && p.origin.String() != name:
		case p.liveness.isGuessed() || !p.alive(now):
			d.peers.remove(now, p)
			err = nil
		case err != nil:
			err = fmt.Errorf("%.80q is reachable; stop it first", name)
		}
	}
	return err
}

func (d *dynamicMembership) identity() string { return d.cluster.String() }

// namedElsewhere returns the fixed member list that another node has recently announced, or nil if there is none. The
// members of such a cluster ignore this node, so it cannot catch up with them.
func (d *dynamicMembership) namedElsewhere() []string {
	if d.core.tickedAt-d.staticAt >= aliveWithin {
		return nil
	}
	return d.staticNames
}
