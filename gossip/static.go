package gossip

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"rescind/gossip/internal/quorum"
)

// Membership configures static membership: the cluster consists of a fixed list of named nodes.
type Membership struct {
	// Names must be sorted, must pass CheckMembers and must contain Config.Name.
	Names []string

	// Bootstrap lets this node bootstrap the cluster with a majority if the other members are unavailable.
	Bootstrap bool

	// State is the member configuration that the data directory last committed. The zero value means that there is none.
	State MemberConfigState

	// Holds is true if the data directory has no State, but has records that were stored under dynamic membership.
	Holds bool

	// Fresh is a random value. It becomes the cluster's identity if this node bootstraps the cluster.
	Fresh ClusterID
}

// maxRefused limits how many rejected nodes are remembered, each with the reason that Quorum.Notes reports.
const maxRefused = 64

// staticMembership is the membership of a cluster with a configured list of names.
//
// It guarantees that the staleness bound covers every record that a majority has acknowledged, even while a minority
// is unreachable. Acknowledgements and the bound both need a majority of the list, and any two majorities share a
// member. This is the read half of Attiya, Bar-Noy and Dolev, "Sharing Memory Robustly in Message-Passing Systems",
// 1995. The argument fails if the shared member has lost data. So each data directory under a name is a numbered
// incarnation, and it votes only after two checks:
//
//   - A new directory must first catch up with a majority of the other members (static_recovery.go).
//   - After each restart, peers must confirm that the directory was not rolled back (static_rollback.go).
//
// The rules W1 to I4 that the comments cite are stated in docs/protocol.md.
type staticMembership struct {
	core  *Core
	peers *peerTable

	self   string // this node's name
	origin Origin
	epoch  uint64

	bootstrap    bool      // Membership.Bootstrap
	freshID      ClusterID // Membership.Fresh
	lossAccepted bool      // an administrator has called Core.AcceptLoss, and this node has not recovered since

	// persisted is the member configuration that is on disk. pending is persisted plus the changes since the last commit.
	// Peers receive only the persisted configuration, so a crash cannot retract what this node has announced.
	//
	// The incarnations in pending.Known never decrease. This node is not a voter if the incarnation that pending.Known
	// holds for this node's name is later than own().
	pending, persisted MemberConfigState

	// majorities decides which sets of members form a majority. It is derived from the field pending. Call the method
	// decided after every change to that field, unless only pending.Stated has changed.
	majorities quorum.Config

	dirty       bool          // pending must be committed at once
	statedDirty bool          // only pending.Stated has changed; its commit may be delayed by persistView
	writtenAt   time.Duration // when pending was last put into a commit

	rollback rollbackCheck
	recovery recovery
	tally    tally

	// firstHeard is when this process first received a heartbeat from any peer. Only the time since then counts as
	// evidence that a member is unreachable.
	firstHeard time.Duration

	// candidates holds the time of the last heartbeat from each node that the cluster.members setting names, but that is
	// not in the active member list yet.
	candidates map[string]time.Duration

	// refused maps the names of ignored processes to the reason. It has at most maxRefused entries.
	refused map[string]string
}

// staticPeer is the state that staticMembership keeps for one epoch of a peer.
type staticPeer struct {
	config *MemberConfig // from the peer's latest heartbeat; nil if it has no member list
	list   uint64        // the highest version of the member list that the peer is known to have
	echoed bool          // the peer has echoed this node in a heartbeat with a member list

	// checked is true if the peer has passed this node's rollback check: the peer's version vector is not behind the one
	// that this node has stored for it.
	checked bool

	// unproven holds the peer's echoes, oldest first, for which this node does not yet hold every record in the
	// accompanying version vector.
	unproven []vectorEcho

	// acked is the highest sequence number of this node's stream that the peer has acknowledged as a voter. knew maps each
	// member name to the latest incarnation that the peer has reported in its acknowledgements and heartbeats.
	acked uint64
	knew  map[string]Incarnation
}

func (s *staticPeer) hasConfig() bool { return s.config != nil }

// isIntact reports whether the peer says that its data directory has lost nothing that it acknowledged.
func (s *staticPeer) isIntact() bool { return s.config != nil && s.config.Whole }

// mayLackOwnHistory reports whether the peer has a member list and is not a voter. It may then have been rolled back.
func (s *staticPeer) mayLackOwnHistory() bool { return s.config != nil && !s.config.IsVoter() }

// incarnation returns the incarnation that p claims to be.
func (p *peer) incarnation() Incarnation {
	if p.current.static.config == nil {
		return Incarnation{}
	}
	return Incarnation{Number: p.current.static.config.Number, Origin: p.origin}
}

// newStaticMembership creates the static membership for c from the stored state. It also sets c.previous, the end of
// this node's previous epoch, to the stored watermark (see rollbackCheck.watermark).
func newStaticMembership(c *Core) *staticMembership {
	cfg, m := &c.cfg, c.cfg.Members
	s := &staticMembership{
		core: c, peers: c.peers,
		self: cfg.Name, origin: cfg.Origin, epoch: cfg.Epoch,
		bootstrap: m.Bootstrap, freshID: m.Fresh,
		pending: m.State.clone(), persisted: m.State.clone(),
		rollback:   newRollbackCheck(cfg),
		candidates: map[string]time.Duration{}, refused: map[string]string{},
	}
	if len(s.pending.Names) == 0 { // the directory is new, or comes from a cluster with dynamic membership
		s.pending.Names, s.pending.Opened = slices.Clone(m.Names), m.Holds
	}
	if s.pending.Known == nil {
		s.pending.Known = map[string]Incarnation{}
	}
	if s.pending.Stated == nil {
		s.pending.Stated = map[string]map[Origin]Position{}
	}
	if s.pending.Number > 0 && s.pending.Known[s.self].Before(s.own()) {
		s.pending.Known[s.self] = s.own()
	}
	s.configure(m.Names)
	c.previous = s.rollback.watermark
	return s
}

// decided schedules a commit of s.pending and recomputes the majorities. Call it after changing s.pending.
func (s *staticMembership) decided() {
	s.dirty, s.tally.stale = true, true
	s.majorities = quorum.New(s.pending.Names, s.pending.Before)
}

// own returns the incarnation of this data directory.
func (s *staticMembership) own() Incarnation {
	return Incarnation{Number: s.pending.Number, Origin: s.origin}
}

// isIntact reports whether this data directory holds every record acknowledged under this node's name. It returns true
// only if the intact status has been committed, and this node knows no later incarnation of its own name.
func (s *staticMembership) isIntact() bool {
	return s.persisted.Whole && s.pending.Whole && !s.isOutdated()
}

// isVoter reports whether this node is intact and has durably passed the rollback check of this process run.
func (s *staticMembership) isVoter() bool { return s.isIntact() && s.rollback.isStoredFor(s.epoch) }

// isOutdated reports whether a later incarnation of this node's name is known.
func (s *staticMembership) isOutdated() bool { return s.own().Before(s.pending.Known[s.self]) }

// hasNoCluster reports whether this data directory has never been part of a cluster with static membership.
func (s *staticMembership) hasNoCluster() bool { return s.pending.List == 0 }

// isListed reports whether name is in the current list or, during a reconfiguration, in the previous one.
func (s *staticMembership) isListed(name string) bool {
	return slices.Contains(s.majorities.Names(), name)
}

// isRecorded reports whether p's data directory is the one that is recorded under p's name.
func (s *staticMembership) isRecorded(p *peer) bool {
	return s.pending.Known[p.name].Origin == p.origin
}

// isImpostor reports whether p uses a member's name without being the data directory recorded under that name. Anyone
// who has the cluster key could do so, and p's statements about the member list must then be ignored. The result is
// false while this node is not intact, because it then has no reliable record of the directories.
func (s *staticMembership) isImpostor(p *peer) bool { return s.isIntact() && !s.isRecorded(p) }

// isForeign reports whether r belongs to another cluster.
func (s *staticMembership) isForeign(r *MemberConfig) bool {
	return r.Cluster != ClusterID{} && s.pending.Cluster != ClusterID{} && r.Cluster != s.pending.Cluster
}

// isResponsive reports whether p is alive and has echoed this node. p may be nil.
func isResponsive(now time.Duration, p *peer) bool {
	return p != nil && p.alive(now) && p.current.static.echoed
}

// peerNamed returns the peer that is recorded under a name. If that peer has not been heard, it returns another one
// with the name, preferring live peers and then later incarnations. It returns nil if there is none.
func (s *staticMembership) peerNamed(name string) (best *peer) {
	now := s.core.tickedAt
	for _, p := range s.peers.all() {
		switch {
		case p.name != name || !p.current.static.hasConfig():
		case s.isRecorded(p):
			return p
		case best == nil, p.alive(now) && !best.alive(now):
			best = p
		case p.alive(now) == best.alive(now) && best.incarnation().Before(p.incarnation()):
			best = p
		}
	}
	return best
}

// accepts reports whether this node processes the message m. It accepts a heartbeat only from a member, and any other
// message only from a sender that is already in the peer table. So only a member's heartbeat can add a peer to the
// table.
func (s *staticMembership) accepts(now time.Duration, p *peer, m Message) bool {
	b, ok := m.Body.(*Heartbeat)
	if !ok {
		return p != nil
	}
	outsider := !s.isListed(b.Name) && (b.Roll == nil || b.Roll.List <= s.pending.List)
	switch {
	case b.Roll != nil && s.isForeign(b.Roll):
		s.refuse(b.Name, "it belongs to another cluster with the same name and key")
	case outsider && b.Roll != nil && slices.Contains(s.pending.Configured, b.Name):
		s.candidates[b.Name] = now
		delete(s.refused, b.Name)
	case outsider:
		s.refuse(b.Name, "it is not in cluster.members; to run it as a follower, set cluster.follow on it")
	default:
		delete(s.refused, b.Name)
		return true
	}
	return false
}

// refuse records why a process is ignored.
func (s *staticMembership) refuse(name, why string) {
	if _, there := s.refused[name]; there || len(s.refused) < maxRefused {
		s.refused[name] = why
	}
}

func (s *staticMembership) admit(now time.Duration, o Origin) *peer {
	return s.peers.add(now, o, false)
}

func (s *staticMembership) capacity() int { return s.core.cfg.MaxPeers }

func (s *staticMembership) peerLeft(*peer) {}

// prune drops only the unconfirmed peers that are not recorded under a member's name. It never replaces a peer by a
// tombstone: there are few peers, and majorities depend on their watermarks (rule W2 in docs/protocol.md).
func (s *staticMembership) prune(now time.Duration) {
	for _, p := range slices.Clone(s.peers.all()) {
		if !s.isRecorded(p) && p.isUnconfirmed(now) {
			s.peers.drop(p)
		}
	}
	s.peers.tidy(now)
}

func (s *staticMembership) describe(b *Heartbeat) { b.Roll = s.config() }

func (s *staticMembership) config() *MemberConfig {
	stored := &s.persisted
	r := &MemberConfig{
		Cluster: stored.Cluster, List: stored.List, Caught: stored.Caught,
		Whole: stored.Whole && s.pending.Whole, Sure: s.rollback.isStoredFor(s.epoch), Before: stored.Opened,
		Bootstrap: s.mayBootstrap(), Number: stored.Number, Vote: stored.Vote,
	}
	for _, name := range quorum.New(stored.Names, stored.Before).Names() {
		p := s.peerNamed(name)
		r.Entries = append(r.Entries, Entry{
			Name: name, InList: slices.Contains(stored.Names, name), InBefore: slices.Contains(stored.Before, name),
			Known: stored.Known[name], Checked: p != nil && p.current.static.checked,
		})
	}
	return r
}

func (s *staticMembership) vector(now time.Duration) []VectorEntry {
	own := s.core.ownEntry()
	if !s.isVoter() {
		// Report only the committed watermark of this node's earlier epochs, without records recovered since. A crash could
		// lose those records, and peers would mistake the loss for a rollback.
		own.Based, own.Past = false, earlier(s.core.previous, s.rollback.watermark)
	}
	entries := append(make([]VectorEntry, 0, len(s.peers.all())+1), own)
	for _, p := range s.peers.all() {
		v := s.peers.vectorEntry(now, p)
		if s.pending.Known[p.name] != s.persisted.Known[p.name] {
			v.Echo = 0 // do not echo p until its new incarnation is on disk; p would derive a staleness bound from it
		}
		if !claimsNothing(v) || v.Echo != 0 {
			entries = append(entries, v)
		}
	}
	return entries
}

// fillVector puts the whole version vector into every heartbeat. The receiver can prove a staleness bound only from a
// complete vector that was taken at one moment (rule R1 in docs/protocol.md).
func (s *staticMembership) fillVector(now time.Duration, to Origin, b *Heartbeat) {
	b.Views = s.vector(now)
	if s.pending.Whole && !s.rollback.passed {
		lowerToStartup(b.Views, &s.core.cfg)
	}
}

func (s *staticMembership) afterBroadcast(time.Duration) {}

// trustsPrevious reports whether this node believes what the heartbeat b says about the end of the sender's previous
// epoch. This node believes only a voter. Any other member may have been rolled back, and may therefore report too
// early an end. If this node accepted such a report, it would no longer notice that records are missing.
func (s *staticMembership) trustsPrevious(b *Heartbeat) bool { return b.Roll.IsVoter() }

func (s *staticMembership) peerResumed(*peer) {}

func (s *staticMembership) observeOwnEntry(time.Duration, *peer) {}

func (s *staticMembership) observeEntry(VectorEntry) {}

func (s *staticMembership) observeHeartbeat(now time.Duration, p *peer, b receivedHeartbeat) {
	r := b.Roll
	p.current.static.config, s.firstHeard = r, cmp.Or(s.firstHeard, now)
	if r == nil || s.isForeign(r) {
		return
	}
	if p.name == s.self {
		// p has the same name as this node. If p is intact, no data was lost, so cancel any earlier call of AcceptLoss. If
		// AcceptLoss stayed in effect, this node and p could both be voters under one name.
		s.lossAccepted = s.lossAccepted && !r.Whole
		return
	}
	if p.current.static.list < r.List {
		p.current.static.list, s.tally.stale = r.List, true
	}
	p.current.static.echoed = p.current.static.echoed || b.echoed
	s.adoptClusterID(r)
	s.recordIncarnation(now, p)
	if len(s.pending.Before) == 1 {
		// The cluster is growing from one member. The tally then also depends on peers that have no incarnation yet, so it
		// must be recomputed.
		s.tally.stale = true
	}
	s.learnOutgrown(p)
	if s.isImpostor(p) {
		return
	}
	if !s.hasNoCluster() {
		s.learnList(now, r)
	}
	s.learnOwnRollback(p)
	if b.echoed { // without an echo, b may predate the version vector that this node has stored for p
		s.checkPeerRollback(p, b.Heartbeat)
	}
	if b.echoed && r.Whole && r.HasChecked(s.self) {
		s.rollback.clearedBy[p.name] = true
	}
	if r.IsVoter() {
		p.current.static.recordAck(r, 0)
		if b.echoed && b.sent >= s.tally.listAt {
			p.current.static.unproven = queueEcho(p.current.static.unproven, vectorEcho{b.sent, b.Views, r})
		}
	}
	if b.echoed && s.canRecoverFrom(r) {
		s.observeWitness(p, b)
	}
	s.tally.stale = true
}

// adoptClusterID takes over the identity of the cluster that this node is joining.
func (s *staticMembership) adoptClusterID(r *MemberConfig) {
	needsID := s.pending.Cluster == ClusterID{} && !s.hasNoCluster()
	if needsID && r.Whole && r.Cluster != (ClusterID{}) {
		s.pending.Cluster = r.Cluster
		s.decided()
	}
}

// observeAck counts an acknowledgement only if its sender is a voter (rule I3 in docs/protocol.md).
func (s *staticMembership) observeAck(p *peer, seq uint64, r *MemberConfig) bool {
	if r.IsVoter() {
		p.current.static.recordAck(r, seq)
		s.tally.stale = true
	}
	return r.IsVoter()
}

func (s *staticMembership) needsAdvance() bool { return true }

func (s *staticMembership) tick(time.Duration) {}

func (s *staticMembership) isCaughtUp(now time.Duration) bool {
	hasBound := s.isVoter() && s.tally.bounded
	return hasBound && !s.core.wall.isOff(now) && !s.core.antiEntropy.isVerifying()
}

func (s *staticMembership) catchesUpByAntiEntropy() bool { return false }

func (s *staticMembership) isSynced() bool { return s.core.readiness.hasCaughtUp() && s.isVoter() }

func (s *staticMembership) restore(now time.Duration, o Origin, at Position, stored StoredPeer) {
	s.peers.restore(now, o, at, stored)
}

// persists reports whether p's watermark may be stored. It is true for admitted peers and recorded members. It is also
// true for any origin for which a recorded member has a watermark, such as a data directory that was replaced.
func (s *staticMembership) persists(p *peer) bool {
	return p.admission.isAdmitted() || s.isRecorded(p) || slices.ContainsFunc(s.peers.all(), func(q *peer) bool {
		v := q.current.vector.entry(p.origin)
		return s.isRecorded(q) && (v.Based || v.Past != Position{})
	})
}

func (s *staticMembership) hasDeparted(*peer) bool { return false }

func (s *staticMembership) addOwnWatermark(watermarks map[Origin]Position) {
	own := Position{Epoch: s.epoch, Seq: s.core.own.received}
	if at, ok := s.rollback.watermarkToStore(own, s.pending.Whole); ok {
		watermarks[s.origin] = at
	}
}

func (s *staticMembership) unsaved(now time.Duration) (urgent, lazy bool) {
	return s.dirty || s.statedDirty && now >= s.writtenAt+persistView, false
}

func (s *staticMembership) fillCommit(now time.Duration, commit *Commit) {
	if s.dirty || s.statedDirty {
		state := s.pending.clone()
		commit.Roll = &state
		s.dirty, s.statedDirty = false, false
		s.writtenAt = now
	}
}

func (s *staticMembership) committed(commit *Commit) {
	if commit.Roll != nil {
		s.persisted, s.tally.stale = *commit.Roll, true
	}
	if own, ok := commit.Watermarks[s.origin]; ok {
		s.rollback.watermarkStored(own)
		s.tally.stale = true
	}
}

func (s *staticMembership) members(now time.Duration) (members []Member) {
	for _, name := range s.majorities.Names() {
		if name == s.self {
			continue
		}
		m := Member{Name: name}
		if p := s.peerNamed(name); p != nil {
			m = p.member(now)
			m.Counts = p.current.static.config.IsVoter() && p.incarnation() == s.pending.Known[name]
			if m.Known = p.vectorProof != nil; m.Known {
				m.Staleness = now - p.vectorProof.asOf
			}
		}
		members = append(members, m)
	}
	return members
}

func (s *staticMembership) remove(time.Duration, string) error {
	return errors.New("cannot be removed this way, because cluster.members is set; remove it from cluster.members")
}

// identity returns the cluster ID in hexadecimal. If there is none yet, it returns the identity that the data directory
// had under dynamic membership, or "".
func (s *staticMembership) identity() string {
	switch {
	case s.persisted.Cluster != ClusterID{}:
		return fmt.Sprintf("%x", s.persisted.Cluster[:])
	case s.core.cfg.Founder != 0:
		return s.core.cfg.Founder.String()
	}
	return ""
}

func (s *staticMembership) meeting() (Meeting, time.Duration, bool) { return Meeting{}, 0, false }

func (s *staticMembership) namedElsewhere() []string { return nil }
