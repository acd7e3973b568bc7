package follower

import (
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
}

// Status returns the state of this moment. It allocates: it is for people and metrics.
func (n *Node) Status() Status {
	s := n.standing.Load()
	status := Status{
		Name: n.cfg.Name, Ready: n.KnowsTime(), State: s.state.String(), Parent: s.parent, Relays: len(s.told.Path),
		Members: s.told.Members,
		Trouble: s.trouble, ClockOff: s.clockOff, Revocations: make(map[rescind.Scope]int), Filter: n.set.Stats(),
	}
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
	return status
}
