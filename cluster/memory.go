package cluster

import (
	"sync/atomic"
	"time"

	"rescind"
	"rescind/gossip"
)

// Memory configures a replica without a disk. The replicas hold the revocation list in memory, and spread it through
// Config.Gossip, Config.NATS or both. While one replica that holds a revocation lives, the revocation holds. If all
// replicas stop, users must log in again: a total restart never revives a token.
//
// For that purpose the list has a start time, and knows every revocation since then. Check returns rescind.Predated for
// a token that was issued earlier. A token without a time of issue gets that verdict until the list is older than
// Config.MaxLifetime.
//
// A starting replica copies the list and its start time from a peer. If it finds none, it starts a new list after three
// seconds. It waits longer if a transport or a seed fails, and stays unready if most seeds are unreachable. A new
// list is provisional, and confirms no revocation, until two conditions hold: most replicas are reached, and either the
// seeds lead to a replica or NATS works. docs/internals/membership.md has the rules.
//
// By default, Revoke succeeds once a majority of all members holds the revocation, and a minority confirms nothing.
// With Config.ServeStale, one other live replica suffices, and the ack level "majority" counts live replicas.
//
// A suspension, or the revocation of a key, a client or an issuer, can also cover future tokens. A total restart
// forgets such records, and the new list accepts the tokens that are issued after its start. Their receipts warn of
// that.
type Memory struct {
	// EmptyUntil applies if Config.EmptyUntil is not set, and means the same.
	EmptyUntil time.Time
}

// pace tracks whether a replica in memory needs frequent heartbeats. Such replicas slow their heartbeats while none of
// them does. All methods are safe for concurrent use. A node with a store has a nil pointer.
type pace struct {
	state *nodeState
	wake  chan<- struct{} // A signal wakes the loop.

	// Until this time on the monotonic clock, callers need a staleness bound below gossip.RelaxedStaleness.
	tightUntil atomic.Int64
}

// keepFresh keeps the staleness bound below limit for about the given length of time. It never blocks.
func (p *pace) keepFresh(limit, length time.Duration) {
	if p == nil || limit >= gossip.RelaxedStaleness {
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
