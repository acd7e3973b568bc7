package gossip

import (
	"cmp"
	"slices"
	"time"

	"rescind"
)

// Store lets a node with storage share an open cluster with nodes that have Config.Memory.
type Store struct {
	// New is true if the storage has never held the list of a cluster.
	New bool

	// MayStartEmpty reports whether the caller has finished its search for other nodes. Until then, this node can catch
	// up only from a peer that has itself caught up. A node with static membership and used storage does not wait for
	// the search.
	MayStartEmpty func() bool

	// IsReady reports whether the caller answers checks. It may do so from its own storage before it has caught up.
	IsReady func() bool

	// StartRecords returns the records that store a list's start time. It returns none if the caller refuses that time.
	// The core then asks again for as long as it reaches the list, and a starting node does not catch up meanwhile.
	StartRecords func(start rescind.Millis) []rescind.Record

	// StoredStart returns the latest start time that the caller's set holds in such records, or 0.
	StoredStart func() rescind.Millis
}

// storeMembership is the dynamic membership of a node with Config.Store. It takes over lists from nodes in memory.
//
// It guarantees that a starting node that meets such a list does not count as caught up until its storage holds the
// list's records and start time. From then on the node announces that time, so nodes in memory copy from it as from any
// other holder. Storage that has never met a list in memory announces [Always].
//
// In memory, the earlier of two start times wins. In storage, the later one wins. The storage may have been unused
// since a rollback, and then lacks the logouts between that rollback and the start of the replicas' list. A later
// start time also ends every older token, so the caller may refuse it; see Store.StartRecords.
type storeMembership struct {
	*dynamicMembership
	store *Store

	// target is the start time of the list that this starting node is taking over, or 0. needsSnapshot is true until it
	// has downloaded that list.
	target        rescind.Millis
	needsSnapshot bool

	// A start time is first queued for a commit, then part of the commit in flight, and then durable. Commits are
	// ordered, so the list's records are durable by then too.
	queued, committing, durable rescind.Millis

	// refused is the start time that was refused last, or 0.
	refused rescind.Millis

	// coldStartAt is the cold start of this node's list; see takeover_coldstart.go. It is 0 while this node is
	// starting, and if the list began in memory. Read it with the method coldStart.
	coldStartAt rescind.Millis
}

func newStoreMembership(c *Core) *storeMembership {
	s := &storeMembership{dynamicMembership: newDynamicMembership(c), store: c.cfg.Store}
	c.snapshot.isWanted = func(p *peer) bool { return s.needsSnapshot && p.hasEchoed() && p.listStart() != 0 }
	return s
}

func (p *peer) isInMemory() bool { return p.current.claims.latestHeartbeat().InMemory }

func (p *peer) hasStore() bool { return p.current.claims.latestHeartbeat().JoinsMemory }

// isOnlyStored reports whether this node knows p from its storage, and has no heartbeat of p's current epoch.
func (p *peer) isOnlyStored() bool { return p.stored.loaded && !p.current.claims.hasHeartbeat() }

// lists summarises the lists of the live peers. A start time is 0 if there is no such list.
type lists struct {
	earliest       rescind.Millis // the earliest start time among all peers
	latestInMemory rescind.Millis // the latest start time among the replicas in memory
	latestStored   rescind.Millis // the latest start time among the peers with storage

	// latestColdStart is the latest cold start that a peer announces; see takeover_coldstart.go. A later cold start is
	// the safer one to inherit, because more running lists then count as missed.
	latestColdStart rescind.Millis

	fromMemory bool // A peer is in memory, or has taken over a list from memory.
	mayChange  bool // A list in memory is provisional, or may yet get an earlier start time.
}

func (s *storeMembership) lists(now time.Duration) (l lists) {
	for _, p := range s.peers.all() {
		if !p.alive(now) {
			continue
		}
		b := p.current.claims.latestHeartbeat()
		l.fromMemory = l.fromMemory || b.InMemory || b.TookOver
		l.latestColdStart = max(l.latestColdStart, p.coldStart())
		// Replicas never take the start time of a list that has missed another. A starting node still counts such a
		// list, and therefore waits until it is corrected, instead of copying it.
		if isEarlier(b.ListStart, l.earliest) && (s.isStarting() || !s.peers.hasMissedList(now, p)) {
			l.earliest = b.ListStart
		}
		if !b.InMemory {
			l.latestStored = max(l.latestStored, b.ListStart)
		} else if b.ListStart != 0 {
			l.latestInMemory = max(l.latestInMemory, b.ListStart)
			l.mayChange = l.mayChange || b.Standing.Since == 0 || b.Standing.AwaitsOlderList
		}
	}
	l.mayChange = l.mayChange || l.latestInMemory > l.earliest
	return l
}

// start returns the start time that this node enforces, or 0 if its storage has never met a list in memory.
func (s *storeMembership) start() rescind.Millis { return max(s.queued, s.store.StoredStart()) }

// missedHolder returns a live replica whose list this node has missed, or nil. Such a replica refuses tokens that this
// node accepts. A list that began after the cold start has missed this node instead, and copies this node's start time.
func (s *storeMembership) missedHolder(now time.Duration) *peer {
	return s.peers.missedHolder(now, max(s.start(), Always), s.coldStart(now))
}

// coldStart returns coldStartAt, and sets it first if this node has just become ready without a takeover.
func (s *storeMembership) coldStart(now time.Duration) rescind.Millis {
	if s.coldStartAt == 0 && s.queued == 0 && !s.isStarting() {
		s.coldStartAt = cmp.Or(s.lists(now).latestColdStart, s.core.wall.at(now))
	}
	return s.coldStartAt
}

func (s *storeMembership) describe(now time.Duration, b *Heartbeat) {
	s.dynamicMembership.describe(now, b)
	start := s.start()
	b.JoinsMemory, b.TookOver = true, start != 0
	// Announce no start time while this node knows of a list that it has missed. Its start time is then too early, and
	// a replica that cannot reach the holder of that list would copy the wrong time.
	if now := s.core.tickedAt; s.isSynced() && s.missedHolder(now) == nil {
		b.ListStart = max(start, Always)
		b.SetColdStart(s.coldStart(now))
	}
	hasUsedDisk := !s.store.New && s.core.cfg.Previous.Epoch != 0
	if hasUsedDisk && !s.isSynced() {
		b.SetUsedDisk()
	}
}

// isStarting reports whether this node has neither caught up, nor begun to answer checks from its own storage.
func (s *storeMembership) isStarting() bool { return !s.isSynced() && !s.store.IsReady() }

// advance moves a starting node's takeover forward. For a running node, it looks for a list in memory that this node
// has missed, stores that list's start time, and fetches its records by anti-entropy.
func (s *storeMembership) advance(now time.Duration) {
	l, isStarting := s.lists(now), s.isStarting()
	if s.refused != 0 && !l.fromMemory {
		s.forgetRefusedList(now)
	}
	if isStarting {
		s.takeOver(now, l)
	}
	if s.target != 0 && s.queued != 0 && l.latestInMemory != 0 {
		s.removeFormerMembers(now)
	}
	if isStarting {
		return
	}
	s.needsSnapshot = false
	if p := s.missedHolder(now); p != nil && !l.mayChange {
		isNewList := s.refused != l.latestInMemory
		if s.save(l.latestInMemory) || isNewList { // The list's logouts count even if its start time is refused.
			s.core.antiEntropy.compareSoon(p)
		}
	}
}

// forgetRefusedList lets this node start from its own storage after the operator has stopped the replicas. This node
// copied their logouts before it refused their start time, so their list is not lost.
func (s *storeMembership) forgetRefusedList(now time.Duration) {
	s.refused = 0
	s.core.otherStore.hasMetMemory = false

	reachesMember := slices.ContainsFunc(s.peers.all(), func(p *peer) bool { return p.alive(now) })
	if s.isStarting() && !reachesMember {
		s.core.readiness.forgetMembers()
	}
}

// takeOver takes the next step in copying the list of the live holders. A version vector is not enough, because it
// omits replicas that stopped long ago. So this node downloads a snapshot, unless both it and a peer have stored the
// list before. Comparing the two sets is then cheaper, and does not write the list to a shared log again.
func (s *storeMembership) takeOver(now time.Duration, l lists) {
	c := s.core
	start := max(l.latestInMemory, l.latestStored)
	involvesMemory := l.fromMemory || c.otherStore.hasMetMemory
	hasSettledList := start != 0 && !l.mayChange
	isCopied := func(p *peer) bool { return p.alive(now) && p.listStart() != 0 && s.holdsVectorOf(p) }

	switch {
	case s.queued != 0:
		// The copy is complete, and the start time is already on its way to the storage.
	case !hasSettledList || !involvesMemory:
		// There is nothing to take over, or not yet.
		s.target, s.needsSnapshot = 0, false
	case s.target != start:
		// Begin the copy, or begin it again because the list's start time has changed.
		s.target = start
		s.needsSnapshot = s.store.New || l.latestStored == 0
		if !s.needsSnapshot {
			c.antiEntropy.requireVerification(now)
		}
	case s.needsSnapshot || c.otherStore.holdsList(now):
		// Wait for the download, or for an incompatible replica that holds a list to stop.
	case slices.ContainsFunc(s.peers.all(), isCopied) && s.dynamicMembership.isCaughtUp(now):
		if s.save(start) {
			s.coldStartAt = l.latestColdStart
			c.commits.markComplete()
		}
	}
}

// removeFormerMembers removes the members that only this node's storage remembers, from before a rollback. Otherwise
// this node's staleness would be unknown for Config.ForgetAfter. The replicas may still count a member that has just
// died, so this node repeats the call after its takeover, for as long as a replica runs.
func (s *storeMembership) removeFormerMembers(now time.Duration) {
	for _, p := range s.peers.all() {
		counts := func(q *peer) bool { return q.alive(now) && q.isInMemory() && q.current.vector.entry(p.origin).Counts }
		if p.isOnlyStored() && !slices.ContainsFunc(s.peers.all(), counts) {
			s.peers.remove(now, p)
		}
	}
}

// observeHeartbeat lets a starting node accept a report that a member has left, if this node knows that member only
// from its storage. The reporter must be in memory, or have taken over a list from memory. The member's signed Leave
// may have been lost with the replicas that received it. removeFormerMembers does not cover this case, because the last
// member of a rollout meets no replica in memory.
func (s *storeMembership) observeHeartbeat(now time.Duration, p *peer, b receivedHeartbeat) {
	s.dynamicMembership.observeHeartbeat(now, p, b)
	hasListFromMemory := b.InMemory || b.TookOver
	if !b.echoed || !hasListFromMemory || !s.isStarting() {
		return
	}
	for _, v := range b.Vector {
		if q := s.peers.get(v.Origin); v.Left && q != nil && q.isOnlyStored() && q.epoch() == v.At.Epoch {
			q.current.departure.record(nil)
		}
	}
}

func (s *storeMembership) snapshotInstalled(_ time.Duration, listStart rescind.Millis, _ map[Origin]VectorEntry) {
	s.needsSnapshot = s.needsSnapshot && (listStart == 0 || listStart > s.target)
}

// save queues a start time for the next commit. It returns false if that time is refused.
func (s *storeMembership) save(start rescind.Millis) bool {
	var records []rescind.Record
	if !s.defersToUsedDisk(start) {
		records = s.store.StartRecords(start)
	}
	if len(records) == 0 {
		s.refused = start
		return false
	}

	s.core.out.apply(records)
	s.core.commits.add(records)
	s.queued = start
	return true
}

// defersToUsedDisk reports whether this node must not store the start time yet. That is so if its storage is new, the
// time is later than its current one, and a peer is starting from a disk that was in use before. That peer must decide,
// because it may refuse the time. If this node stored the time, the peer would copy it like any other record, and could
// not refuse it.
func (s *storeMembership) defersToUsedDisk(start rescind.Millis) bool {
	hasUsedDisk := func(p *peer) bool {
		return p.alive(s.core.tickedAt) && p.current.claims.latestHeartbeat().HasUsedDisk()
	}
	isLater := start > max(s.start(), Always)
	return s.store.New && isLater && slices.ContainsFunc(s.peers.all(), hasUsedDisk)
}

func (s *storeMembership) fillCommit(now time.Duration, commit *Commit) {
	s.dynamicMembership.fillCommit(now, commit)
	s.committing = s.queued
}

func (s *storeMembership) committed(commit *Commit) {
	s.dynamicMembership.committed(commit)
	s.durable = s.committing
}

func (s *storeMembership) isCaughtUp(now time.Duration) bool {
	return s.durable != 0 || s.wait(now) == WaitsForNothing && s.dynamicMembership.isCaughtUp(now)
}

func (s *storeMembership) catchesUpByAntiEntropy() bool {
	return s.wait(s.core.tickedAt) == WaitsForNothing && s.dynamicMembership.catchesUpByAntiEntropy()
}

// forgetReplicaAfter replaces Config.ForgetAfter for a peer in memory, which never returns once it has stopped.
const forgetReplicaAfter = 30 * time.Second

// prune removes the replicas in memory that have been unreachable for forgetReplicaAfter, but only if this node is on
// the majority's side. It wins a tie if all unreachable peers are in memory. That matches package count, where the
// older side wins a tie, and a node with storage is older than all replicas.
func (s *storeMembership) prune(now time.Duration) {
	var due []*peer
	reachable, unreachable := 1, 0 // This node counts too.
	winsTie := true
	for _, p := range s.peers.all() {
		switch {
		case p.hasLeft() || !s.peers.isListed(now, p):
		case p.alive(now) && p.isSynced():
			reachable++
		case !p.alive(now):
			unreachable++
			winsTie = winsTie && p.isInMemory()
			if p.isInMemory() && p.liveness.silence(now) > forgetReplicaAfter {
				due = append(due, p)
			}
		}
	}

	isMajority := reachable > unreachable || reachable == unreachable && winsTie
	if isMajority {
		for _, p := range due {
			s.peers.remove(now, p)
		}
	}
	s.dynamicMembership.prune(now)
}

// StoreWait says why a starting node with storage must not become ready, whatever its storage holds.
type StoreWait uint8

// These are the reasons to wait.
const (
	WaitsForNothing     StoreWait = iota
	WaitsForOtherStore            // A node in memory is running that this node cannot join; see [MemoryList.OtherStore].
	WaitsForSettledList           // The nodes in memory have no list yet, or its start time may still change.
	WaitsForCopy                  // This node is copying the list.
	WaitsForLostList              // The nodes in memory vanished before this node had their list.
	WaitsForSearch                // Store.MayStartEmpty is false.
)

// StoreWait returns what a starting node with Config.Store waits for.
func (l MemoryList) StoreWait(now time.Duration) StoreWait {
	if s, ok := l.core.membership.(*storeMembership); ok {
		return s.wait(now)
	}
	return l.core.waitWithoutList(now)
}

func (s *storeMembership) wait(now time.Duration) StoreWait {
	if !s.isStarting() {
		return WaitsForNothing
	}
	wait := s.core.waitWithoutList(now)
	switch {
	case wait == WaitsForOtherStore:
	case s.target != 0:
		return WaitsForCopy
	case slices.ContainsFunc(s.peers.all(), func(p *peer) bool { return p.alive(now) && p.isInMemory() }):
		return WaitsForSettledList
	}
	return wait
}

// waitWithoutList returns what a node waits for while it has no list in memory to copy.
func (c *Core) waitWithoutList(now time.Duration) StoreWait {
	isRunning := func(p *peer) bool { return p.alive(now) && p.isSynced() }
	switch store := c.cfg.Store; {
	case store == nil:
	case c.otherStore.holdsList(now):
		return WaitsForOtherStore
	case !store.New && c.cfg.Members != nil, slices.ContainsFunc(c.peers.all(), isRunning):
		// This node will not start an empty list: it is a named member with used storage, or can copy from a peer.
	case c.otherStore.isRecent(now):
		return WaitsForOtherStore
	case c.otherStore.hasMetMemory:
		return WaitsForLostList
	case store.MayStartEmpty != nil && !store.MayStartEmpty():
		return WaitsForSearch
	}
	return WaitsForNothing
}
