package gossip

import (
	"slices"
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

// compareSoon makes the next anti-entropy round due early, with p as the preferred partner.
func (a *antiEntropy) compareSoon(p *peer) {
	if !p.antiEntropy.needsRound {
		a.abandonPass(p)
	}
	p.antiEntropy.needsRound = true
}

// thirdPartyRepaired notes that this node received some of p's records from another peer, source. A later anti-entropy
// round with p verifies those records.
func (a *antiEntropy) thirdPartyRepaired(p *peer, source Origin) {
	a.compareSoon(p)
	a.lastSource = source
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

// demote gives p a lower priority as an anti-entropy partner after a failed round. p can look alive and yet be
// unreachable, because other members forward its heartbeats but not its anti-entropy messages. The demotion lasts one
// time-out (compareWithin) for each peer, so that every other peer gets a turn first.
func (a *antiEntropy) demote(now time.Duration, p *peer) {
	p.antiEntropy.demotedUntil = now + compareWithin*time.Duration(len(a.peers.all()))
}

// tick repairs the suspected differences that have waited long enough, ends a round that has timed out, and starts
// a round if one is due.
func (a *antiEntropy) tick(now time.Duration) {
	a.tickedAt = now
	if a.commits.isFull() {
		return // The commit queue has no capacity for the records that a round might find.
	}
	a.settleSuspects(now)
	if a.round.active && now >= a.round.deadline {
		a.timeOut(now)
	}
	// No round starts while this node's wall clock is wrong, because expired records that the peers have rightly
	// deleted would look missing.
	if a.round.active || !a.isDue(now) || !a.mayStart() || a.wall.isOff(now) {
		return
	}
	if p := a.choosePeer(now); p != nil {
		a.startRound(now, p)
	}
}

func (a *antiEntropy) timeOut(now time.Duration) {
	a.stats.Unanswered++
	if p := a.peers.get(a.round.with); p != nil {
		p.batchSize.timedOut(p.batchSize.forRequest(maxListed))
		a.demote(now, p)
	}
	a.round.active = false
	a.streak = 0
	a.nextAt = now
}

// isDue reports whether it is time for an anti-entropy round. Normally that is at nextAt. A round is due sooner if this
// node has received records secondhand and has not verified them yet, or if compareSoon was called. The round is then
// due as soon as the previous round's deadline has passed.
func (a *antiEntropy) isDue(now time.Duration) bool {
	if now >= a.nextAt {
		return true
	}
	canVerify := func(p *peer) bool {
		return p.antiEntropy.needsRound && p.isDirectlyReachable(now) && p.hasEchoed()
	}
	return now >= a.round.deadline && (a.lastSource != 0 || slices.ContainsFunc(a.peers.all(), canVerify))
}

// mayStart reports whether an anti-entropy round would be useful now. During a snapshot download, it is useful only if
// the download is stuck and this node has not caught up. At other times, it is useful if this node has caught up or
// must verify its whole set against a peer.
func (a *antiEntropy) mayStart() bool {
	if a.snapshot.isActive() {
		return a.replacesSnapshot()
	}
	return a.caughtUp() || a.verifying
}

// replacesSnapshot reports whether this node tries to catch up by anti-entropy because its download is stuck.
func (a *antiEntropy) replacesSnapshot() bool { return a.snapshot.isStuck() && !a.caughtUp() }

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

// choosePeer returns the peer for the next anti-entropy round, or nil if no peer is suitable. If this node is catching
// up, any peer that answers its heartbeats will do. Otherwise it skips a peer if either of the two is known to be
// behind the other, because a range request or a snapshot download is already closing that gap.
func (a *antiEntropy) choosePeer(now time.Duration) (best *peer) {
	for _, p := range a.peers.all() {
		suitable := p.alive(now) && p.hasEchoed() && (a.isCatchingUp() || a.isLevelWith(now, p))
		if suitable && (best == nil || a.prefers(now, p, best)) {
			best = p
		}
	}
	return best
}

// isLevelWith reports whether neither this node nor p is known to be behind the other.
func (a *antiEntropy) isLevelWith(now time.Duration, p *peer) bool {
	lagsByOneBatchAtMost := p.current.vector.ackedUpTo()+maxBatch >= a.commits.durable()
	isDownloading := a.snapshot.isServing(now, p)
	return p.current.stream.holdsToHead() && lagsByOneBatchAtMost && !isDownloading
}

// prefers reports whether p is a better anti-entropy partner than q. The caller ensures that q.origin < p.origin. The
// first criterion that distinguishes the two decides. If none does, the peers take turns in the order of their origins.
func (a *antiEntropy) prefers(now time.Duration, p, q *peer) bool {
	isDemoted := func(p *peer) bool { return now < p.antiEntropy.demotedUntil }
	switch {
	case a.verifying && p.isSynced() != q.isSynced():
		return p.isSynced()
	case isDemoted(p) != isDemoted(q):
		return isDemoted(q)
	case (p.origin == a.lastSource) != (q.origin == a.lastSource):
		return q.origin == a.lastSource
	case p.antiEntropy.needsRound != q.antiEntropy.needsRound:
		return p.antiEntropy.needsRound
	case a.continuesWith(p) != a.continuesWith(q):
		return a.continuesWith(p)
	default:
		return p.origin > a.round.with && q.origin <= a.round.with
	}
}

// continuesWith reports whether the next round should resume the comparison with p. That is so if the last round was
// with p and made progress, but did not reach the end of the set. After maxStreak such rounds in a row the result is
// false, so that other peers get a turn.
func (a *antiEntropy) continuesWith(p *peer) bool {
	return p.origin == a.round.with && a.streak%maxStreak > 0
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

// scheduleAfterDifference sets the time of the next round, after a round that did not prove the two sets equal.
func (a *antiEntropy) scheduleAfterDifference(now time.Duration, unfinished bool) {
	took := now - a.round.began
	switch {
	case unfinished && a.isCatchingUp():
		a.expiringTime += took + HeartbeatEvery
		if a.expiringFound >= minExpiringFound {
			a.expiringTime, a.expiringFound = 0, 0
		}
		a.nextAt = now + HeartbeatEvery
	case unfinished && a.batchSizeOf(a.round.with).forReply(maxListed) < maxListed:
		a.nextAt = now + max(HeartbeatEvery, took) // Only small messages get through, so many rounds are needed.
	default:
		a.nextAt = now + min(max(compareSoon, compareRest*took), a.interval)
	}
}

// jitter returns a delay below limit that keeps nodes from running their rounds in lockstep. It depends only on the
// origin and the round number, so that a simulation is determined by its seed.
func (a *antiEntropy) jitter(limit time.Duration) time.Duration {
	x := uint64(a.self)*0x9e3779b97f4a7c15 + a.round.number*0xbf58476d1ce4e5b9
	return time.Duration((x ^ x>>29) % uint64(limit))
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

// settleSuspects repairs the differences that have waited long enough. It applies the records that this node lacked,
// and sends each peer the records that the peer lacked. A record that has arrived in the meantime does no harm, because
// merging is idempotent.
func (a *antiEntropy) settleSuspects(now time.Duration) {
	supplies := map[Origin]*Supply{}
	for _, s := range a.suspects.takeDue(now) {
		if s.lackedBy == 0 {
			a.addMissing(s.record)
			continue
		}
		m := supplies[s.lackedBy]
		if m == nil || len(m.Records) >= a.batchSizeOf(s.lackedBy).forReply(maxBatch) {
			m = new(Supply)
			supplies[s.lackedBy] = m
			// sendTo only queues m. A Supply carries no MAC that a later change would invalidate, so this loop may keep
			// appending records to m.
			a.out.sendTo(s.lackedBy, m)
		}
		m.Records = append(m.Records, s.record)
	}
}

const (
	// settle is how long anti-entropy waits before it repairs a missing record, because the record may still be in
	// flight.
	settle = 3 * time.Second

	// maxSuspects limits how many differences may wait for repair in the suspectQueue.
	maxSuspects = 1 << 14
)
