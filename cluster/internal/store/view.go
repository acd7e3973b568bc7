package store

import (
	"slices"
	"time"

	"rescind"
	"rescind/gossip"
)

// View is the part of a snapshot of the protocol's state that a store may read. A published view is immutable.
type View struct {
	At      time.Duration // The view was made at this time.
	Members []gossip.Member

	Synced  bool // The node has caught up with the cluster, or has no peers to catch up with.
	MetPeer bool // A message from another member has arrived since the node started.
	Counted bool // The peers know that this node is running, so they will notice if they lack its records.

	// The list holds every record that Store.Shared had acknowledged by ReadAsOf.
	ReadAsOf time.Duration

	// The remaining fields are not set yet in the view that Agreement.Ready and Agreement.Observe receive.
	Standing

	ExpiryTime    rescind.Millis // This is the current time for the purpose of expiring records.
	ExpiryTrusted bool           // ExpiryTime is reliable enough to delete expired records.
	ClockTrials   gossip.ClockTrials
}

// Standing is a store's judgement of a View.
type Standing struct {
	// If IsBounded, the list holds every record that the members had acknowledged by AsOf. Otherwise AsOf is
	// meaningless. A node that is not synced has no bound, whatever its store says.
	AsOf      time.Duration
	IsBounded bool

	// InTouchAt is when a node with Store.Shared was last in touch. Any other node is in touch while AsOf advances.
	InTouchAt     time.Duration
	WhyOutOfTouch string // This text names the likely cause, in case the node is out of touch for too long.

	// OwesAnswer says that a peer may still await this node's answer to the roll call in an outage of the database.
	OwesAnswer bool

	// IsClockOff says that this machine's wall clock differs too much from most others, by ClockBehind.
	IsClockOff  bool
	ClockBehind time.Duration

	Warnings []Reason // These are the problems that the node has with its store.

	Count *gossip.Decisions // This is the count of the running replicas. It is nil unless the store is Volatile.
	Named *gossip.Quorum    // This is the state of the configured members. It is nil if there is no such list.
}

// StandingAmongPeers returns the standing of a node that relies on the heartbeats of its members.
func StandingAmongPeers(core *gossip.Core, now time.Duration) Standing {
	s := Standing{WhyOutOfTouch: "it does not reach enough of the other members, which may be confirming logouts"}
	s.AsOf, s.IsBounded = core.Staleness(now)
	s.ClockBehind, s.IsClockOff = core.ClockOff(now)
	return s
}

// Readiness is a store's answer to whether the node may answer checks.
type Readiness struct {
	Verdict Verdict
	Reasons []Reason // The node's status shows these.
	Failure error    // If this error is not nil, the node fails.
}

// Verdict is the kind of a Readiness. A node that has been ready stays so, whatever the verdict.
type Verdict uint8

const (
	// NotReady and Ready are for a store that decides by itself.
	NotReady Verdict = iota
	Ready

	// AfterCatchingUp leaves the decision to the member's own rule: the node needs a peer's list, or evidence that it
	// is the first node, or to have read Store.Shared for long enough. Once that rule is met, any Reasons keep the node
	// unready.
	AfterCatchingUp

	// LogSuffices is like AfterCatchingUp, but the node has caught up by reading Store.Shared, and needs no peer.
	LogSuffices
)

// Waiting returns the verdict NotReady, with its reason.
func Waiting(why Reason) Readiness { return Readiness{Verdict: NotReady, Reasons: []Reason{why}} }

// Forever outlasts every process, and does not overflow when it is added to the monotonic clock.
const Forever = 100 * 365 * 24 * time.Hour

// DependsOnMembers reports whether the number of acknowledgements that ack needs depends on the member list.
func DependsOnMembers(ack rescind.Ack) bool {
	return ack == rescind.AckAll || ack == rescind.AckMajority
}

// CountsInOpenCluster reports whether m counts for the ack levels "all" and "majority" if no list names the members.
func CountsInOpenCluster(m gossip.Member) bool { return m.Counts && !m.Left }

// MajorityOfDisks returns how many of the members of an open cluster form a majority of its disks together with this
// node.
func MajorityOfDisks(members []gossip.Member) int {
	others := 0
	for _, m := range members {
		if CountsInOpenCluster(m) && !m.InMemory {
			others++
		}
	}
	return (others + 1) / 2
}

// IsListed reports whether o is one of the members.
func IsListed(o gossip.Origin, members []gossip.Member) bool {
	return slices.ContainsFunc(members, func(m gossip.Member) bool { return m.Origin == o })
}

// NameAmong returns the name of a member. For any other replica it returns the origin, which that replica logs at its
// start.
func NameAmong(members []gossip.Member, origin gossip.Origin) string {
	for _, m := range members {
		if m.Origin == origin {
			return m.Name
		}
	}
	return origin.String()
}
