package gossip

import (
	"time"

	"rescind"
)

const (
	// sampleSize is how many peers ProposeSampled asks for an acknowledgement. With two, one killed peer delays no write.
	sampleSize = 2

	// askAllAfter is how long this node waits for the sample before it asks all peers.
	askAllAfter = 50 * time.Millisecond
)

// confirmer limits the acknowledgements in a cluster with Config.Memory, where a write usually needs only one.
//
// Every peer receives every batch, but only the peers that the batch names (its confirmers) acknowledge it at once. The
// others report it in their next heartbeat. The confirmers rotate, so the delay to every peer is still measured.
//
// A batch that names only other peers waives the receiver's acknowledgement. A peer omits an acknowledgement only if it
// has received such a waiver for every record that the acknowledgement would cover. A lost or reordered batch therefore
// causes an extra acknowledgement, not a missing one.
type confirmer struct {
	core *Core
	last Origin // the peer that was chosen last; the rotation continues after it

	// unconfirmed is the last sequence number for which only a sample was asked, and askAllAt is when this node asks all
	// peers for it. Both are 0 once any peer has acknowledged that number, or all peers have been asked.
	unconfirmed uint64
	askAllAt    time.Duration

	requestedTo uint64 // the last sequence number for which Core.RequestAcks has asked
}

// peerConfirmations is the confirmer's state for one epoch of a peer.
type peerConfirmations struct {
	// askedFrom and askedTo are the latest range of this node's records that the peer was asked to acknowledge at once.
	askedFrom, askedTo uint64

	// sent is the sequence number up to which this node has acknowledged the peer's records. The peer wants no
	// acknowledgement for its records after sent and up to waivedTo.
	sent, waivedTo uint64
}

// ProposeSampled is like [Core.Propose], but asks only two peers to acknowledge the records at once. If neither does so
// within 50 ms, the Core asks all peers. Use it for records that need at most one acknowledgement. Without
// Config.Memory, it is the same as Propose, except that a large fleet with a database acknowledges the records only on
// request.
func (c *Core) ProposeSampled(now time.Duration, records []rescind.Record) (last uint64) {
	if c.quiet.isQuiet {
		return c.quiet.propose(records, false)
	}

	sample := c.confirmer.choose(now)
	last = c.propose(records, sample)
	if f := c.confirmer; sample != nil {
		if f.unconfirmed == 0 {
			f.askAllAt = now + askAllAfter
		}
		f.unconfirmed = last
	}
	return last
}

// RequestAcks asks all peers to acknowledge this node's records at once, including those of [Core.ProposeSampled]. It
// broadcasts the last record again, which also shows a gap to any peer that has missed records. A second call sends
// nothing unless there is a new record. Without Config.Memory, RequestAcks only makes the Core of a large fleet tick
// often enough to send its own requests.
func (c *Core) RequestAcks() {
	c.asker.expectWaiter()
	f, last := c.confirmer, c.own.received
	f.unconfirmed, f.askAllAt = 0, 0
	if records, _ := c.own.slice(last, last); c.cfg.Memory != nil && len(records) > 0 && last > f.requestedTo {
		f.requestedTo = last
		c.out.broadcastBatch(&Batch{First: last, Head: c.own.head, Records: records})
	}
}

// choose returns the next sample, or nil if all peers should be asked. It passes over a peer that still owes an
// acknowledgement, so a killed peer is chosen only once.
func (f *confirmer) choose(now time.Duration) (sample []Origin) {
	peers := f.core.peers.all()
	if f.core.cfg.Memory == nil || len(peers) <= sampleSize || f.core.InMemory().Decisions().NeedsStore() {
		return nil
	}
	first := f.core.peers.rank(f.last + 1)
	for i := range peers {
		p := peers[(first+i)%len(peers)]
		isFree := p.current.vector.ackedUpTo() >= p.current.confirmations.askedTo
		if !isFree || !p.isSynced() || !p.isDirectlyReachable(now) || !p.current.echo.coversUs() {
			continue
		}
		if sample = append(sample, p.origin); len(sample) == sampleSize {
			f.last = p.origin
			return sample
		}
	}
	return nil
}

// noteAsked records which peers this node's batch b asks for an acknowledgement.
func (f *confirmer) noteAsked(b *Batch) {
	if f.core.cfg.Memory == nil {
		return
	}
	for _, p := range f.core.peers.all() {
		if s := &p.current.confirmations; b.Asks(p.origin) {
			if p.current.vector.ackedUpTo() >= s.askedTo {
				s.askedFrom = b.First
			}
			s.askedTo = b.Last()
		}
	}
}

// report tells the caller that p has acknowledged the records in the range (before, seq]. If p was not asked to
// acknowledge some of them at once, report marks those as Unasked, because the time of their acknowledgement says
// nothing about their propagation delay.
func (f *confirmer) report(p *peer, before, seq uint64) {
	upTo := func(n uint64, unasked bool) {
		if n = min(n, seq); n > before {
			f.core.out.reportAck(PeerAck{
				Origin: p.origin, Name: p.shown(), Seq: n, Unasked: unasked, InMemory: p.isInMemory(),
			})
			before = n
		}
	}
	if s := p.current.confirmations; s.askedTo > 0 {
		upTo(s.askedFrom-1, true)
		upTo(s.askedTo, false)
	}
	upTo(seq, f.core.cfg.Memory != nil)
	if seq >= f.unconfirmed {
		f.unconfirmed, f.askAllAt = 0, 0
	}
}

// tick asks all peers if the sample has not answered in time.
func (f *confirmer) tick(now time.Duration) {
	if f.unconfirmed != 0 && now >= f.askAllAt {
		f.core.RequestAcks()
	}
}

// stepBatch notes whether p's batch b waives this node's acknowledgement. A batch that asks for one ends all earlier
// waivers. A repeated batch is acknowledged again, because the first acknowledgement may have been lost.
func (f *confirmer) stepBatch(p *peer, b *Batch) {
	s := &p.current.confirmations
	if !b.Asks(f.core.cfg.Origin) {
		if b.First <= max(s.sent, s.waivedTo)+1 {
			s.waivedTo = max(s.waivedTo, b.Last())
		}
		return
	}

	s.waivedTo = 0
	if at, _, hasBase := p.watermarks.durableView(); hasBase && at.Seq >= b.Last() {
		f.committed(p, at) // No commit will follow, because b has no new record.
	}
}

// committed acknowledges p's records up to the position at, unless p has waived that.
func (f *confirmer) committed(p *peer, at Position) {
	if s := &p.current.confirmations; s.waivedTo == 0 || at.Seq > s.waivedTo {
		s.sent = at.Seq
		f.core.acknowledge(p, at)
	}
}
