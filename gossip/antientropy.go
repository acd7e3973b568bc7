package gossip

import (
	"time"

	"rescind"
	"rescind/gossip/internal/wire"
	"rescind/internal/protocol/recordfmt"
)

const (
	compareEvery  = 30 * time.Second // default pause after a round without differences; jitter adds up to a third
	compareSoon   = 5 * time.Second  // pause after an anti-entropy round that found differences
	compareRest   = 4                // the pause after a long round is this many times the round's duration
	compareWithin = 5 * time.Second  // how long an anti-entropy round waits for the peer's next message
	compareFor    = 15 * time.Second // after this time, the initiator of a round sends no further message

	// firstReplyWithin is how long the first reply to a starting node may travel; see antiEntropy.shortenFirstWait.
	firstReplyWithin = time.Second

	// CompareSpan bounds the duration of an anti-entropy round and of the repairs that follow it. A round skips the
	// records that any node may delete as expired within this time, because such a deletion would look like a
	// difference.
	CompareSpan = 30 * time.Second

	// Records are grouped into buckets by expiry time. Anti-entropy normally skips the bucket that is expiring now, but
	// a starting node needs that bucket's unexpired records and compares it too. The bucket may never match, because
	// each node deletes expired records at its own pace. So the node stops comparing it after the duration
	// expiringPatience, unless it has found at least minExpiringFound unexpired records there in that time. That
	// minimum is above zero because a few records are always in flight.
	expiringPatience = settle + time.Second
	minExpiringFound = leafSize

	// maxStreak limits the consecutive anti-entropy rounds with one peer. Without the limit, a peer that makes slow
	// progress could keep this node from comparing with any other peer.
	maxStreak = 16

	// maxHops limits how many messages the two nodes exchange in one anti-entropy round.
	maxHops = 32

	// snapshotThreshold is the number of missing records above which a node downloads a snapshot, because that is
	// cheaper than finding the records by anti-entropy.
	snapshotThreshold = 1 << 15
)

// antiEntropy finds and repairs the differences that sequence numbers cannot reveal: a skipped apply, a flipped bit,
// a bookkeeping error, or a record that its origin sent and then lost in a crash. Two nodes that can exchange messages
// eventually hold the same live records. It also verifies every downloaded snapshot.
//
// The method is range-based set reconciliation (Meyer, 2023). In a round, two nodes exchange the checksums of ranges,
// split the ranges that differ, and list the records of the small ranges. Each message, or step, answers the previous
// one, so a lost message ends the round. This node initiates at most one round at a time, and answers the rounds of any
// peer.
//
// A pass is one comparison of the whole set, in sort order. It normally takes one round. If there are too many
// differences for one round, the next round with the same peer resumes the pass where it stopped. Because rounds resume
// instead of starting over, a pass ends even while new revocations make every large range differ.
//
// A record that is still in flight looks like a difference. A node that has caught up therefore waits before it repairs
// a difference; see suspectQueue.
type antiEntropy struct {
	peers    *peerTable
	out      *outbox
	commits  *commitQueue
	wall     *wallClock
	replay   *replayGuard
	snapshot *snapshotTransfer

	self     Origin
	interval time.Duration // Config.CompareEvery
	caughtUp func() bool   // reports whether this node has caught up since it started

	// round is the latest round that this node initiated, and nextAt is when the next one is due.
	round    round
	nextAt   time.Duration
	tickedAt time.Duration

	// streak counts the consecutive anti-entropy rounds that made progress but did not reach the end of the record set.
	streak int

	// lastSource is the peer that most recently sent this node a snapshot or relayed another node's records, or 0. If
	// that peer sent wrong data, comparing with the same peer would show no difference. The next anti-entropy round
	// therefore prefers another peer.
	lastSource Origin

	// verifying is set when a snapshot download ends, or when this node finds that its data directory has lost records.
	// It is cleared once the whole set has been compared with a peer. While it is set, an up-to-date version vector is
	// not enough for the node to count as caught up.
	verifying bool

	// expiringTime is how long this starting node has spent comparing the records that are about to expire.
	// expiringFound is how many missing records of that kind it has received in that time. The node normally stops
	// comparing such records when expiringTime reaches expiringPatience. Both fields are reset after a round if
	// expiringFound has reached minExpiringFound.
	expiringTime  time.Duration
	expiringFound int

	suspects suspectQueue
	stats    CompareStats
}

// round is an anti-entropy round that this node initiated. Its fields keep their values after it has ended.
type round struct {
	number uint64 // identifies the round; each new round takes the next number
	with   Origin
	active bool
	hop    uint64 // the number of the peer's latest message in this round; it only grows

	includesExpiring bool            // the round also compares the records that are about to expire
	resume           recordfmt.Bound // where in the sorted set the round began; zero means at the start

	began, deadline time.Duration
}

// isWith reports whether the round is still in progress and its partner is the node o.
func (r *round) isWith(o Origin) bool { return r.active && r.with == o }

// peerAntiEntropy is the antiEntropy's state for one peer.
type peerAntiEntropy struct {
	// lastStep identifies the last message that this node accepted in an anti-entropy round that the peer initiated. It
	// is used to reject duplicates and replays. The type Position serves only as an ordered pair here: Epoch holds the
	// round number, and Seq holds the message's Compare.Hop plus one.
	lastStep Position

	// cursor is the position in the sorted record set at which the next round with this peer resumes comparing. It is
	// zero if that round starts from the beginning.
	cursor recordfmt.Bound

	// demotedUntil is set when an anti-entropy round with this peer fails. Until that time, this node prefers other
	// peers for its rounds.
	demotedUntil time.Duration

	// needsRound is set when the version vectors may hide a difference from this peer, for example because this node
	// has fetched some of the peer's records from a third node. It is cleared after an anti-entropy round with this
	// peer.
	needsRound bool
}

// CompareStats counts the anti-entropy rounds that this node initiated, by outcome.
type CompareStats struct {
	Equal      uint64 // the first checksums of the round matched
	Different  uint64 // the checksums differed, possibly only because of records in flight
	Unanswered uint64 // the round timed out
}

// firstRound returns the number from which a process run counts its anti-entropy rounds. The number differs between
// nodes and between process runs. Otherwise an attacker could record a "no differences" reply and replay it to end
// another round with the same number.
func firstRound(o Origin, epoch uint64) uint64 {
	x := (uint64(o)*0x9e3779b97f4a7c15 ^ epoch) * 0xbf58476d1ce4e5b9
	return (x ^ x>>29) >> 1
}

// isBusy reports whether a round is in progress or a suspected difference is waiting.
func (a *antiEntropy) isBusy() bool { return a.round.active || !a.suspects.isEmpty() }

// isVerifying reports whether this node must compare its whole set with a peer before it may trust its version vector.
func (a *antiEntropy) isVerifying() bool { return a.verifying }

// isCatchingUp reports whether this node has not caught up yet, or must still compare its whole set with a peer. Such a
// node applies the records that it lacks at once. Other nodes first wait to see whether the records are in flight.
func (a *antiEntropy) isCatchingUp() bool { return a.verifying || !a.caughtUp() }

// requireVerification makes this node compare its whole set with a peer, starting now. It discards the progress of all
// unfinished comparisons.
func (a *antiEntropy) requireVerification(now time.Duration) {
	a.verifying = true
	a.nextAt = now
	a.expiringTime = 0
	for _, p := range a.peers.all() {
		a.abandonPass(p)
	}
}

// snapshotInstalled schedules an anti-entropy round to verify a downloaded snapshot. source is the peer from which the
// download was completed.
func (a *antiEntropy) snapshotInstalled(now time.Duration, source Origin) {
	a.lastSource = source
	a.requireVerification(now)
}

// peerRestarted discards the anti-entropy state that belongs to p's previous epoch (process run).
func (a *antiEntropy) peerRestarted(p *peer) {
	p.antiEntropy.lastStep = Position{}
	a.abandonPass(p)
}

// peerCaughtUp is called when p reports that it has caught up. p's records may have changed, so this node restarts its
// comparison with p. If that interrupts a round, this node prefers other peers for a while. Otherwise p could interrupt
// every round with such a report before the round times out, and no other peer would get a turn.
func (a *antiEntropy) peerCaughtUp(now time.Duration, p *peer) {
	if a.round.isWith(p.origin) {
		a.demote(now, p)
	}
	a.abandonPass(p)
}

// abandonPass discards the progress of the comparison with p, and ends any round that this node is running with p. It
// is called when the records that were already compared may have changed.
func (a *antiEntropy) abandonPass(p *peer) {
	p.antiEntropy.cursor = recordfmt.Bound{}
	if a.round.isWith(p.origin) {
		a.round.active = false
		a.streak = 0
	}
}

func (a *antiEntropy) startRound(now time.Duration, p *peer) {
	a.round = round{
		number:           a.round.number + 1,
		with:             p.origin,
		active:           true,
		includesExpiring: !a.caughtUp() && (a.replacesSnapshot() || a.expiringTime < expiringPatience),
		resume:           p.antiEntropy.cursor,
		began:            now,
		deadline:         now + compareWithin,
	}
	a.out.requestRound(Comparison{
		with: p.origin, round: a.round.number, most: p.batchSize.forReply(wire.MaxRecords),
		includesExpiring: a.round.includesExpiring, resume: a.round.resume,
	})
}

// step processes b, a message from p in an anti-entropy round. The two nodes take turns, and b.Hop numbers their
// messages: even from the round's initiator, odd from the other node. b.Parts holds the ranges that are left to
// compare, so a message with none ends the round. step returns true if the round has proven that this node holds all of
// p's records, including those that are about to expire.
func (a *antiEntropy) step(now time.Duration, p *peer, b *Compare) (identical bool) {
	p.batchSize.setPeerLimit(b.Most)
	isOwnRound := b.Hop%2 == 1
	var isAccepted bool
	if isOwnRound {
		isAccepted = a.acceptReply(now, p, b)
	} else {
		isAccepted = acceptPeerStep(p, b)
	}
	if !isAccepted {
		return false
	}

	if len(b.Parts) == 0 {
		if !isOwnRound {
			return false
		}
		different := b.Hop > 1 || b.Cut // If the sets are equal, the first reply already ends the round.
		equal := a.endRound(now, different, b.Cut)
		return equal && a.round.includesExpiring
	}

	if b.Hop < maxHops && a.out.canCompare() {
		a.out.requestRound(Comparison{
			with: p.origin, round: b.Round, hop: b.Hop, cut: b.Cut, parts: b.Parts,
			most: p.batchSize.forReply(wire.MaxRecords), fetches: isOwnRound && a.isCatchingUp(),
		})
	}
	return false
}

// acceptReply records the reply b in the round that this node initiated. It returns false if b is a duplicate or
// belongs to another round.
func (a *antiEntropy) acceptReply(now time.Duration, p *peer, b *Compare) bool {
	r := &a.round
	if !r.isWith(p.origin) || b.Round != r.number || b.Hop <= r.hop {
		return false
	}
	r.hop = b.Hop
	r.deadline = min(now, r.began+compareFor) + compareWithin
	if b.Hop > 1 && len(b.Parts) > 0 && !b.Cut {
		p.antiEntropy.cursor = b.Parts[0].Range.From
	}
	return true
}

// acceptPeerStep records b, a message in a round that p initiated. It returns false if b is a duplicate or a replay.
func acceptPeerStep(p *peer, b *Compare) bool {
	at := Position{Epoch: b.Round, Seq: b.Hop + 1}
	if !p.antiEntropy.lastStep.Before(at) {
		return false
	}
	p.antiEntropy.lastStep = at
	return true
}

// Compared takes the outcome of [Comparison.Against], and continues or ends the round.
func (c *Core) Compared(now time.Duration, s Comparison, o Outcome) {
	c.antiEntropy.compared(now, s, o)
}

// compared handles the differences that the step s has found, and then sends the round's next message or ends the
// round.
func (a *antiEntropy) compared(now time.Duration, s Comparison, o Outcome) {
	isCurrentRound := a.round.active && a.round.number == s.round
	if s.isInitiator() && !isCurrentRound {
		return // The round ended while the caller was computing the step.
	}

	// A round is cut if it leaves some differences to a later round.
	tookAll := a.takeDifferences(now, s, o)
	cut := s.cut || !tookAll
	if o.short > snapshotThreshold && !a.snapshot.isActive() && !a.mayCountExpired(s) {
		a.snapshot.start(now, s.with)
		o.reply, cut = nil, true
	}
	tooLong := s.hop+2 >= maxHops || s.isInitiator() && now-a.round.began >= compareFor
	if len(o.reply) > 0 && tooLong {
		o.reply, cut = nil, true // The next round resumes the comparison where this one stopped.
	}
	most := uint64(a.batchSizeOf(s.with).forRequest(wire.MaxRecords))
	switch {
	case s.parts == nil:
		a.out.sendTo(s.with, &Compare{Round: s.round, Most: most, Parts: o.reply})
		a.shortenFirstWait(now)
	case s.isInitiator() && len(o.reply) == 0:
		a.endRound(now, true, cut)
	default:
		reply := &Compare{Round: s.round, Hop: s.hop + 1, Cut: cut, Most: most, Parts: o.reply}
		a.replay.reply(s.with, reply, o.listed+2*len(o.reply))
	}
}

// shortenFirstWait is called when this node has sent the opening message of a round. It shortens the time-out of a
// starting node, because the partner's transport may not know this node yet, and then drops the reply. The partner gets
// as much time to compute its checksums as this node has needed, plus firstReplyWithin.
//
// Once a round has timed out, all later rounds get the full time-out. Otherwise a slow network could keep a node from
// ever starting.
func (a *antiEntropy) shortenFirstWait(now time.Duration) {
	if !a.caughtUp() && a.stats.Unanswered == 0 {
		computing := now - a.round.began
		a.round.deadline = min(a.round.deadline, now+computing+firstReplyWithin)
	}
}

// mayCountExpired reports whether the record counts that the peer sent in s may include expired records. A starting
// peer includes the records that are expiring now in the rounds that it initiates. If this node has caught up, it may
// already have deleted those records. A higher count at the peer then does not mean that this node needs a snapshot.
func (a *antiEntropy) mayCountExpired(s Comparison) bool {
	p := a.peers.get(s.with)
	starting := p != nil && !p.isSynced()
	return starting && a.caughtUp() && !s.isInitiator()
}

// batchSizeOf returns the batch size for o, which is unlimited if o is not a peer.
func (a *antiEntropy) batchSizeOf(o Origin) *adaptiveBatchSize {
	if p := a.peers.get(o); p != nil {
		return &p.batchSize
	}
	return &adaptiveBatchSize{}
}

// takeDifferences handles the records that only one of the two nodes holds: it applies them at once or queues them for
// later repair. It returns false if it had to drop a record. A later round must then compare the same range again.
func (a *antiEntropy) takeDifferences(now time.Duration, s Comparison, o Outcome) (all bool) {
	all = true
	for _, r := range o.lacking {
		if a.isCatchingUp() && !a.commits.isFull() {
			a.addMissing(r)
		} else if s.fetches || !a.suspects.add(now, difference{record: r}) {
			all = false
		}
	}
	for _, r := range o.surplus {
		// The peer lacks r. If this node is catching up (s.fetches) and the queue is full, drop r without leaving the
		// round unfinished. This node's catch-up must not wait for records that only the peer needs.
		if !a.suspects.add(now, difference{lackedBy: s.with, record: r}) && !s.fetches {
			all = false
		}
	}
	return all
}

// endRound ends the round that this node initiated, and schedules the next one. If unfinished is set, the next round
// with the same peer resumes the comparison. endRound returns true if this round compared the whole set and found no
// difference.
func (a *antiEntropy) endRound(now time.Duration, different, unfinished bool) (equal bool) {
	a.round.active = false
	a.lastSource = 0
	a.verifying = a.verifying && unfinished
	if p := a.peers.get(a.round.with); p != nil {
		state := &p.antiEntropy
		hasAdvanced := a.round.resume.Less(state.cursor)
		if unfinished && hasAdvanced {
			a.streak++
		} else {
			a.streak = 0
		}
		if !unfinished {
			state.cursor = recordfmt.Bound{}
		}
		state.needsRound = state.needsRound && a.continuesWith(p)
		p.batchSize.answered(0)
	}
	beganAtStart := a.round.resume == (recordfmt.Bound{})
	if !different && beganAtStart {
		a.stats.Equal++
		a.nextAt = now + a.interval + a.jitter(a.interval/3)
		return true
	}
	a.stats.Different++
	a.scheduleAfterDifference(now, unfinished)
	return false
}

// stepSupply takes records that a peer has found to be missing on this node.
func (a *antiEntropy) stepSupply(b *Supply) {
	if !a.commits.isFull() {
		a.addMissing(b.Records...)
	}
}

// addMissing applies and commits records that this node was missing.
func (a *antiEntropy) addMissing(records ...rescind.Record) {
	if !a.caughtUp() {
		wall := a.wall.at(a.tickedAt)
		firstStable := recordfmt.FirstUnswept(wall, CompareSpan)
		for _, r := range records {
			if recordfmt.BucketOf(r.ExpiresAt) < firstStable && !r.IsPastRetention(wall) {
				a.expiringFound++
			}
		}
	}
	a.out.addMissing(records)
	a.commits.add(records)
}
