package gossip

import (
	"slices"
	"time"

	"rescind"
	"rescind/gossip/internal/count"
	"rescind/internal/protocol/recordfmt"
)

// Memory configures a node that has no storage: its commits are discarded, and it has a new origin at every start.
//
// Such a cluster forgets all records when all of its nodes stop. Its revocation list therefore has a start time. The
// list knows every logout since that time, and the caller must refuse the tokens that were issued before it. See
// [MemoryList.ListStart].
type Memory struct {
	// EmptyUntil is for a cluster's first deployment, when no token has been revoked yet. A list that starts before
	// this time gets the start time [Always], and so refuses no token for its age. That happens when the list starts,
	// or at the latest once this node has stopped expecting to meet an older list.
	EmptyUntil rescind.Millis
}

// Always is the start time of a list that has known every logout. It is earlier than any real time of issue.
const Always = recordfmt.Always

// memoryMembership is the dynamic membership of nodes without storage. It adds the start time of the list.
//
// It guarantees that this node holds the logouts since the start time that it announces. A node gets a start time in
// one of two ways:
//
//   - It copies the list of a peer (a holder): it downloads a snapshot, verifies the snapshot, and catches up with the
//     holder's version vector. Only then does it take the holder's start time. The version vector alone would not do,
//     because it omits replicas that stopped long ago. A node that already holds a list also copies from a holder with
//     an earlier start time, so two lists that meet end up with the earlier start time.
//   - It starts a new list, when the count of the running nodes and the limit on members allow that.
//
// A node counts as caught up if and only if it has a start time. The start time moves forward in only one case:
// this node's list descends from a store that has missed a running list, and this node then copies the running list.
// See takeover_coldstart.go.
type memoryMembership struct {
	*dynamicMembership

	count      *count.Count
	conditions Conditions
	decisions  *Decisions // The outcome of the last count. It is never nil.

	// start is the start time of this node's list. It is 0 while this node holds no list.
	start rescind.Millis

	// coldStart is nonzero if this node's list was copied, directly or through other nodes, from a node with storage
	// that became ready without meeting a running list. It is the time at which that happened; see
	// takeover_coldstart.go.
	coldStart rescind.Millis

	// copied is the start time of a list whose snapshot this node has downloaded, while this node still has to catch up
	// with a holder of that list. It is 0 at all other times.
	copied rescind.Millis

	bound    stalenessBound // The latest known result of the method staleness.
	handedOn uint64         // A peer has acknowledged this node's records up to this sequence number.
	repeated uint64         // The sequence number of the record that repeatLastRecord has sent last.

	// absentAt is when this node was last frozen or in a minority. It is 0 once this node has caught up with the
	// majority. runningAt is the time of the last finished Tick.
	absentAt, runningAt time.Duration
}

func newMemoryMembership(c *Core) *memoryMembership {
	m := &memoryMembership{dynamicMembership: newDynamicMembership(c), runningAt: c.started}
	m.count = count.New(c.cfg.Origin, c.started, c.cfg.Memory.EmptyUntil)
	m.recount(c.started)
	c.snapshot.isWanted = m.hasWantedList
	return m
}

// ListStart returns the start time of the list, or 0 if this node holds no list or has no Config.Memory. The time is
// a whole second or [Always]. It may be up to a second ahead, and the node must not become ready before then: a token
// that is issued after readiness has to pass.
func (l MemoryList) ListStart() rescind.Millis {
	if m, ok := l.core.membership.(*memoryMembership); ok {
		return m.start
	}
	return 0
}

// listStart returns the start time that p announced last, or 0 if p holds no list.
func (p *peer) listStart() rescind.Millis { return p.current.claims.latestHeartbeat().ListStart }

// isEarlier reports whether the start time a is before the start time b. The value 0 means "no list", and counts as
// later than every start time.
func isEarlier(a, b rescind.Millis) bool { return a != 0 && (b == 0 || a < b) }

// hasWantedList reports whether this node should download p's snapshot in order to take p's start time.
func (m *memoryMembership) hasWantedList(p *peer) bool {
	return p.hasEchoed() && m.wantsStart(p.listStart()) && !m.hasMissedList(m.core.tickedAt, p)
}

// wantsStart reports whether this node should copy a list with the given start time. That list must be better than this
// node's own: it started earlier, or this node's list has missed it. It must also have started earlier than any list
// that this node is already copying.
func (m *memoryMembership) wantsStart(start rescind.Millis) bool {
	replacesOwnList := isEarlier(start, m.start) || misses(m.start, m.coldStart, start)
	return replacesOwnList && isEarlier(start, m.copied)
}

// hasMissedList reports whether p's start time is too early to trust. That is so if p's list comes from a store that
// started unaware of a running list: either this node's, or that of another live replica.
func (m *memoryMembership) hasMissedList(now time.Duration, p *peer) bool {
	return misses(p.listStart(), p.coldStart(), m.start) || m.peers.hasMissedList(now, p)
}

func (m *memoryMembership) describe(now time.Duration, b *Heartbeat) {
	m.dynamicMembership.describe(now, b)
	b.InMemory, b.ListStart, b.Standing = true, m.start, m.count.Standing()
	b.Standing.Member = b.Standing.Member && !m.wasFrozen(now) // The majority may have forgotten this node meanwhile.
	b.SetColdStart(m.coldStart)
}

// observeHeartbeat schedules an anti-entropy round with a holder that is new or was unreachable. Such a holder may have
// records of replicas that have come and gone in the meantime, and that its version vector omits.
func (m *memoryMembership) observeHeartbeat(now time.Duration, p *peer, b receivedHeartbeat) {
	m.dynamicMembership.observeHeartbeat(now, p, b)
	m.observeCopies(now, p, b.Heartbeat)
	if !b.echoed {
		return
	}
	last := &p.current.dynamic.echoedAt
	usualGap := p.liveness.aliveFor() * time.Duration(m.core.heartbeats.pace.rotation())
	bothHoldLists := b.ListStart != 0 && m.start != 0
	isNewOrBack := *last == 0 || now-*last >= usualGap
	if bothHoldLists && isNewOrBack {
		m.core.antiEntropy.compareSoon(p)
	}
	*last = now
}

func (m *memoryMembership) observeAck(_ *peer, seq uint64, _ *MemberConfig) bool {
	m.handedOn = max(m.handedOn, seq)
	return true
}

// repeatLastRecord broadcasts this node's last record a second time; see Core.RequestAcks.
func (m *memoryMembership) repeatLastRecord() {
	own := &m.core.own
	if own.received <= m.repeated {
		return
	}
	if records, _ := own.slice(own.received, own.received); len(records) > 0 {
		m.repeated = own.received
		m.core.out.broadcastBatch(&Batch{First: own.received, Head: own.head, Records: records})
	}
}

func (m *memoryMembership) snapshotInstalled(
	now time.Duration, listStart rescind.Millis, vector map[Origin]VectorEntry,
) {
	m.peers.addDepartedTombstones(now, vector)
	if m.wantsStart(listStart) {
		m.copied = listStart
	}
}

// prune counts the running nodes again, and acts on the outcome: it may start a list, move the list's start time, or
// mark this node as absent from the majority. It then removes the peers that are gone.
func (m *memoryMembership) prune(now time.Duration) {
	m.recount(now)
	if m.decisions.StartsList && !m.core.wall.isOff(now) && !m.isSurplus(now) {
		m.startList(now)
	}
	m.applyEmptyUntil(now)
	m.trackRejoin(now)
	m.dynamicMembership.prune(now)
}

func (m *memoryMembership) advance(now time.Duration) {
	if m.copied != 0 && !m.isSurplus(now) {
		m.finishCopy(now)
	}
}

// finishCopy takes the start time of the downloaded list once this node has caught up with a holder of that list. If
// no such holder is alive, the download is useless, because it lacks the logouts that came after it.
//
// The holder may itself be stale, so this node also waits for the records of stopped replicas that other peers hold.
func (m *memoryMembership) finishCopy(now time.Duration) {
	c := m.core
	mayFinish := !c.wall.isOff(now) && !c.antiEntropy.isVerifying() && !c.awaitsPeer(now) && !m.expectsPeer(now)
	hasHolder := false
	for _, p := range m.peers.all() {
		holdsCopiedList := p.listStart() != 0 && p.listStart() <= m.copied
		if !p.alive(now) || !holdsCopiedList || m.hasMissedList(now, p) {
			continue
		}
		hasHolder = true
		// A stopped holder can count as alive for seconds, through slow or relayed heartbeats. Its version vector is old
		// by then, so only a recent echo shows that the copy is current.
		isRecent := now-p.bound.asOf < aliveWithin+HeartbeatEvery*time.Duration(c.heartbeats.pace.rotation())
		if mayFinish && isRecent && m.holdsVectorOf(p) && !m.lacksRecordsOfStopped(now) {
			m.start, m.coldStart, m.copied = m.copied, p.coldStart(), 0
			m.recount(now)
			c.heartbeats.sendBy(now)
			return
		}
	}
	if !hasHolder {
		m.copied = 0
	}
}

// expectsPeer reports whether this starting node knows of a live peer whose own heartbeat has not arrived.
// That peer may not know this node either, so its logouts would not wait for this node.
func (m *memoryMembership) expectsPeer(now time.Duration) bool {
	return m.start == 0 && now-m.core.started < maxPeerWait && slices.ContainsFunc(m.peers.all(), func(p *peer) bool {
		return p.alive(now) && !p.current.claims.hasHeartbeat()
	})
}

// startList starts a new list at the next whole second, because iat is rounded down to a second. A start time at the
// beginning of the current second would admit tokens from before the list existed.
func (m *memoryMembership) startList(now time.Duration) {
	wall := m.core.wall.at(now)
	m.start = wall - wall%1000 + 1000
	if m.decisions.StartsEmpty {
		m.start = Always
	}
	m.recount(now)
	m.core.heartbeats.sendBy(now)
}

// applyEmptyUntil changes the start time to Always if the list started before Memory.EmptyUntil, and no older list is
// expected. The peers then copy this list, as they would any older one. A list that was copied from a cold-started
// store keeps its start time, because that store's records determine it.
func (m *memoryMembership) applyEmptyUntil(now time.Duration) {
	isCovered := m.start > Always && m.start < m.core.cfg.Memory.EmptyUntil
	isSettled := !m.decisions.Provisional && !m.decisions.AwaitsOlderList
	if isCovered && isSettled && m.coldStart == 0 {
		m.start = Always
		m.recount(now)
		m.core.heartbeats.sendBy(now)
	}
}

func (m *memoryMembership) isCaughtUp(time.Duration) bool { return m.start != 0 }

func (m *memoryMembership) isSynced() bool { return m.start != 0 }

func (m *memoryMembership) catchesUpByAntiEntropy() bool { return false }
