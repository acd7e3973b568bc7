package gossip

import (
	"time"

	"rescind/gossip/internal/wire"
)

// peer is this node's state for one other origin. Each state machine keeps its part in one field.
//
// The embedded peerEpoch describes the origin's current epoch only. The other fields survive a restart of the origin.
// The exception is that a state machine may reset some of its own state in its peerRestarted method.
type peer struct {
	origin Origin
	name   string // from the latest heartbeat or from storage; empty if there was neither

	peerEpoch
	watermarks
	liveness
	admission

	stored storedState    // owned by peerTable
	bound  stalenessBound // how current this node's copy of the peer's records is; see proveEchoes and Core.Vouch

	// vectorProof is the latest proof that this node holds every record that the peer had stored at a given time, or nil
	// if there is none. It is owned by staticMembership. It survives a restart of the peer, because the records stay
	// stored.
	vectorProof *vectorProof

	// leaveRelayedAt is owned by heartbeatRelay. It is when the peer's Leave was last relayed.
	leaveRelayedAt time.Duration

	keys        peerKeys          // owned by authenticator
	clone       cloneReport       // owned by cloneDetector
	skew        skew              // owned by wallClock
	budget      sendBudget        // owned by replayGuard
	batchSize   adaptiveBatchSize // shared by repair, snapshots and anti-entropy
	snapshot    peerSnapshot      // owned by snapshotTransfer
	antiEntropy peerAntiEntropy   // owned by antiEntropy
}

// peerEpoch holds everything that is valid for one epoch of a peer. Core.enter replaces it by a single assignment,
// so a field that is added here cannot leak into the next epoch.
type peerEpoch struct {
	stream
	ownClaims
	echoState

	// hasPriorEpochs is true if this node holds every record that the origin itself still held from its earlier epochs.
	// stream.received is a valid watermark only while hasPriorEpochs is true. The field becomes true when watermarks.past
	// reaches watermarks.previous, or when a snapshot supplies the records.
	hasPriorEpochs bool

	known   bool   // the origin has reported, in this epoch, where its previous epoch ended
	lost    bool   // no repair log has the missing range, so a snapshot is needed
	logged  bool   // the origin writes its records to the shared log, see Core.Vouch
	left    bool   // the origin has left, according to itself or to a third node
	durable uint64 // the origin's records up to this number are committed here
	acked   uint64 // the peer has committed this node's records up to this number

	enteredAt time.Duration // when this node first learned of the epoch

	// views is the peer's version vector, assembled from the entries that its heartbeats have carried so far. It is nil
	// before the first heartbeat.
	views    map[Origin]VectorEntry
	coverage vectorCoverage

	relays  map[Origin]*relayPath // owned by heartbeatRelay; the key is the author of the relayed heartbeats
	dynamic dynamicPeer           // owned by dynamicMembership
	static  staticPeer            // owned by staticMembership
	repair  peerRepair            // owned by repairer
}

// ownClaims holds what a peer has stated in its own signed messages during its current epoch. Reports from other nodes
// never change it.
type ownClaims struct {
	epochConfirmed bool     // a signed message of this epoch has arrived during this process run
	heartbeatN     uint64   // the number of the latest heartbeat; 0 before the first
	heartbeat      *Message // the latest heartbeat, kept for relaying
	leave          *Message // the Leave, kept for relaying
	stated         uint64   // the highest stream length that the peer has stated
	synced         bool     // the peer's latest heartbeat says that the peer has caught up with a member

	// disputed is set only while the peer's epoch is in dispute: other nodes have reported a newer epoch than the peer
	// states in its own heartbeats. The field identifies the latest of those heartbeats by its epoch and its heartbeat
	// number. See heartbeater.answers.
	disputed Position
}

// watermarks records how much of an origin's streams this node holds across epochs.
type watermarks struct {
	previous Position // the end of the previous epoch, as the origin states it
	past     Position // how much of the earlier epochs this node holds

	// needsSnapshotEpoch is nonzero if the origin has reported records of its earlier epochs that this node lacks. The
	// value is the epoch in which the origin reported them. A snapshot supplies the records and resets the value to 0.
	needsSnapshotEpoch uint64

	committing   Position // how far this node had received the origin's stream when the current commit began
	committed    Position // the origin's watermark in this node's storage; only retractEpoch lowers it
	acknowledged Position // the last position that was acknowledged to the origin

	// matchOfOurPriorEpochs is the position up to which the peer holds the records of this node's earlier epochs.
	matchOfOurPriorEpochs Position
}

// liveness records when a peer was last known to be running.
type liveness struct {
	// heardAt is when this node, or a peer that reported it, last received the peer's heartbeat.
	heardAt time.Duration

	fromDisk bool // the peer was loaded from disk and has not been heard since, so heardAt is a guess
	met      bool // a fresh heartbeat of any epoch has arrived during this process run
	removed  bool // an administrator has removed the peer, see Core.Remove
}

// heardDirectly records a heartbeat from the peer. The parameter at is the heartbeat's effective send time. The
// parameter echoed is true if the heartbeat echoes one of this node's heartbeats. A replayed heartbeat neither undoes a
// removal nor makes the peer look alive.
func (l *liveness) heardDirectly(now, at time.Duration, echoed bool) {
	fresh := at == now
	l.met = l.met || fresh
	l.removed = l.removed && !echoed && !fresh
	l.fromDisk = l.fromDisk && at < l.heardAt
	l.heardAt = max(l.heardAt, at)
}

// heardIndirectly records a third node's report about the peer. The parameter age says how long ago the third node last
// received a heartbeat from the peer.
func (l *liveness) heardIndirectly(now, age time.Duration) {
	switch {
	case age == wire.AgeUnknown:
	case l.fromDisk:
		l.heardAt, l.fromDisk = now-age, false
	default:
		l.heardAt = max(l.heardAt, now-age)
	}
}

// admission records the evidence that a peer is a real member, and not an origin that another node invented.
type admission struct {
	// admitted becomes true when the peer echoes a heartbeat of this node, or when the peer is loaded from storage. Once
	// true, it stays true.
	admitted bool
	vouched  bool // an admitted peer counts this peer as a member
	witness  bool // the peer has counted this node as a member during this process run, see ackGate

	introducer Origin // the peer whose indirect report created this entry, or 0
	introduced int    // how many peer table entries were created from this peer's reports; at most maxIntroduced
}

func (p *peer) at() Position { return Position{Epoch: p.epoch, Seq: p.received} }

func (p *peer) alive(now time.Duration) bool { return !p.left && now-p.heardAt < aliveWithin }

// isDirectlyReachable reports whether p is alive and has itself confirmed its current epoch.
func (p *peer) isDirectlyReachable(now time.Duration) bool { return p.epochConfirmed && p.alive(now) }

// isMember reports whether the staleness bound of a dynamic cluster must cover p. That is so if p is admitted or
// writes to the shared log, or if another member vouches for p and p is directly reachable.
func (p *peer) isMember(now time.Duration) bool {
	return p.isEstablished() || p.vouched && p.isDirectlyReachable(now)
}

// isEstablished reports whether p is a member even while it is unreachable.
func (p *peer) isEstablished() bool { return p.admitted || p.logged }

// holdsToHead reports whether this node holds every record that p is known to have written, in any epoch.
func (p *peer) holdsToHead() bool { return p.hasPriorEpochs && p.received >= p.head }

// shown returns p's name for display, or its origin if the name is not known.
func (p *peer) shown() string {
	if p.name == "" {
		return p.origin.String()
	}
	return p.name
}

// noHeartbeat is the empty placeholder for a peer that has not sent a heartbeat yet. It must not be modified.
var noHeartbeat Heartbeat

// latestHeartbeat returns p's latest heartbeat, or an empty one. The caller must not change it.
func (p *peer) latestHeartbeat() *Heartbeat {
	if p.heartbeat != nil {
		if beat, ok := p.heartbeat.Body.(*Heartbeat); ok {
			return beat
		}
	}
	return &noHeartbeat
}

// enter switches peer p to the given epoch if that is newer than p's current epoch. It reports whether p is in the
// given epoch afterwards.
func (c *Core) enter(now time.Duration, p *peer, epoch uint64) bool {
	if epoch > p.epoch {
		p.beginEpoch(now, epoch)
		c.snapshot.peerRestarted(p)
		c.antiEntropy.peerRestarted(p)
	}
	return epoch == p.epoch
}

// beginEpoch resets p's per-epoch state for a new epoch. It first saves in p.past how much of the earlier epochs this
// node holds, which later decides whether any of their records are missing.
func (p *peer) beginEpoch(now time.Duration, epoch uint64) {
	if p.hasPriorEpochs {
		p.past = later(p.past, p.at())
	}
	// p.committed can be ahead of p.past. This happens if this node acknowledged records from p, and later learned that
	// older records from p are missing here.
	p.past = later(p.past, p.committed)
	p.peerEpoch = peerEpoch{stream: stream{epoch: epoch}, enteredAt: now, echoState: echoState{greet: true}}
}

// resumeAt sets p's stream to a position that was stored earlier.
func (p *peer) resumeAt(at Position) {
	p.stream = stream{epoch: at.Epoch, received: at.Seq, head: at.Seq}
	p.durable = at.Seq
	p.committed, p.acknowledged = at, at
}

// settle sets hasPriorEpochs if this node holds everything up to the stated end of p's previous epoch.
func (p *peer) settle() {
	if p.known && p.needsSnapshotEpoch == 0 && !p.past.Before(p.previous) {
		p.hasPriorEpochs = true
	}
}

// buildsOn records p's statement of where its previous epoch ended.
func (p *peer) buildsOn(previous Position) {
	if p.known && p.previous.Before(previous) && p.past.Before(previous) {
		// p now reports that its previous epoch ended later than it first said, and this node lacks the extra records.
		p.hasPriorEpochs, p.needsSnapshotEpoch = false, p.epoch
	}
	p.previous, p.known = previous, true
	p.settle()
}

// stateHead records the stream length that p has stated in a signed message. Records that have arrived with sequence
// numbers beyond that length may be forged. They stay applied, but this node requests those sequence numbers again if
// p's stream later grows to include them.
func (p *peer) stateHead(head uint64) {
	p.stated = max(p.stated, head)
	p.endAt(p.stated)
}

// learn records that this node now holds all of p's records that the version vector entry v covers.
func (c *Core) learn(now time.Duration, p *peer, v VectorEntry) {
	if p.isDirectlyReachable(now) && v.At.Epoch > p.epoch {
		return // while p is reachable, only p itself may announce its next epoch
	}
	c.enter(now, p, v.At.Epoch)
	if p.epochConfirmed {
		v.At.Seq = min(v.At.Seq, p.reach())
	}
	past := v.Past
	if v.Based && v.At.Epoch >= p.needsSnapshotEpoch {
		p.needsSnapshotEpoch = 0
	}
	switch {
	case v.At.Epoch == p.epoch:
		p.hasPriorEpochs, p.lost = p.hasPriorEpochs || v.Based, false
		p.skip(v.At.Seq)
	case v.Based:
		past = later(past, v.At)
	}
	p.past = later(p.past, past)
	p.settle()
}

// vectorEntry returns the entry for p in this node's version vector. It leaves Counts unset.
func (p *peer) vectorEntry(now time.Duration) VectorEntry {
	// Report that p has left only once all of p's records are durable here. A node that receives the report stops
	// including p in its staleness bound.
	left := p.left && p.hasPriorEpochs && p.durable >= p.head
	at, past, based := p.durableView()
	v := VectorEntry{
		Origin: p.origin, At: at, Past: past, Based: based, Left: left, Echo: p.heartbeatN, Age: max(0, now-p.heardAt),
	}
	if p.fromDisk {
		v.Age = wire.AgeUnknown
	}
	if p.hasUnstoredReturn() {
		v.Echo = 0
	}
	return v
}

// claimsNothing reports whether v covers no records.
func claimsNothing(v VectorEntry) bool { return v.At.Seq == 0 && !v.Based && v.Past == Position{} }
