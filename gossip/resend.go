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

	// A record is gossiped once a repeat has gone unacknowledged. The cost of gossip grows with the cluster, so the
	// resender tolerates one more failed repeat for every peersPerFailure peers, up to maxFailures more.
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

	urgentTo uint64        // The last urgent record.
	until    time.Duration // When that record stops being urgent.

	// At dueAt, the peers should have acknowledged the records up to dueTo. dueAt is 0 while nothing is urgent.
	dueTo uint64
	dueAt time.Duration

	// resentTo is the last due record that has been sent again. failures counts the rounds in a row that have not brought
	// all acknowledgements.
	resentTo uint64
	failures int

	// gossipedTo is the last gossiped record. handedTo is the last one gossiped through a peer that acknowledged it.
	gossipedTo, handedTo uint64
}

// Expedite marks the records that [Core.Propose] has taken so far as urgent. The Core sends them again every 20 ms, for
// up to [UrgentFor], to the peers that have not acknowledged them. If that fails, it also asks the caller to gossip
// them; see Outgoing.Gossip.
func (c *Core) Expedite(now time.Duration) {
	r := c.resender
	r.urgentTo, r.until = c.own.received, now+UrgentFor
	if lacking, _, _ := r.survey(now); r.dueAt == 0 || len(lacking) == 0 {
		r.dueTo, r.dueAt = r.urgentTo, now+resendAfter
	}
}

func (r *resender) tick(now time.Duration) {
	if r.dueAt == 0 || now < r.dueAt {
		return
	}
	lacking, holder, heldByAll := r.survey(now)
	if len(lacking) > 0 {
		r.resend(heldByAll, lacking, holder)
	}
	if r.dueTo, r.dueAt = r.urgentTo, now+resendAfter; heldByAll == r.urgentTo || r.dueAt > r.until {
		r.dueAt = 0
	}
}

// survey returns the reachable peers that lack a due record, one that lacks none (or 0), and the last urgent record
// that all of them have acknowledged.
func (r *resender) survey(now time.Duration) (lacking []Origin, holder Origin, heldByAll uint64) {
	heldByAll = r.urgentTo
	for _, p := range r.core.peers.all() {
		if !p.isSynced() || !p.isDirectlyReachable(now) || !p.hasEchoed() {
			continue
		}
		acked := p.current.vector.ackedUpTo()
		if heldByAll = min(heldByAll, acked); acked < r.dueTo {
			lacking = append(lacking, p.origin)
		} else {
			holder = p.origin
		}
	}
	return lacking, holder, heldByAll
}

// resend sends the newest due records that some peer lacks. It fills the datagram with later records, which the same
// fault may have lost. holder is a peer that has acknowledged the due records, or 0 if none has. Gossip begins at
// holder, because the path to it works.
func (r *resender) resend(heldByAll uint64, lacking []Origin, holder Origin) {
	c := r.core
	first := r.dueTo - min(r.dueTo-heldByAll, MaxResent) + 1
	last := min(r.urgentTo, first+MaxResent-1)
	records, _ := c.own.slice(first, last)
	b := &Batch{First: first, Head: last, Records: records}
	if len(records) == 0 {
		return
	}
	if b.MACs = c.auth.batchMACs(b); len(b.MACs) > wire.MaxBatchMACs {
		for _, o := range lacking {
			c.out.sendBatch(c.peers.get(o), b)
		}
		return // A gossiped batch would need all MACs.
	}
	for _, o := range lacking {
		c.out.sendTo(o, b)
	}
	live := 0
	for _, p := range c.peers.all() {
		if p.alive(c.tickedAt) {
			live++
		}
	}
	if r.failures++; r.resentTo <= heldByAll {
		r.failures = 0
	}
	switch r.resentTo = r.dueTo; {
	case r.failures <= min(live/peersPerFailure, maxFailures):
	case holder != 0 && r.handedTo < r.dueTo:
		r.gossipedTo, r.handedTo = r.dueTo, r.dueTo
		c.out.gossip(holder, b)
	case r.gossipedTo < r.dueTo:
		r.gossipedTo = r.dueTo
		c.out.gossip(0, b)
	}
}
