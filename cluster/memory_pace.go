package cluster

import (
	"runtime"
	"time"

	"rescind"
	"rescind/gossip"
)

// Every replica handles every logout, so this file avoids needless heartbeats, ticks and wake-ups of the loop.

// keepFresh keeps heartbeats fast, if the staleness limit needs that. It never blocks.
func (m *memoryBackend) keepFresh(limit, length time.Duration) {
	if limit >= gossip.RelaxedStaleness {
		return
	}
	// Every check with a tight limit gets here, so write tightUntil and wake the loop at most once a minute.
	for until := steady() + length; ; {
		old := m.tightUntil.Load()
		if time.Duration(old) > until-time.Minute {
			return
		}
		if m.tightUntil.CompareAndSwap(old, int64(until)) {
			signal(m.network.inbox.wake)
			return
		}
	}
}

// needsTightBound reports whether this node needs frequent heartbeats. It does if the policy or a caller needs a tight
// staleness bound. It also does if the default ack level depends on which replicas are alive, because a killed replica
// counts as alive for longer after a slow heartbeat.
func (m *memoryBackend) needsTightBound() bool {
	p := m.state.currentPolicy()
	countsLiveReplicas := p.Ack == rescind.AckAll || p.Ack == rescind.AckMajority && p.ServeStale
	byPolicy := p.RejectStale || p.MaxStaleness < gossip.RelaxedStaleness || countsLiveReplicas
	return byPolicy || steady() < time.Duration(m.tightUntil.Load())
}

func (*memoryBackend) hasManyAcks() bool { return true }

// beginCommit has nothing to write.
func (*memoryBackend) beginCommit(r gossip.Ready) (isStored bool) {
	if len(r.Send) > 0 && r.Send[0].To == 0 {
		runtime.Gosched() // Let the transports broadcast before the loop does its bookkeeping.
	}
	return r.Commit != nil
}
