package cluster

import (
	"fmt"
	"time"

	"rescind/gossip"
)

const (
	// outageAfter is how long a replica goes without a read before it calls the roll, unless its limit is short.
	outageAfter = 2 * time.Second

	// maxRollCall is the largest fleet that calls the roll. Each replica must get an echo from every other every few
	// seconds, and that work grows with the square of the fleet.
	maxRollCall = 200
)

// rollCall finds out whether the database is down for every replica. None of them can confirm a logout then, so this
// replica misses none, and counts as in touch. One rollCall lasts from a read to the next. Its rules are:
//
//   - One unreachable replica makes it fail, because that replica may be confirming logouts behind a partition.
//   - It does not wait for a peer that stops cleanly while this replica is in touch. A peer that stops later may have
//     successors that this replica has never seen.
//   - An answer does not count if that replica went on reading for longer than the limit. It may have read the logouts
//     of a replica that this one does not know, or of a script.
//   - A replica without peers stays in touch, unless it was frozen for longer than the limit. New replicas may have
//     used the database meanwhile.
//   - A database that refuses this replica is not down, because new replicas may be using it.
//   - A replica with neither gossip nor NATS does not call, and is not called.
//
// Only the loop uses a rollCall.
type rollCall struct {
	readAt time.Duration // The outage follows the read that began at this time.
	asOf   time.Duration // The replica was in touch at this time.

	// answered holds the time of the latest answer of each replica that was known at some time in the outage. It is
	// forever for a replica that is excused.
	answered map[gossip.Origin]time.Duration

	// refusal is set if the database refused this replica while it was out of touch. A later outage does not bring back
	// the logouts of that time.
	refusal error
}

// rollCallResult is the state of a rollCall in a view. It is the zero value while the replica reads the database.
type rollCallResult struct {
	asOf     time.Duration
	obstacle string // This text says what holds asOf back, for operators.
}

// observe calls the roll if the latest read is old. It does so under every policy, because the peers need the answers.
func (d *databaseBackend) observe(core *gossip.Core, v *view) {
	_, readAt := d.Held()
	limit := d.state.currentPolicy().MaxStaleness
	if v.at-readAt < min(outageAfter, limit/5) {
		d.roll = nil
		core.SharedLog().SetOutage(0)
		return
	}
	if d.roll == nil || d.roll.readAt != readAt {
		d.roll = &rollCall{readAt: readAt, asOf: readAt, answered: d.replicasToCall(readAt)}
	}

	isInTouch := v.at-d.roll.asOf <= limit
	obstacle := d.whyNoRollCall(isInTouch)
	if obstacle != "" {
		core.SharedLog().SetOutage(0)
	} else {
		core.SharedLog().SetOutage(readAt)
		d.roll.noteMembers(v.members, d.fleet.stopped(), isInTouch)
		obstacle = d.roll.collect(core, v, limit)
	}
	v.rollCall = rollCallResult{asOf: d.roll.asOf, obstacle: obstacle}
}

// replicasToCall returns the registered replicas that can answer, each with the time readAt.
func (d *databaseBackend) replicasToCall(readAt time.Duration) map[gossip.Origin]time.Duration {
	replicas := map[gossip.Origin]time.Duration{}
	for _, p := range d.Peers() {
		if !p.HasNoTransport {
			replicas[gossip.Origin(p.Origin)] = readAt
		}
	}
	return replicas
}

// whyNoRollCall returns "" if this replica may call the roll, and answer the others.
func (d *databaseBackend) whyNoRollCall(isInTouch bool) string {
	refusal := d.roll.refusal
	if refusal == nil {
		refusal = d.Refusal()
	}
	if !isInTouch {
		d.roll.refusal = refusal
	}

	switch {
	case refusal != nil:
		return fmt.Sprintf("other replicas may be using it: %v", refusal)
	case !d.state.hasPeers:
		return "it has neither gossip nor NATS to ask whether other replicas can"
	case len(d.Peers()) >= maxRollCall:
		return fmt.Sprintf("a fleet of over %d replicas cannot ask whether the others can", maxRollCall)
	}
	return ""
}

// noteMembers adds the members to the roll call, and excuses the replicas that have stopped cleanly. The parameter
// stopped names those that did so in a large fleet, where they need not have been members.
func (r *rollCall) noteMembers(members []gossip.Member, stopped []gossip.Origin, isInTouch bool) {
	for _, m := range members {
		r.answered[m.Origin] = max(r.answered[m.Origin], r.readAt)
		if isInTouch && m.Left && m.Behind == 0 {
			r.answered[m.Origin] = forever
		}
	}
	for _, origin := range stopped {
		if isInTouch && !isListed(origin, members) {
			r.answered[origin] = forever
		}
	}
}

// awaitsAnyone reports whether some replica is called, and is not excused.
func (r *rollCall) awaitsAnyone() bool {
	for _, at := range r.answered {
		if at != forever {
			return true
		}
	}
	return false
}

// collect takes the latest answers, and advances r.asOf to the oldest. It describes the replica that gave that one.
func (r *rollCall) collect(core *gossip.Core, v *view, limit time.Duration) (obstacle string) {
	if !r.awaitsAnyone() && v.at-r.asOf > limit {
		return "it was frozen, so other replicas may have used the database meanwhile"
	}

	r.asOf = v.at
	var oldest gossip.Origin
	for origin, at := range r.answered {
		if report := core.SharedLog().OutageOf(origin); report.ReadBy <= r.readAt+limit {
			at = max(at, report.AsOf)
			r.answered[origin] = at
		}
		if at < r.asOf || at == r.asOf && origin < oldest {
			r.asOf, oldest = at, origin
		}
	}
	if oldest == 0 {
		return ""
	}
	name := nameAmong(v.members, oldest)
	return fmt.Sprintf("the replica %s has not confirmed the outage, and may be storing logouts", name)
}

// outOfTouch considers the latest read, which may be more recent than the view.
func (d *databaseBackend) outOfTouch(v *view, now time.Duration) time.Duration {
	_, readAt := d.Held()
	return max(now-max(readAt, v.rollCall.asOf), 0)
}

func (*databaseBackend) whyOutOfTouch(v *view) string {
	if v.rollCall.obstacle == "" {
		return "it cannot read the database, or does not reach a member with another store"
	}
	return "it cannot read the database, and " + v.rollCall.obstacle
}

// isInTouch is replica.Config.InTouch.
func (d *databaseBackend) isInTouch(limit time.Duration) bool {
	if !d.state.isReady() {
		return false
	}
	arrived := steady()
	d.AwaitReadFrom(arrived)
	if d.outOfTouch(d.state.latest(), arrived) > limit {
		// After a freeze, the first read may need new connections. A check that would fail waits as long as a strict one,
		// which is not at all once the database has been away for a second.
		d.AwaitLease(arrived)
	}
	return d.outOfTouch(d.state.latest(), arrived) <= limit && d.answersChecks()
}
