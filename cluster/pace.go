package cluster

import (
	"sync/atomic"
	"time"

	"rescind"
	"rescind/gossip"
)

// pace tracks whether a replica in memory needs frequent heartbeats. Such replicas slow their heartbeats while none of
// them does. All methods are safe for concurrent use.
type pace struct {
	state *nodeState
	wake  chan<- struct{} // A signal wakes the loop.

	// Until this time on the monotonic clock, callers need a staleness bound below gossip.RelaxedStaleness.
	tightUntil atomic.Int64
}

// keepFresh keeps the staleness bound below limit for about the given length of time. It never blocks.
func (p *pace) keepFresh(limit, length time.Duration) {
	if limit >= gossip.RelaxedStaleness || p.state.store.Volatile == nil {
		return
	}
	// Every check with a tight limit gets here, so write tightUntil and wake the loop at most once a minute.
	for until := steady() + length; ; {
		old := p.tightUntil.Load()
		if time.Duration(old) > until-time.Minute {
			return
		}
		if p.tightUntil.CompareAndSwap(old, int64(until)) {
			signal(p.wake)
			return
		}
	}
}

// needsTightBound reports whether this node needs frequent heartbeats. It does if the policy or a caller needs a tight
// staleness bound. It also does if the default ack level depends on which replicas are alive, because a killed replica
// counts as alive for longer after a slow heartbeat.
func (p *pace) needsTightBound() bool {
	policy := p.state.currentPolicy()
	countsLiveReplicas := policy.Ack == rescind.AckAll || policy.Ack == rescind.AckMajority && policy.ServeStale
	byPolicy := policy.RejectStale || policy.MaxStaleness < gossip.RelaxedStaleness || countsLiveReplicas
	return byPolicy || steady() < time.Duration(p.tightUntil.Load())
}
