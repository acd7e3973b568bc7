package gossip

import "time"

// Status is a snapshot of a node's relation to its cluster.
type Status struct {
	// Identity is the cluster's identity for display, or "" while it is not known. With dynamic membership, it is the
	// origin of the node that bootstrapped the cluster. With static membership, it is the ClusterID.
	Identity string

	// Met is true if this node has received a message from another member since it started.
	Met bool

	// Counted is true if the other members take this node's writes into account when they compute their staleness
	// bounds. It is true once a member has confirmed this since this node started, or if this node knows no other
	// member.
	//
	// For example, Counted is false for a node that left the cluster and restarted where no member can reach it,
	// because the others still consider that node gone. Members that use a shared log need not confirm anything,
	// because they read this node's writes from the log.
	Counted bool

	// Merged is true if this node has come into contact with a separately bootstrapped cluster since this process
	// started. Meeting describes the latest such contact, and MergedAt is its time.
	Merged   bool
	Meeting  Meeting
	MergedAt time.Duration

	// Downloading is true while a snapshot download is in progress, unless the download is waiting for this node's
	// disk. Transfer describes that download.
	Downloading bool
	Transfer    Transfer
}

// Status returns the node's current relation to its cluster.
func (c *Core) Status() Status {
	s := Status{Identity: c.membership.identity(), Met: c.readiness.hasMet(), Counted: c.ackGate.isOpen(c.tickedAt)}
	if d := c.dynamic(); d != nil {
		s.Meeting, s.MergedAt, s.Merged = d.cluster.lastMeeting()
	}
	s.Transfer, s.Downloading = c.snapshot.status()
	return s
}

// Stats is a snapshot of a Core's figures. The counts are totals since the Core was created, except for
// Crowded.Untold, which is a current value.
type Stats struct {
	Compared CompareStats
	Replayed Replayed
	Refused  Refused
	Crowded  Crowded

	TurnedAway uint64 // TurnedAway counts the messages from nodes for which there was no capacity.
	Copies     uint64 // Copies counts the announcements that a process runs from a copy of a node's data directory.
	Capacity   int    // Capacity is the maximum number of other members that this node can track.
}

// Stats returns the Core's current figures.
func (c *Core) Stats() Stats {
	return Stats{
		Compared: c.antiEntropy.stats, Replayed: c.replay.stats, Refused: c.refused, Crowded: c.peers.crowded,
		TurnedAway: c.peers.turnedAway, Copies: c.clones.reports, Capacity: c.membership.capacity(),
	}
}
