package gossip

import "time"

// State reports whether a node is ready, and why.
type State uint8

// The order of the states matters: a node is ready in StateOwnDisk, StateFirst and StateSynced, which come last.
const (
	StateLooking       State = iota // the node is looking for a member
	StateSynchronising              // the node has reached a member and has not caught up yet
	StateFull                       // the cluster has no place for this node
	StateForeign                    // another node is present, but uses a different key
	StateEmpty                      // the data directory has never caught up, and other members may exist
	StateOwnDiskOnly                // no member was reached, and the node may not answer from local data alone
	StateOwnDisk                    // no member was reached, so the node answers from its local data
	StateFirst                      // there is no other node
	StateSynced                     // the node has caught up
)

// Ready reports whether a node in this state answers checks.
func (s State) Ready() bool { return s >= StateOwnDisk }

// ReadinessInput holds the facts for Core.Standing that only the caller knows.
type ReadinessInput struct {
	Waited    bool // the startup period in which the node looks for members is over
	Nobody    bool // every transport works and confirms that there is no other node
	Foreign   bool // another node is present, but uses a different key
	Bootstrap bool // the operator has declared this node the first of its cluster
	OwnDisk   bool // allows the node to answer checks from local data alone, if it has caught up in the past
}

// fullFor is how long a node stays in StateFull after a member reports that it has no capacity for the node.
const fullFor = 10 * time.Second

// readiness tracks whether this node knows enough to answer checks.
//
// It guarantees that a timeout alone never makes a node ready. The node must have caught up with a member, or a
// transport or the operator must confirm that the node may run alone. The membership decides what catching up means. A
// node that has caught up once stays caught up.
type readiness struct {
	commits *commitQueue // records whether the data directory has ever caught up with the cluster

	caughtUp  bool // this node has caught up during this process run
	firstNode bool // the caller has called MarkFirstNode

	met    bool          // a message from another member has arrived since this node started
	metAt  time.Duration // when the last heartbeat or Full message arrived, not counting possible replays
	echoed bool          // a member has confirmed a heartbeat that this node sent since it started
	fullAt time.Duration // when a member last sent Full; 0 means never
}

func (r *readiness) hasCaughtUp() bool { return r.caughtUp }

// isInformed reports whether this node has caught up or is the first of its cluster.
func (r *readiness) isInformed() bool { return r.caughtUp || r.firstNode }

func (r *readiness) markCaughtUp() { r.caughtUp = true }

func (r *readiness) markFirstNode() { r.firstNode = true }

func (r *readiness) isFirstNode() bool { return r.firstNode }

func (r *readiness) hasMet() bool { return r.met }

// observeMember records that another member is running, because a recently sent message of that member has arrived.
func (r *readiness) observeMember(now time.Duration) { r.met, r.metAt = true, now }

// observeEcho records that a member has echoed (confirmed receipt of) a heartbeat of this node.
func (r *readiness) observeEcho() { r.met, r.echoed = true, true }

// forgetMembers lets this node start as if it had met nobody. The members must be gone, and this node must have copied
// their records.
func (r *readiness) forgetMembers() {
	r.met = false
	r.echoed = false
}

// observeFull records that a member has rejected this node with a Full message. If fresh is false, the message may be a
// replay, and is ignored.
func (r *readiness) observeFull(now time.Duration, fresh bool) {
	if fresh {
		r.fullAt = now
		r.observeMember(now)
	}
}

// wasRefused reports whether a member has recently rejected this node with a Full message.
func (r *readiness) wasRefused(now time.Duration) bool {
	return r.fullAt != 0 && now-r.fullAt < fullFor
}

// awaitsMember reports whether this node has found another member, and must therefore catch up before it is ready.
//
// There is one exception. A sender that never echoes this node's heartbeats may not be a real member, because anyone
// who has the cluster key can send messages. If no sender has echoed, this node stops waiting once no message has
// arrived for the duration maxPeerWait. It does so only if its data directory has caught up in the past.
func (r *readiness) awaitsMember(now time.Duration) bool {
	mayGiveUp := !r.echoed && r.commits.isComplete() && now-r.metAt >= maxPeerWait
	return r.met && !mayGiveUp
}

// state returns the State of a node that is neither synced nor in StateFull. transferring is true during a snapshot
// transfer, and alone is true if the node knows no other origin.
func (r *readiness) state(now time.Duration, in ReadinessInput, transferring, alone bool) State {
	isProvenAlone := alone && in.Nobody
	mayBootstrap := in.Bootstrap && (alone || !r.commits.isComplete())
	switch {
	case r.awaitsMember(now) || transferring:
		return StateSynchronising
	case in.Foreign:
		return StateForeign
	case !in.Waited:
		return StateLooking
	case isProvenAlone, mayBootstrap:
		return StateFirst
	case !r.commits.isComplete():
		return StateEmpty
	case in.OwnDisk:
		return StateOwnDisk
	default:
		return StateOwnDiskOnly
	}
}

// Standing returns whether a node with dynamic membership is ready, and why.
//
// In three cases, the node has evidence that it is not alone, and waiting for a timeout does not make it ready: a
// member has echoed one of the node's heartbeats, a snapshot transfer has begun, or a node with a different key is
// present.
//
// If the node's data directory has never caught up, any record may be missing from it. Such a node becomes ready
// without reaching a member only if it is the first node of the cluster.
func (c *Core) Standing(now time.Duration, s ReadinessInput) State {
	if c.Synced() {
		return StateSynced
	}

	if c.membership.lacksPlace(now) {
		return StateFull
	}

	alone := len(c.peers.all()) == 0 && !c.peers.hasTombstones()
	return c.readiness.state(now, s, c.snapshot.isActive(), alone)
}

// MarkFirstNode declares this node the first of its cluster. No records then exist other than this node's, so joining
// nodes can catch up with this node. The next commit marks the data directory as complete.
func (c *Core) MarkFirstNode() {
	c.readiness.markFirstNode()
	c.commits.markComplete()
}

// mayStartList reports whether this node holds no revocation list yet, and will start an empty one unless it finds a
// peer. That applies to a starting replica in memory, and to a starting node with new storage.
func (c *Core) mayStartList() bool {
	isEmpty := c.cfg.Memory != nil || c.cfg.Store != nil && c.cfg.Store.New
	return isEmpty && !c.Synced()
}
