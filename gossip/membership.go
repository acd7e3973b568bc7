package gossip

import (
	"time"

	"rescind"
)

// membership decides which nodes belong to the cluster. That determines whose acknowledgements count, and which nodes
// Core.Staleness must take into account. New chooses one of four implementations:
//
//   - dynamicMembership accepts every node that it can reach, and measures staleness against all of them.
//   - memoryMembership is a dynamicMembership for nodes without storage, whose list has a start time.
//   - storeMembership is a dynamicMembership for nodes with storage, which take such a list over.
//   - staticMembership has a configured list of names, and works with majorities of that list.
//
// The exported methods that apply to a single kind of membership ask which implementation they have. So does the
// heartbeater, because only the dynamic kinds have a vectorAdvertiser, and close the ackGate when a peer leaves.
// Several other parts of the protocol ask whether Config.Memory is set, chiefly the pace of heartbeats (pace.go).
//
// The methods of the interface are grouped by their caller.
type membership interface {
	admissionPolicy
	heartbeatPolicy
	progressPolicy
	storagePolicy
	memberStatus
}

// admissionPolicy decides which origins are peers.
type admissionPolicy interface {
	// accepts reports whether m is processed at all. p is the sender, or nil if the sender is not a peer.
	accepts(now time.Duration, p *peer, m Message) bool

	// admit adds origin o to the peer table, after a recent signed message from o has arrived. It returns the new peer,
	// or nil if the table is full.
	admit(now time.Duration, o Origin) *peer

	// lacksPlace reports whether the cluster is full, and does not admit this starting node.
	lacksPlace(now time.Duration) bool

	// capacity returns the maximum number of other members that this node can track.
	capacity() int

	// prune removes the peers that are gone from the peer table, and may leave tombstones for them. Core.Tick calls it.
	prune(now time.Duration)
}

// heartbeatPolicy writes and reads the parts of messages that depend on the kind of membership.
type heartbeatPolicy interface {
	// describe adds the cluster's identity or the member configuration to an outgoing heartbeat.
	describe(now time.Duration, b *Heartbeat)

	// config returns the member configuration for an outgoing Ack, or nil.
	config() *MemberConfig

	// vector returns this node's whole version vector, with its own entry first.
	vector(now time.Duration) []VectorEntry

	// fillVector sets the version vector of the outgoing heartbeat b. receiver is 0 if b goes to all peers.
	fillVector(now time.Duration, receiver Origin, b *Heartbeat)

	// needsFastHeartbeats reports whether the membership keeps this node from slowing its heartbeats down.
	needsFastHeartbeats() bool

	// trustsPrevious reports whether to believe b.Previous, the position at which the heartbeat's sender says that its
	// previous epoch ended.
	trustsPrevious(b *Heartbeat) bool

	// observeHeartbeat is called for each new heartbeat from p, after all other processing of that heartbeat.
	observeHeartbeat(now time.Duration, p *peer, b receivedHeartbeat)

	// observeAck processes p's acknowledgement of this node's records up to the sequence number seq. It reports whether
	// the acknowledgement counts. config is the member configuration that p sent with the acknowledgement, or nil.
	observeAck(p *peer, seq uint64, config *MemberConfig) bool
}

// progressPolicy decides when this node has caught up, and how stale it may be.
type progressPolicy interface {
	// advance updates the membership's state after watermarks have advanced.
	advance(now time.Duration)

	// snapshotInstalled is called when a snapshot download is complete. listStart is the start time of the list that
	// the snapshot was taken from, or 0 if a source held no list. vector is the version vector that came with it.
	snapshotInstalled(now time.Duration, listStart rescind.Millis, vector map[Origin]VectorEntry)

	// needsAdvance reports whether the Core has to call the advance method after every message. If the result is false,
	// calling advance at the next Tick is soon enough.
	needsAdvance() bool

	// tick is called at the end of Core.Tick.
	tick(now time.Duration)

	// isCaughtUp reports whether this node now holds enough records to answer revocation checks. Once the result has
	// been true, the Core regards this node as caught up for the rest of the process run.
	isCaughtUp(now time.Duration) bool

	// catchesUpByAntiEntropy reports whether this node has a second way to catch up, besides isCaughtUp: an
	// anti-entropy round with one member that finds no differences.
	catchesUpByAntiEntropy() bool

	// isSynced implements Core.Synced.
	isSynced() bool

	// staleness implements Core.Staleness.
	staleness(now time.Duration) (asOf time.Duration, known bool)
}

// storagePolicy connects the membership to commits.
type storagePolicy interface {
	// restore loads what storage holds about origin o: the watermark at, and the peer state s. New calls it.
	restore(now time.Duration, o Origin, at Position, s StoredPeer)

	// persists reports whether commits may store this node's watermark for p's records. The decision matters because,
	// after a restart, this node treats every origin with a stored watermark as a member.
	persists(p *peer) bool

	// hasDeparted reports whether peer p should be stored with the PeerStatus Left, as a member that has left the
	// cluster.
	hasDeparted(p *peer) bool

	// addOwnWatermark adds this node's own watermark to the watermarks of a commit. It does nothing if the membership
	// does not need this node's watermark to be stored.
	addOwnWatermark(watermarks map[Origin]Position)

	// unsaved reports whether the membership has state that is not committed yet. If urgent is true, a commit must
	// start for that state. If only lazy is true, the state can wait for the next periodic commit of the watermarks.
	unsaved(now time.Duration) (urgent, lazy bool)

	// fillCommit adds the unsaved state to a commit that is about to start.
	fillCommit(now time.Duration, commit *Commit)

	// committed is called when a commit is durable, before any acknowledgement for it is sent.
	committed(commit *Commit)
}

// memberStatus implements the exported methods of Core that have the same names. They are documented there.
type memberStatus interface {
	members(now time.Duration) []Member
	identity() string
	namedElsewhere() []string
}

// newMembership returns the membership that c's configuration asks for.
func newMembership(c *Core) membership {
	switch {
	case c.cfg.Members != nil:
		return newStaticMembership(c)
	case c.cfg.Memory != nil:
		return newMemoryMembership(c)
	case c.cfg.Store != nil:
		return newStoreMembership(c)
	}
	return newDynamicMembership(c)
}
