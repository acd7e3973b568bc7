package gossip

import (
	"time"

	"rescind/gossip/internal/wire"
)

// A node repeats at most MaxResent urgent records at a time. That many fit into one datagram together with the MACs of
// MaxResentMembers peers.
const MaxResent, MaxResentMembers = 16, 64

const (
	// resendAfter is how long a peer may take to acknowledge an urgent record before the record is sent again.
	resendAfter = 20 * time.Millisecond

	// UrgentFor is how long a node keeps sending an urgent record again. Repair delivers it after that.
	UrgentFor = 250 * time.Millisecond

	// The resender falls back to gossip when its repeats go unacknowledged. In a small cluster, one failed repeat is
	// enough. Gossip costs more in a larger cluster, so the resender tolerates one more failed repeat for every
	// peersPerFailure live peers, up to maxFailures more.
	peersPerFailure = 6
	maxFailures     = 8
)

// resender repairs the loss of an urgent record within milliseconds. Without it, a peer would notice the loss only at
// the next heartbeat.
//
// It sends the record again to each peer that has not acknowledged it. If that does not help, it also has the record
// gossiped, because the path from this node to that peer may be broken, and this node may stop. Gossip costs every
// member several messages, which one lost datagram or a short stall does not justify. However many records there are,
// the resender sends at most one datagram to each peer in resendAfter.
type resender struct {
	core *Core

	// The records of this node's stream up to the sequence number urgentTo are urgent, until the time urgentUntil.
	urgentTo    uint64
	urgentUntil time.Duration

	// By the time dueAt, the peers should have acknowledged the records up to the sequence number dueTo. These records
	// are called due. dueAt is 0 while nothing is urgent.
	dueTo uint64
	dueAt time.Duration

	// resentTo is the value that dueTo had at the latest repeat. failures counts the consecutive repeats after which
	// some peer still lacked a due record.
	resentTo uint64
	failures int

	// gossipedTo is the value that dueTo had at the latest gossip. gossipedViaHolderTo is the same, but only for gossip
	// that began at a peer that had acknowledged the records.
	gossipedTo, gossipedViaHolderTo uint64
}

// urgentAcks summarizes which urgent records the peers have acknowledged.
type urgentAcks struct {
	lacking   []Origin // the peers that have not acknowledged all due records
	holder    Origin   // one peer that has acknowledged all due records, or 0 if none has
	heldByAll uint64   // the sequence number up to which every peer has acknowledged; at most resender.urgentTo
}

// Expedite marks the records that [Core.Propose] has taken so far as urgent. The Core sends them again every 20 ms, for
// up to [UrgentFor], to the peers that have not acknowledged them. If that fails, it also asks the caller to gossip
// them; see Outgoing.Gossip.
func (c *Core) Expedite(now time.Duration) {
	r := c.resender
	r.urgentTo = c.own.received
	r.urgentUntil = now + UrgentFor

	// Keep the current deadline while a peer lacks a due record. Otherwise a steady flow of new records would keep
	// postponing the repeat.
	isWaiting := r.dueAt != 0 && len(r.collectAcks(now).lacking) > 0
	if !isWaiting {
		r.setDeadline(now)
	}
}

// setDeadline makes all urgent records due after the duration resendAfter.
func (r *resender) setDeadline(now time.Duration) {
	r.dueTo = r.urgentTo
	r.dueAt = now + resendAfter
}

// tick repeats the records that are unacknowledged at their deadline. It sets another deadline, unless all urgent
// records are acknowledged or would stop being urgent before it.
func (r *resender) tick(now time.Duration) {
	if r.dueAt == 0 || now < r.dueAt {
		return
	}
	acks := r.collectAcks(now)
	if len(acks.lacking) > 0 {
		r.resend(acks)
	}

	r.setDeadline(now)
	if acks.heldByAll == r.urgentTo || r.dueAt > r.urgentUntil {
		r.dueAt = 0
	}
}

// collectAcks summarizes the acknowledgements of the peers that can be expected to answer: those that have caught up,
// are directly reachable, and have echoed a heartbeat of this node.
func (r *resender) collectAcks(now time.Duration) urgentAcks {
	acks := urgentAcks{heldByAll: r.urgentTo}
	for _, p := range r.core.peers.all() {
		if !p.isSynced() || !p.isDirectlyReachable(now) || !p.hasEchoed() {
			continue
		}
		acked := p.current.vector.ackedUpTo()
		acks.heldByAll = min(acks.heldByAll, acked)
		if acked < r.dueTo {
			acks.lacking = append(acks.lacking, p.origin)
		} else {
			acks.holder = p.origin
		}
	}
	return acks
}

// resend sends one batch to each peer that lacks a due record. The batch holds the newest due records that some peer
// lacks. Any remaining space goes to later urgent records, which the same fault may have lost.
func (r *resender) resend(acks urgentAcks) {
	c := r.core
	dueCount := min(r.dueTo-acks.heldByAll, MaxResent)
	first := r.dueTo - dueCount + 1
	last := min(r.urgentTo, first+MaxResent-1)
	records, _ := c.own.slice(first, last)
	if len(records) == 0 {
		return
	}

	b := &Batch{First: first, Head: last, Records: records}
	b.MACs = c.auth.batchMACs(b)
	if len(b.MACs) > wire.MaxBatchMACs {
		for _, o := range acks.lacking {
			c.out.sendBatch(c.peers.get(o), b)
		}
		return // Gossip is impossible, because a gossiped batch must carry the MACs of all peers.
	}
	for _, o := range acks.lacking {
		c.out.sendTo(o, b)
	}

	if previousRepeatWorked := r.resentTo <= acks.heldByAll; previousRepeatWorked {
		r.failures = 0
	} else {
		r.failures++
	}
	r.resentTo = r.dueTo
	if r.failures > r.toleratedFailures() {
		r.gossip(b, acks.holder)
	}
}

// toleratedFailures returns how many consecutive repeats may fail before the records are gossiped.
func (r *resender) toleratedFailures() int {
	live := 0
	for _, p := range r.core.peers.all() {
		if p.alive(r.core.tickedAt) {
			live++
		}
	}
	return min(live/peersPerFailure, maxFailures)
}

// gossip asks the caller to gossip b, which holds the due records. holder is a peer that has acknowledged them, or 0.
// Gossip begins at holder if there is one, because the path to that peer is known to work. The same due records are
// gossiped at most twice: once without a holder, and once more when there is one.
func (r *resender) gossip(b *Batch, holder Origin) {
	switch {
	case holder != 0 && r.gossipedViaHolderTo < r.dueTo:
		r.gossipedTo, r.gossipedViaHolderTo = r.dueTo, r.dueTo
		r.core.out.gossip(holder, b)
	case r.gossipedTo < r.dueTo:
		r.gossipedTo = r.dueTo
		r.core.out.gossip(0, b)
	}
}
