package cluster

import (
	"time"

	"rescind/cluster/internal/store"
	"rescind/internal/replica"
)

// leasedChecks makes the checks of a node with store.Leases wait if the latest read of the log is too old.
type leasedChecks struct {
	state  *nodeState
	leases store.Leases
}

// configure replaces the functions with which a check asks whether the node may answer.
func (c *leasedChecks) configure(checks *replica.Config) {
	checks.Leased = c.awaitLease
	checks.InTouch = c.isInTouch
	checks.Ready = func() bool {
		c.awaitRead()
		return c.state.answersChecks()
	}
	checks.Staleness = func() (time.Duration, bool) {
		c.awaitRead()
		return c.state.staleness()
	}
}

func (c *leasedChecks) awaitRead() {
	if c.state.isReady() {
		c.leases.AwaitRead()
	}
}

func (c *leasedChecks) awaitLease(maxStaleness time.Duration) bool {
	arrived := steady()
	if !c.state.isReady() || !c.leases.AwaitLease(arrived) {
		return false
	}
	bound, known := c.state.stalenessAt(arrived)
	return known && bound <= maxStaleness && c.state.answersChecks()
}

func (c *leasedChecks) isInTouch(limit time.Duration) bool {
	if !c.state.isReady() {
		return false
	}
	arrived := steady()
	c.leases.AwaitReadFrom(arrived)
	lag := c.state.outOfTouch(c.state.latest(), arrived)
	if lag > limit {
		// After a freeze, the first read may need new connections. A check that would fail waits as long as a strict one,
		// which is not at all once the database has been away for a second.
		c.leases.AwaitLease(arrived)
		lag = c.state.outOfTouch(c.state.latest(), arrived)
	}
	return lag <= limit && c.state.answersChecks()
}
