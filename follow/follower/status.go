package follower

import (
	"cmp"
	"math"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/follow/stream"
)

// Status is a follower's view of itself at one moment.
type Status struct {
	Name     string
	Ready    bool
	State    string   // seeking, greeted, loading or following
	Parent   string   // the latest one
	Relays   int      // between this node and a member
	Members  []string // of the cluster, as the parent says
	Trouble  string   // why no parent is followed, or what else an operator should know, or ""
	ClockOff time.Duration

	// Identity is the cluster's identity, and MaxRevocations is the limit of its list, as the parent states them.
	// They are zero if no parent has stated them.
	Identity       string
	MaxRevocations int

	// OtherCluster describes a parent of another cluster that the node has refused within the
	// last 15 minutes, or is "". Orphaned says that the node has followed no parent since. If all
	// members were rebuilt empty, the node then holds the last copy of their revocations.
	OtherCluster string
	Orphaned     bool

	// LifetimeConflict says that Config.MaxLifetime exceeds the members' maximum, or that parents
	// have stated different maximums within the last 15 minutes. Otherwise it is "".
	LifetimeConflict string

	Staleness time.Duration // see Node.Staleness
	Known     bool          // whether Staleness has a meaning

	Revocations map[rescind.Scope]int
	Filter      filter.Stats

	// Pending counts the revocations that are in effect only at this node: their Revoke has
	// failed, and no member has stored them since. They are lost if the process ends. Refusal
	// is a parent's latest error for one of them, or "".
	Pending int
	Refusal string

	Healed  uint64 // records that were missing here and that only a comparison found
	Unsound uint64 // parts of the set in memory that were found corrupted

	Followers *stream.Stats // of a relay, or nil

	// NotEnforcing describes the followers and feed readers of a relay that are too old to enforce suspensions. It is
	// empty while no subject is suspended.
	NotEnforcing []string
}

// Status returns the state of this moment. It allocates: it is for people and metrics.
func (n *Node) Status() Status {
	s := n.standing.Load()
	status := Status{
		Name: n.cfg.Name, Ready: n.KnowsTime(), State: s.state.String(), Parent: s.parent, Relays: len(s.told.Path),
		Members: s.told.Members,
		Trouble: s.trouble, ClockOff: s.clockOff, Revocations: make(map[rescind.Scope]int), Filter: n.set.Stats(),
	}
	status.Identity = s.cluster.ID
	status.MaxRevocations = int(min(s.cluster.MaxRevocations, math.MaxInt)) // #nosec G115 -- bounded
	status.OtherCluster = s.conflicts.refused.recent()
	status.Orphaned = s.conflicts.orphaned && status.OtherCluster != ""
	status.LifetimeConflict = cmp.Or(s.conflicts.changed.recent(), n.excessLifetime())
	status.Healed, status.Unsound = n.healed.Load(), n.unsound.Load()
	_, status.Pending, status.Refusal = n.writes.backlog()
	status.Staleness, status.Known = n.Staleness()
	for _, scope := range rescind.Scopes() {
		status.Revocations[scope] = n.set.Held(scope)
	}
	if n.followers != nil {
		stats := n.followers.Stats()
		status.Followers = &stats
	}
	if outdated := n.outdated(); len(outdated) > 0 && n.set.AnySuspended(rescind.MillisOf(n.wallClock())) {
		status.NotEnforcing = outdated
	}
	return status
}
