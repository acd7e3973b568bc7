package gossip

import (
	"slices"
	"time"
)

// This file has the part of antiEntropy that decides when the next round starts, and with which peer.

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

// demote gives p a lower priority as an anti-entropy partner after a failed round. p can look alive and yet be
// unreachable, because other members forward its heartbeats but not its anti-entropy messages. The demotion lasts one
// time-out (compareWithin) for each peer, so that every other peer gets a turn first.
func (a *antiEntropy) demote(now time.Duration, p *peer) {
	p.antiEntropy.demotedUntil = now + compareWithin*time.Duration(len(a.peers.all()))
}
