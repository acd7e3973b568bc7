package memory

import (
	"context"
	"iter"
	"slices"
	"time"

	"rescind/internal/replica"

	"rescind/gossip"
	"rescind/internal/base/retry"
)

const (
	// SuccessorWithin limits how long a replica that has left listens for a peer that stays. It exceeds the time for
	// which a killed peer counts as alive, unless the cluster sends slow heartbeats.
	SuccessorWithin = 6 * gossip.HeartbeatEvery

	// inFlightFor is how long messages that were sent before this replica left may still arrive.
	inFlightFor = 2 * gossip.HeartbeatEvery
)

// isHolder reports whether m is running and holds the list, in memory or in a store.
func isHolder(m gossip.Member) bool { return m.Alive && m.Synced }

// succession says how much of the list a peer keeps after this replica has left. A higher value means more.
type succession int

const (
	noSuccessor      succession = iota // The peer has left, or holds no list.
	partialSuccessor                   // The peer stays and holds the list, but lacks some of this replica's records.
	fullSuccessor                      // The peer stays, and holds all records.
)

// HandOver requires that this replica has a successor.
func (m *replicas) HandOver(since time.Duration, _ bool) string {
	if m.member.View().Count.MayStop(since) {
		return ""
	}
	return "those that no other replica holds are lost"
}

// Leave logs a warning if the list, or some of its records, end with this replica.
func (m *replicas) Leave(ctx context.Context, core *gossip.Core, received iter.Seq[gossip.Message]) {
	if !core.Synced() {
		return
	}
	switch m.awaitSuccessor(ctx, core, received) {
	case noSuccessor:
		m.warnOfLostList()
	case partialSuccessor:
		m.cfg.Logger.Warn("this replica is stopping with logouts that the remaining replicas lack, so those tokens will "+
			"pass again", "cure", "let the remaining replicas receive gossip or NATS; to refuse those tokens, stop all "+
			"replicas before you start new ones, and users will log in again")
	}
}

func (m *replicas) warnOfLostList() {
	effect := "all users must log in again"
	if until := m.cfg.EmptyUntil; m.cfg.Now().Before(until) {
		effect = "logged-out tokens will pass again if a replica starts before store.empty-until (" +
			until.UTC().Format(time.RFC3339) + "), and otherwise " + effect
	}
	cure := "start new replicas first, and stop old ones only when a health check shows that the new ones are ready"
	if !m.cfg.HasPeers {
		cure = "on disk (RESCIND_DATA_DIR, for which a guard must be opened with package rescind/guard/auto)"
	}
	m.cfg.Logger.Warn("the last known replica with the revocation list is stopping, so the list is lost: "+effect+
		"; suspensions are forgotten",
		"cure", "keep the list in a database (guard.Config.DB, or store.url for 'rescind serve'), or "+cure)
}

// awaitSuccessor returns the best succession among the peers that go on running after this replica has left.
//
// Replicas that stop at the same moment all count each other as alive, so the member list cannot answer that. But a
// replica sends no heartbeat after its Leave. The last replica to leave therefore gets no heartbeat that was sent after
// its own Leave, and gets the Leave of every other replica.
func (m *replicas) awaitSuccessor(
	ctx context.Context, core *gossip.Core, received iter.Seq[gossip.Message],
) succession {
	leftAt, held := replica.SteadyClock(), core.Held()
	known := map[gossip.Origin]succession{} // A peer without news has no entry.
	hasLeft := map[gossip.Origin]bool{}
	reportsLeave := func(v gossip.VectorEntry) bool { return v.Origin == m.self && v.Left }
	for {
		now := replica.SteadyClock()
		for message := range received {
			switch b := message.Body.(type) {
			case *gossip.Leave:
				known[message.From], hasLeft[message.From] = noSuccessor, true
			case *gossip.Heartbeat:
				if !hasLeft[message.From] && (now-leftAt > inFlightFor || slices.ContainsFunc(b.Vector, reportsLeave)) {
					known[message.From] = successionOf(b, held, m.self)
				}
			}
		}
		// A peer without a list or without some records may be about to get them, so only a Leave ends the wait for it.
		best, isPending := noSuccessor, false
		for _, peer := range core.Members(now) {
			s, isKnown := known[peer.Origin]
			if s == fullSuccessor {
				return s
			} else if !isKnown && isHolder(peer) {
				s = fullSuccessor // The peer has sent nothing yet, but its heartbeats may just be slow.
			}
			best, isPending = max(best, s), isPending || !hasLeft[peer.Origin] && (peer.Alive || isKnown)
		}
		if !isPending || now-leftAt > SuccessorWithin || ctx.Err() != nil {
			return best
		}
		retry.Pause(ctx, 5*time.Millisecond)
	}
}

// successionOf compares a peer's heartbeat with the records that this replica holds.
func successionOf(b *gossip.Heartbeat, held []gossip.StreamProgress, self gossip.Origin) succession {
	hasWritten := slices.ContainsFunc(held, func(h gossip.StreamProgress) bool {
		return h.Origin == self && h.At.Seq > 0
	})
	isWholeVector := b.UpTo == 0 && !b.Living
	hasMet := slices.ContainsFunc(b.Vector, func(v gossip.VectorEntry) bool { return v.Origin == self })
	isBehind := func(v gossip.VectorEntry) bool {
		return slices.ContainsFunc(held, func(h gossip.StreamProgress) bool {
			return h.Origin == v.Origin && h.At.Seq > 0 && v.At.Before(h.At)
		})
	}
	switch {
	case b.ListStart == 0:
		return noSuccessor
	case hasWritten && isWholeVector && !hasMet, slices.ContainsFunc(b.Vector, isBehind):
		return partialSuccessor
	}
	return fullSuccessor
}
