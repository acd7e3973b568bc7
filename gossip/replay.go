package gossip

import (
	"time"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// replayGuard limits the effect of messages that somebody has recorded and sends again. A node that has restarted
// cannot recognize such a message as a duplicate, so the guard has to judge how old each message is.
//
// The guard gives two guarantees.
//
// First, an old message does not make its sender look reachable. A message counts as just sent (fresh) only if its
// timestamp is within rescind.MaxClockSkew of this node's wall clock. Otherwise the difference between the two times
// counts as the message's age. A peer with a wrong clock can still prove that it is reachable, by echoing (confirming)
// a recent heartbeat of this node. The peer's message cannot be older than that heartbeat.
//
// Second, a token bucket for each peer limits the replies that the peer's requests can cause.
type replayGuard struct {
	peers *peerTable
	wall  *wallClock
	out   *outbox

	stats Replayed
}

// Replayed counts the requests that were not answered because they may have been replayed.
type Replayed struct {
	// Undated counts requests that could not be shown to be recent. There are two cases. In the first, the request's
	// epoch is not the sender's current epoch. In the second, the request's timestamp is too far from this node's
	// clock. A wrong timestamp is excused if the sender has echoed a heartbeat since this node started, because the
	// sender may merely have a wrong clock.
	Undated uint64

	// Deferred counts requests from peers that had exhausted their budget for replies.
	Deferred uint64
}

// effectiveSendTime estimates from m's timestamp when m was sent. If the timestamp is within rescind.MaxClockSkew of
// the wall clock, m counts as just sent, and the second result is true. Otherwise the difference between the timestamp
// and the wall clock counts as the message's age. The age is capped just above forgetAfter, which is enough to keep the
// sender off the member list.
func (g *replayGuard) effectiveSendTime(
	now time.Duration, m Message, forgetAfter time.Duration,
) (at time.Duration, fresh bool) {
	if m.Clock == 0 { // m has no timestamp, because it was built in this process rather than decoded.
		return now, true
	}
	age := g.wall.distance(now, m.Clock)
	if age <= rescind.MaxClockSkew {
		return now, true
	}
	return max(now-age, now-forgetAfter-1), false
}

// admitRequest reports whether this node may answer a request that p sent in the given epoch. fresh is true if the
// request's timestamp is close to this node's clock.
//
// Three conditions must hold. First, the epoch is p's current epoch. Second, the request is fresh, or p has shown that
// it is running by echoing a heartbeat since this node started. Third, p has budget left for replies.
func (g *replayGuard) admitRequest(now time.Duration, p *peer, epoch uint64, fresh bool) bool {
	if epoch != p.epoch() || !fresh && !p.hasEchoed() {
		g.stats.Undated++
		return false
	}
	if !p.budget.isAvailable(now) {
		g.stats.Deferred++
		return false
	}
	return true
}

// reply sends b, the answer to a request, and deducts its size from the requester's budget for replies. records is the
// number of records in b.
func (g *replayGuard) reply(to Origin, b Body, records int) {
	if p := g.peers.get(to); p != nil {
		p.budget.used += int64(records)*recordfmt.Size + replyOverhead
	}
	g.out.sendTo(to, b)
}

// These constants size each peer's token bucket for replies. The burst lets a peer download a snapshot of 12 million
// records at full speed. The sustained rate is far below what a network can carry.
const (
	answerRate    = 32 << 20  // bytes per second
	answerBurst   = 384 << 20 // bytes
	replyOverhead = 64        // bytes charged for a reply in addition to its records
)

// sendBudget is the replayGuard's state for one peer: a token bucket of answerBurst bytes that refills at answerRate.
// A reply may overdraw the bucket, and the debt is then repaid first. The zero value is a full bucket.
type sendBudget struct {
	used       int64 // bytes missing from the bucket at refilledAt; never negative
	refilledAt time.Duration
}

// isAvailable refills the bucket and reports whether it holds any tokens.
func (b *sendBudget) isAvailable(now time.Duration) bool {
	if elapsed := now - b.refilledAt; elapsed > 0 {
		b.used = max(0, b.used-int64(min(elapsed, time.Minute).Seconds()*answerRate))
		b.refilledAt = now
	}
	return b.used < answerBurst
}
