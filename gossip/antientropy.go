package gossip

import (
	"slices"
	"time"

	"rescind"
	"rescind/gossip/internal/wire"
	"rescind/internal/recordfmt"
)

const (
	compareEvery  = 30 * time.Second // default pause after a round without differences; jitter adds up to a third
	compareSoon   = 5 * time.Second  // pause after a round with differences
	compareRest   = 4                // pause after a long round, as a multiple of its duration
	compareWithin = 5 * time.Second  // time-out for the reply to a step
	compareFor    = 15 * time.Second // age at which a round takes no further step

	// CompareSpan bounds the duration of an anti-entropy round and of the repairs that follow it. Records that any
	// node may delete as expired within this time are not compared.
	CompareSpan = 30 * time.Second

	// A starting node also compares the bucket whose records are expiring. Its peers have deleted more or fewer of
	// those records, and no round can remove that difference. So the node skips the bucket once an unfinished pass has
	// found fewer than fruitful live records in it during fruitlessFor. A few records are always in flight.
	fruitlessFor = settle + time.Second
	fruitful     = leafSize

	// maxStreak bounds the consecutive rounds with one peer, which could otherwise monopolize this node by advancing
	// slowly.
	maxStreak = 16

	// maxHops bounds the steps of one round.
	maxHops = 32

	// shortBy is the number of missing records above which a snapshot is cheaper than anti-entropy.
	shortBy = 1 << 15
)

// antiEntropy finds and repairs the differences that sequence numbers cannot reveal: a skipped apply, a flipped bit,
// a bookkeeping error, or a record that its origin sent and then lost in a crash. Two nodes that can exchange messages
// eventually hold the same live records. It also verifies every downloaded snapshot.
//
// The method is range-based set reconciliation (Meyer, 2023). In a round, two nodes exchange the checksums of ranges,
// split the ranges that differ, and list the records of the small ones. Each step answers the one before, so a lost
// step ends the round. This node initiates at most one round at a time, and answers the rounds of any peer.
//
// A pass goes through the whole set in order. It takes one round unless there are many differences, in which case the
// next round with that peer resumes it. A pass therefore ends even while new revocations make every large range differ.
//
// A record in flight looks like a difference, so a node that has caught up keeps each difference in a suspectQueue
// for a while before it repairs it.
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

	// streak counts the consecutive rounds that have advanced a pass without finishing it.
	streak int

	// lastSource is the peer that last supplied the records of other origins, or 0. It cannot verify its own
	// records, so the next round prefers another peer.
	lastSource Origin

	// verifying is set from the end of a snapshot download, or the discovery of a rollback, until a pass finishes.
	// The node does not become caught up by its version vector meanwhile.
	verifying bool

	// expiringTime is the time spent on the expiring bucket since that was last fruitful, and expiringFound is the
	// number of live records found in the bucket during that time. See fruitlessFor.
	expiringTime  time.Duration
	expiringFound int

	suspects suspectQueue
	stats    CompareStats
}

// round is an anti-entropy round that this node initiated. Its fields keep their values after it has ended.
type round struct {
	number uint64 // one more than the number of the round before
	with   Origin
	active bool
	hop    uint64 // the last step received; it only grows within a round

	includesExpiring bool            // the round also compares the bucket whose records are expiring
	resume           recordfmt.Bound // where the round resumed a pass; zero if it started a new pass

	began, deadline time.Duration
}

// isWith reports whether the round is in progress with o.
func (r *round) isWith(o Origin) bool { return r.active && r.with == o }

// peerAntiEntropy is the antiEntropy's state for one peer.
type peerAntiEntropy struct {
	// lastStep orders the steps of the peer's own rounds: it is the (round, hop+1) of the last accepted step.
	lastStep Position

	// cursor is how far this node's pass with the peer has come. It is zero unless a pass is unfinished.
	cursor recordfmt.Bound

	// demotedUntil is the time until which other peers are preferred, because a round with this peer failed.
	demotedUntil time.Duration

	// repairedByThirdParty is set if a third node supplied this peer's records, and no round with this peer has
	// verified them yet.
	repairedByThirdParty bool
}

// CompareStats counts the anti-entropy rounds that this node initiated, by outcome.
type CompareStats struct {
	Equal      uint64 // the checksums matched in the first step
	Different  uint64 // the checksums differed, possibly only because of records in flight
	Unanswered uint64 // the round timed out
}

// CompareStats returns the counts since the Core was created.
func (c *Core) CompareStats() CompareStats { return c.antiEntropy.stats }

// firstRound returns the number from which a process run counts its rounds. The number differs between nodes and
// between epochs. Otherwise a recorded "no differences" reply could be replayed to end another round.
func firstRound(o Origin, epoch uint64) uint64 {
	x := (uint64(o)*0x9e3779b97f4a7c15 ^ epoch) * 0xbf58476d1ce4e5b9
	return (x ^ x>>29) >> 1
}

// isBusy reports whether a round is in progress or a suspected difference is waiting.
func (a *antiEntropy) isBusy() bool { return a.round.active || !a.suspects.isEmpty() }

// isVerifying reports whether a pass must finish before this node may trust its version vector.
func (a *antiEntropy) isVerifying() bool { return a.verifying }

// isCatchingUp reports whether missing records are taken at once, without waiting in the suspectQueue.
func (a *antiEntropy) isCatchingUp() bool { return a.verifying || !a.caughtUp() }

// requireVerification discards all unfinished passes and makes a new one due at once.
func (a *antiEntropy) requireVerification(now time.Duration) {
	a.verifying = true
	a.nextAt = now
	a.expiringTime = 0
	for _, p := range a.peers.all() {
		a.abandonPass(p)
	}
}

// snapshotInstalled schedules the verification of a snapshot whose last part came from source.
func (a *antiEntropy) snapshotInstalled(now time.Duration, source Origin) {
	a.lastSource = source
	a.requireVerification(now)
}

// thirdPartyRepaired records that source has supplied records of p's stream, so that a round with p verifies them.
func (a *antiEntropy) thirdPartyRepaired(p *peer, source Origin) {
	if !p.antiEntropy.repairedByThirdParty {
		a.abandonPass(p)
	}
	p.antiEntropy.repairedByThirdParty = true
	a.lastSource = source
}

// peerRestarted resets the state that belongs to p's previous epoch.
func (a *antiEntropy) peerRestarted(p *peer) {
	p.antiEntropy.lastStep = Position{}
	a.abandonPass(p)
}

// peerCaughtUp restarts the pass with p, which has just reported that it has caught up. If that interrupts a round,
// p is demoted. Otherwise p could interrupt every round before its time-out, and no other peer would get a turn.
func (a *antiEntropy) peerCaughtUp(now time.Duration, p *peer) {
	if a.round.isWith(p.origin) {
		a.demote(now, p)
	}
	a.abandonPass(p)
}

// abandonPass discards the pass with p, because the range that the pass has covered may have changed.
func (a *antiEntropy) abandonPass(p *peer) {
	p.antiEntropy.cursor = recordfmt.Bound{}
	if a.round.isWith(p.origin) {
		a.round.active = false
		a.streak = 0
	}
}

// demote makes other peers preferred to p after a failed round. p may be reachable only through a relay, and relays
// do not forward anti-entropy. The demotion lasts long enough for all other peers to time out, plus one round.
func (a *antiEntropy) demote(now time.Duration, p *peer) {
	p.antiEntropy.demotedUntil = now + compareWithin*time.Duration(len(a.peers.all()))
}

// tick repairs the suspected differences that have waited long enough, ends a round that has timed out, and starts
// a round if one is due.
func (a *antiEntropy) tick(now time.Duration) {
	a.tickedAt = now
	if a.commits.isFull() {
		return // The commit queue could not take the records that a round finds.
	}
	a.settleSuspects(now)
	if a.round.active && now >= a.round.deadline {
		a.timeOut(now)
	}
	// With a wrong clock, records that the peers have rightly deleted would look missing.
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

// isDue reports whether it is time for a round. Unverified records from a third party bring the round forward to
// the deadline of the last round.
func (a *antiEntropy) isDue(now time.Duration) bool {
	if now >= a.nextAt {
		return true
	}
	canVerify := func(p *peer) bool {
		return p.antiEntropy.repairedByThirdParty && p.isDirectlyReachable(now) && p.echoes
	}
	return now >= a.round.deadline && (a.lastSource != 0 || slices.ContainsFunc(a.peers.all(), canVerify))
}

// mayStart reports whether a round would be useful. A snapshot download takes precedence, and a starting node
// otherwise runs rounds only to verify.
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
		includesExpiring: !a.caughtUp() && (a.replacesSnapshot() || a.expiringTime < fruitlessFor),
		resume:           p.antiEntropy.cursor,
		began:            now,
		deadline:         now + compareWithin,
	}
	a.out.requestComparison(Comparison{
		with: p.origin, round: a.round.number, most: p.batchSize.forReply(wire.MaxRecords),
		includesExpiring: a.round.includesExpiring, resume: a.round.resume,
	})
}

// choosePeer returns the peer for the next round, or nil if no peer is suitable. A node that is catching up accepts
// any peer that answers. Other nodes skip peers with which repair or a snapshot is still closing a gap.
func (a *antiEntropy) choosePeer(now time.Duration) (best *peer) {
	for _, p := range a.peers.all() {
		suitable := p.alive(now) && p.echoes && (a.isCatchingUp() || a.isLevelWith(now, p))
		if suitable && (best == nil || a.prefers(now, p, best)) {
			best = p
		}
	}
	return best
}

// isLevelWith reports whether neither this node nor p is known to be behind the other.
func (a *antiEntropy) isLevelWith(now time.Duration, p *peer) bool {
	holdsTheirs := p.hasPriorEpochs && p.received >= p.head
	holdsOurs := p.acked+maxBatch >= a.commits.durable() && !a.snapshot.isServing(now, p)
	return holdsTheirs && holdsOurs
}

// prefers reports whether p is a better partner than q, whose origin is smaller. The first criterion that
// distinguishes them decides. If none does, the peers take turns in the order of their origins.
func (a *antiEntropy) prefers(now time.Duration, p, q *peer) bool {
	isDemoted := func(p *peer) bool { return now < p.antiEntropy.demotedUntil }
	switch {
	case a.verifying && p.synced != q.synced:
		return p.synced
	case isDemoted(p) != isDemoted(q):
		return isDemoted(q)
	case (p.origin == a.lastSource) != (q.origin == a.lastSource):
		return q.origin == a.lastSource
	case p.antiEntropy.repairedByThirdParty != q.antiEntropy.repairedByThirdParty:
		return p.antiEntropy.repairedByThirdParty
	case a.continuesWith(p) != a.continuesWith(q):
		return a.continuesWith(p)
	default:
		return p.origin > a.round.with && q.origin <= a.round.with
	}
}

// continuesWith reports whether the last round advanced an unfinished pass with p, and p may have another turn.
func (a *antiEntropy) continuesWith(p *peer) bool {
	return p.origin == a.round.with && a.streak%maxStreak > 0
}

// step processes b, a message from p in an anti-entropy round. The two nodes take turns: b.Hop is even in messages
// from the round's initiator and odd in the replies. A message with no Parts ends the round. step returns true if the
// round has proven that this node holds all of p's records, including those that are about to expire.
func (a *antiEntropy) step(now time.Duration, p *peer, b *Compare) (identical bool) {
	p.batchSize.setPeerLimit(b.Most)
	ours := b.Hop%2 == 1
	if ours && !a.acceptReply(now, p, b) || !ours && !acceptPeerStep(p, b) {
		return false
	}
	if len(b.Parts) == 0 {
		return ours && a.endRound(now, b.Hop > 1 || b.Cut, b.Cut) && a.round.includesExpiring
	}
	if b.Hop < maxHops && a.out.canCompare() {
		a.out.requestComparison(Comparison{
			with: p.origin, round: b.Round, hop: b.Hop, cut: b.Cut, parts: b.Parts,
			most: p.batchSize.forReply(wire.MaxRecords), fetches: ours && a.isCatchingUp(),
		})
	}
	return false
}

// acceptReply advances this node's round by b. It returns false if b is a duplicate or belongs to another round.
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

// acceptPeerStep records a step of a round that p initiated. It returns false if the step is a duplicate or a replay.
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

func (a *antiEntropy) compared(now time.Duration, s Comparison, o Outcome) {
	if s.isInitiator() && (a.round.number != s.round || !a.round.active) {
		return
	}
	cut := !a.takeDifferences(now, s, o) || s.cut
	if o.short > shortBy && !a.snapshot.isActive() && !a.mayCountExpired(s) {
		a.snapshot.start(now, s.with)
		o.reply, cut = nil, true
	}
	tooLong := s.hop+2 >= maxHops || s.isInitiator() && now-a.round.began >= compareFor
	if len(o.reply) > 0 && tooLong {
		o.reply, cut = nil, true // The next round resumes the pass.
	}
	most := uint64(a.batchSizeOf(s.with).forRequest(wire.MaxRecords))
	switch {
	case s.parts == nil:
		a.out.sendTo(s.with, &Compare{Round: s.round, Most: most, Parts: o.reply})
	case s.isInitiator() && len(o.reply) == 0:
		a.endRound(now, true, cut)
	default:
		reply := &Compare{Round: s.round, Hop: s.hop + 1, Cut: cut, Most: most, Parts: o.reply}
		a.replay.reply(s.with, reply, o.listed+2*len(o.reply))
	}
}

// mayCountExpired reports whether s answers a starting peer. The counts of such a peer include expired records that
// this node has deleted, so a higher count is no reason to download a snapshot.
func (a *antiEntropy) mayCountExpired(s Comparison) bool {
	p := a.peers.get(s.with)
	starting := p != nil && !p.synced
	return starting && a.caughtUp() && !s.isInitiator()
}

// batchSizeOf returns the batch size for o, which is unlimited if o is not a peer.
func (a *antiEntropy) batchSizeOf(o Origin) *adaptiveBatchSize {
	if p := a.peers.get(o); p != nil {
		return &p.batchSize
	}
	return &adaptiveBatchSize{}
}

// takeDifferences heals or queues the differences that a step has found. It returns false if it had to drop a
// difference, in which case the pass must not advance beyond this step.
func (a *antiEntropy) takeDifferences(now time.Duration, s Comparison, o Outcome) (all bool) {
	all = true
	for _, r := range o.lacking {
		if a.isCatchingUp() && !a.commits.isFull() {
			a.heal(r)
		} else if s.fetches || !a.suspects.add(now, difference{record: r}) {
			all = false
		}
	}
	for _, r := range o.surplus {
		// A record that only the peer lacks must not keep this node from catching up.
		if !a.suspects.add(now, difference{lackedBy: s.with, record: r}) && !s.fetches {
			all = false
		}
	}
	return all
}

// endRound ends this node's round and schedules the next one. It also ends the pass, unless that is unfinished.
// It returns true if the round covered a whole pass and found no difference.
func (a *antiEntropy) endRound(now time.Duration, different, unfinished bool) (equal bool) {
	a.round.active = false
	a.lastSource = 0
	a.verifying = a.verifying && unfinished
	if p := a.peers.get(a.round.with); p != nil {
		state := &p.antiEntropy
		a.streak++
		if !unfinished || !a.round.resume.Less(state.cursor) {
			a.streak = 0
		}
		if !unfinished {
			state.cursor = recordfmt.Bound{}
		}
		state.repairedByThirdParty = state.repairedByThirdParty && a.continuesWith(p)
		p.batchSize.answered(0)
	}
	if !different && a.round.resume == (recordfmt.Bound{}) {
		a.stats.Equal++
		a.nextAt = now + a.interval + a.jitter(a.interval/3)
		return true
	}
	a.stats.Different++
	took := now - a.round.began
	switch {
	case unfinished && a.isCatchingUp():
		a.expiringTime += took + HeartbeatEvery
		if a.expiringFound >= fruitful {
			a.expiringTime, a.expiringFound = 0, 0
		}
		a.nextAt = now + HeartbeatEvery
	case unfinished && a.batchSizeOf(a.round.with).forReply(maxListed) < maxListed:
		a.nextAt = now + max(HeartbeatEvery, took) // The path carries only small steps, so a pass needs many rounds.
	default:
		a.nextAt = now + min(max(compareSoon, compareRest*took), a.interval)
	}
	return false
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
		a.heal(b.Records...)
	}
}

// heal applies and commits records that this node was missing.
func (a *antiEntropy) heal(records ...rescind.Record) {
	if !a.caughtUp() {
		wall := a.wall.at(a.tickedAt)
		firstStable := recordfmt.FirstUnswept(wall, CompareSpan)
		for _, r := range records {
			if recordfmt.BucketOf(r.ExpiresAt) < firstStable && !r.Lapsed(wall) {
				a.expiringFound++
			}
		}
	}
	a.out.heal(records)
	a.commits.add(records)
}

// settleSuspects repairs the differences that have waited long enough: it heals this node and supplies the peers.
// A record that has arrived in the meantime does no harm, because merging is idempotent.
func (a *antiEntropy) settleSuspects(now time.Duration) {
	supplies := map[Origin]*Supply{}
	for _, s := range a.suspects.takeDue(now) {
		if s.lackedBy == 0 {
			a.heal(s.record)
			continue
		}
		m := supplies[s.lackedBy]
		if m == nil || len(m.Records) >= a.batchSizeOf(s.lackedBy).forReply(maxBatch) {
			m = new(Supply)
			supplies[s.lackedBy] = m
			a.out.sendTo(s.lackedBy, m) // A Supply has no MAC, so it can still grow in the outbox.
		}
		m.Records = append(m.Records, s.record)
	}
}

const (
	// settle is how long a suspected difference waits, so that a record in flight can arrive.
	settle = 3 * time.Second

	// maxSuspects bounds the differences that wait.
	maxSuspects = 1 << 14
)

// difference is a record that one of two nodes seemed to lack.
type difference struct {
	lackedBy Origin // 0 means this node
	record   rescind.Record
}

// suspect is a difference and the time at which it is repaired.
type suspect struct {
	difference
	due time.Duration
}

// suspectQueue delays differences by settle. It holds each difference once, although several rounds may find the same
// difference while it waits. The zero value is an empty queue.
type suspectQueue struct {
	queue  []suspect           // ordered by due
	queued map[difference]bool // exactly the differences in queue
}

func (q *suspectQueue) isEmpty() bool { return len(q.queue) == 0 }

// add queues d unless it is queued already. It returns false if d did not fit.
func (q *suspectQueue) add(now time.Duration, d difference) bool {
	if q.queued[d] {
		return true
	}
	if len(q.queue) >= maxSuspects {
		return false
	}
	if q.queued == nil {
		q.queued = map[difference]bool{}
	}
	q.queued[d] = true
	q.queue = append(q.queue, suspect{difference: d, due: now + settle})
	return true
}

// takeDue removes and returns the suspects that are due.
func (q *suspectQueue) takeDue(now time.Duration) []suspect {
	n := 0
	for ; n < len(q.queue) && q.queue[n].due <= now; n++ {
		delete(q.queued, q.queue[n].difference)
	}
	due := q.queue[:n]
	if q.queue = q.queue[n:]; q.isEmpty() {
		*q = suspectQueue{} // This releases the memory.
	}
	return due
}
