package gossip

import (
	"fmt"
	"slices"
	"time"

	"rescind"
	"rescind/gossip/internal/named"
)

// staticMembership is the membership of a cluster with a configured list of names. Package named has the rules, and
// this file connects them to the Core.
type staticMembership struct {
	core  *Core
	peers *peerTable
	rules *named.Members
}

// newStaticMembership creates the static membership for c from the stored state. It also sets c.previous, the end of
// this node's previous epoch, to the stored watermark, because Config.Previous may hide a rollback.
func newStaticMembership(c *Core) *staticMembership {
	rules := named.New(&namedHost{core: c}, named.Config{
		Membership:      *c.cfg.Members,
		Name:            c.cfg.Name,
		Origin:          c.cfg.Origin,
		Epoch:           c.cfg.Epoch,
		Started:         c.started,
		Previous:        c.cfg.Previous,
		Watermarks:      c.cfg.Watermarks,
		LazyCommitDelay: metadataDelay,
	})
	c.previous = rules.StoredWatermark()
	c.commits.expectWaitingPeers() // With a fixed member list, a revocation waits for a majority by default.
	return &staticMembership{core: c, peers: c.peers, rules: rules}
}

// accepts lets a heartbeat pass only from a member, and any other message only from a sender that is already in the
// peer table. So only a member's heartbeat can add a sender to the table.
func (s *staticMembership) accepts(now time.Duration, p *peer, m Message) bool {
	if b, ok := m.Body.(*Heartbeat); ok {
		return s.rules.Accepts(now, b)
	}
	return p != nil
}

func (s *staticMembership) admit(now time.Duration, o Origin) *peer {
	return s.peers.add(now, o, false)
}

func (s *staticMembership) lacksPlace(now time.Duration) bool {
	return s.core.readiness.wasRefused(now)
}

func (s *staticMembership) capacity() int { return s.core.cfg.MaxPeers }

// prune drops the peers for which there is no evidence that they exist (see peer.isUnconfirmed). It keeps such a peer
// if the member configuration records its data directory under a member's name. Unlike dynamic membership, prune never
// replaces a peer by a tombstone: there are few peers, and majorities depend on their watermarks (rule W2 in
// gossip/rules.go).
func (s *staticMembership) prune(now time.Duration) {
	for _, p := range slices.Clone(s.peers.all()) {
		if !s.rules.IsRecorded(namedPeer{p}) && p.isUnconfirmed(now) {
			s.peers.drop(p)
		}
	}
	s.peers.tidy(now)
}

func (s *staticMembership) describe(_ time.Duration, b *Heartbeat) { b.MemberConfig = s.config() }

func (s *staticMembership) config() *MemberConfig { return s.rules.MemberConfig() }

func (s *staticMembership) vector(now time.Duration) []VectorEntry {
	own := s.core.ownEntry()
	if !s.rules.IsVoter() {
		// This node is not a voter yet, and may still be fetching its own earlier records from peers. Report only as
		// many of those records as the stored watermark covers. A crash could lose the rest, and peers would then see
		// this node's version vector decrease and mistake that for a rollback.
		own.Based, own.Past = false, earlier(s.core.previous, s.rules.StoredWatermark())
	}
	entries := append(make([]VectorEntry, 0, len(s.peers.all())+1), own)
	for _, p := range s.peers.all() {
		v := s.peers.vectorEntry(now, p)
		if !s.rules.MayEcho(namedPeer{p}) {
			v.Echo = 0
		}
		if !claimsNothing(v) || v.Echo != 0 {
			entries = append(entries, v)
		}
	}
	return entries
}

// fillVector puts the whole version vector into every heartbeat. The receiver can prove a staleness bound only from a
// complete vector that was taken at one moment (rule R1 in gossip/rules.go).
func (s *staticMembership) fillVector(now time.Duration, receiver Origin, b *Heartbeat) {
	b.Vector = s.vector(now)
	s.rules.CapVector(b.Vector)
}

func (s *staticMembership) needsFastHeartbeats() bool { return false }

// trustsPrevious reports whether this node believes what the heartbeat b says about the end of the sender's previous
// epoch. This node believes only a voter. Any other member may have been rolled back, and may therefore report too
// early an end. If this node accepted such a report, it would no longer notice that records are missing.
func (s *staticMembership) trustsPrevious(b *Heartbeat) bool { return b.MemberConfig.IsVoter() }

func (s *staticMembership) observeHeartbeat(now time.Duration, p *peer, b receivedHeartbeat) {
	s.rules.ObserveHeartbeat(now, namedPeer{p}, named.Received{Heartbeat: b.Heartbeat, IsEcho: b.echoed, SentAt: b.sent})
}

func (s *staticMembership) observeAck(p *peer, seq uint64, r *MemberConfig) bool {
	return s.rules.ObserveAck(namedPeer{p}, seq, r)
}

func (s *staticMembership) advance(now time.Duration) { s.rules.Advance(now) }

func (s *staticMembership) staleness(now time.Duration) (asOf time.Duration, known bool) {
	return s.rules.Staleness(now)
}

func (s *staticMembership) snapshotInstalled(time.Duration, rescind.Millis, map[Origin]VectorEntry) {}

func (s *staticMembership) needsAdvance() bool { return true }

func (s *staticMembership) tick(time.Duration) {}

func (s *staticMembership) isCaughtUp(now time.Duration) bool {
	_, hasBound := s.rules.Staleness(now)
	return s.rules.IsVoter() && hasBound && !s.core.wall.isOff(now) && !s.core.antiEntropy.isVerifying()
}

func (s *staticMembership) catchesUpByAntiEntropy() bool { return false }

func (s *staticMembership) isSynced() bool {
	return s.core.readiness.hasCaughtUp() && s.rules.IsVoter()
}

func (s *staticMembership) restore(now time.Duration, o Origin, at Position, stored StoredPeer) {
	s.peers.restore(now, o, at, stored)
}

// persists reports whether commits may store this node's watermark for p's records. They may if p has been admitted, or
// if the member configuration records p's data directory under a member's name. They also may if such a recorded member
// reports a watermark for p. The last case covers the records of a data directory that has since been replaced.
func (s *staticMembership) persists(p *peer) bool {
	if p.admission.isAdmitted() || s.rules.IsRecorded(namedPeer{p}) {
		return true
	}
	return slices.ContainsFunc(s.peers.all(), func(q *peer) bool {
		v := q.current.vector.entry(p.origin)
		return s.rules.IsRecorded(namedPeer{q}) && (v.Based || v.Past != Position{})
	})
}

func (s *staticMembership) hasDeparted(*peer) bool { return false }

func (s *staticMembership) addOwnWatermark(watermarks map[Origin]Position) {
	own := Position{Epoch: s.core.cfg.Epoch, Seq: s.core.own.received}
	if at, ok := s.rules.WatermarkToStore(own); ok {
		watermarks[s.core.cfg.Origin] = at
	}
}

func (s *staticMembership) unsaved(now time.Duration) (urgent, lazy bool) {
	return s.rules.NeedsCommit(now), false
}

func (s *staticMembership) fillCommit(now time.Duration, commit *Commit) {
	commit.MemberConfig = s.rules.BeginCommit(now)
}

func (s *staticMembership) committed(commit *Commit) {
	s.rules.FinishCommit(commit.MemberConfig, commit.Watermarks)
}

func (s *staticMembership) members(now time.Duration) (members []Member) {
	for _, other := range s.rules.Others() {
		m := Member{Name: other.Name}
		if other.Origin != 0 {
			m = s.peers.get(other.Origin).member(now)
			m.Counts, m.Known = other.IsVoter, other.IsProven
		}
		if other.IsProven {
			m.Staleness = now - other.AsOf
		}
		members = append(members, m)
	}
	return members
}

// identity returns the cluster ID in hexadecimal. If there is none yet, it returns the identity that the data directory
// had under dynamic membership, or "".
func (s *staticMembership) identity() string {
	switch id := s.rules.Cluster(); {
	case id != ClusterID{}:
		return fmt.Sprintf("%x", id[:])
	case s.core.cfg.Founder != 0:
		return s.core.cfg.Founder.String()
	}
	return ""
}

func (s *staticMembership) namedElsewhere() []string { return nil }

// namedHost implements named.Host.
type namedHost struct {
	core *Core

	// peers is the result of Peers, which reuses it because Members calls Peers after every message. The peer table does
	// not change during a method of Members, so a nested call writes the same values.
	peers []named.Peer
}

func (h *namedHost) Peers() []named.Peer {
	h.peers = h.peers[:0]
	for _, p := range h.core.peers.all() {
		h.peers = append(h.peers, namedPeer{p})
	}
	return h.peers
}

func (h *namedHost) Holds(v VectorEntry) bool { return h.core.peers.holds(v) }

func (h *namedHost) Now() time.Duration { return h.core.tickedAt }

func (h *namedHost) Previous() Position { return h.core.previous }

// Cleared sends a heartbeat at the next tick. Config.Previous can be trusted from now on.
func (h *namedHost) Cleared() {
	c := h.core
	c.heartbeats.sendBy(0)
	c.previous = later(c.previous, c.cfg.Previous)
}

func (h *namedHost) MayStartList(now time.Duration, mayBootstrap bool) bool {
	wait := h.core.waitWithoutList(now)
	return wait == WaitsForNothing || wait == WaitsForSearch && mayBootstrap
}

// namedPeer implements named.Peer.
type namedPeer struct{ *peer }

func (p namedPeer) Name() string                   { return p.name }
func (p namedPeer) Origin() Origin                 { return p.origin }
func (p namedPeer) Epoch() uint64                  { return p.epoch() }
func (p namedPeer) IsAlive(now time.Duration) bool { return p.alive(now) }
func (p namedPeer) IsSynced() bool                 { return p.isSynced() }
func (p namedPeer) State() *named.PeerState        { return &p.current.static }
func (p namedPeer) Lasting() *named.Lasting        { return &p.static }
