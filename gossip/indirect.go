package gossip

import (
	"time"

	"rescind/gossip/internal/wire"
)

// A Heartbeat or a Leave is signed, so it is a direct statement of its origin even if another node relays it. An entry
// about a third node in a version vector is an indirect report. Indirect reports make sure that no stream is
// overlooked. A faulty or malicious member can forge them, so their effect is limited:
//
//   - A report never stops a node, and never makes a member leave. While a peer is directly reachable, a report cannot
//     change its epoch. No report extends a stream by more than maxLead records.
//   - An epoch that is known only from reports is retracted if its origin contradicts it. The contradiction must echo a
//     heartbeat that this node sent after it learned of the epoch.
//   - A peer becomes a member by echoing this node. A peer that another member vouches for is a member while it is
//     directly reachable. Invented origins therefore change no staleness bound, and they are dropped after a while.

// Limits on what other nodes can make this node remember and send.
const (
	maxLead       = 1 << 20 // how many records a stream may be ahead of its origin's last heartbeat
	maxIntroduced = 256     // how many peers the reports of one member may create

	// forgetUnheard is how long an origin is kept if nothing confirms that it exists.
	forgetUnheard = 10 * time.Second

	// maxEpochLead is how far an epoch may be ahead of the wall clock, in milliseconds (139 years). A node that learns
	// of a later epoch of its own restarts above it, so a higher number must always exist.
	maxEpochLead = 1 << 42
)

// Refused counts claims that were rejected as impossible or unauthenticated.
type Refused struct {
	// Epochs counts reported epochs that their origin contradicted, and epochs that no clock can have produced.
	Epochs uint64

	// Numbers counts sequence numbers that their origin did not assign, or cannot have reached.
	Numbers uint64

	// Newcomers counts unknown streams that a member reported beyond its limit.
	Newcomers uint64

	// Acks counts acknowledgements and replies with a wrong MAC, and public keys that collide with a known origin.
	Acks uint64
}

// Refused returns the counts since the Core was created.
func (c *Core) Refused() Refused { return c.refused }

// applyIndirectReport processes a member's entry about another origin. This node thereby notices a gap even if that
// origin is permanently unreachable.
func (h *heartbeater) applyIndirectReport(now time.Duration, from *peer, v VectorEntry) {
	if v.At.Epoch == 0 {
		return
	}
	p := h.peers.get(v.Origin)
	if p == nil {
		if p = h.introduce(now, from, v); p == nil {
			return
		}
	}
	p.heardIndirectly(now, v.Age)
	if !p.isDirectlyReachable(now) {
		h.core.enter(now, p, v.At.Epoch)
	}
	if v.At.Epoch != p.epoch {
		return
	}
	p.left = p.left || v.Left && !p.isMember(now)
	if v.At.Seq > p.reach() {
		h.core.refused.Numbers++
	}
	p.head = max(p.head, min(v.At.Seq, p.reach()))
	if v.Counts && from.admitted && from.echoes {
		p.vouched = true
	}
}

// introduce creates the peer for an origin that from has reported. It returns nil if the report is to be ignored.
func (h *heartbeater) introduce(now time.Duration, from *peer, v VectorEntry) *peer {
	if h.peers.isOver(v.Origin, v.At) || h.ignores(now, v) {
		return nil
	}
	if from.introduced >= maxIntroduced {
		h.core.refused.Newcomers++
		return nil
	}
	p := h.peers.add(now, v.Origin, v.Left)
	if p == nil {
		h.peers.countHidden()
		return nil
	}
	p.introducer = from.origin
	from.introduced++
	p.fromDisk = true // until a report states an age
	return p
}

// ignores reports whether v is about an origin that is too old to be listed, and for which there is no capacity.
func (h *heartbeater) ignores(now time.Duration, v VectorEntry) bool {
	return v.Age != wire.AgeUnknown && v.Age > h.core.cfg.ForgetAfter && h.peers.isUnlistedFull(now)
}

// aged returns v with its age increased by the time that the message may have been under way.
func aged(v VectorEntry, by time.Duration) VectorEntry {
	switch {
	case by == 0:
	case v.Age == wire.AgeUnknown:
		v.Age = by // a lower bound
	default:
		v.Age = min(v.Age+by, wire.AgeUnknown-1)
	}
	return v
}

// acceptEpoch processes the epoch of p's signed message m, and reports whether it is p's current epoch.
func (h *heartbeater) acceptEpoch(now time.Duration, p *peer, m Message) bool {
	if m.Epoch < p.epoch && !p.epochConfirmed {
		b, ok := m.Body.(*Heartbeat)
		if !ok {
			return false
		}
		if sent, echoed := h.echoed(b); !echoed || sent <= p.enteredAt {
			p.disputed = later(p.disputed, Position{Epoch: m.Epoch, Seq: b.N})
			return false // m may be older than the report
		}
		h.retractEpoch(p, m.Epoch)
	}
	current := h.core.enter(now, p, m.Epoch)
	if current {
		p.epochConfirmed, p.disputed = true, Position{}
	}
	return current
}

// retractEpoch discards a reported epoch of p, because p has proven that it is in the given earlier one. Watermarks up
// to that earlier epoch stay.
func (h *heartbeater) retractEpoch(p *peer, epoch uint64) {
	h.core.refused.Epochs++
	if p.committed.Epoch > epoch {
		p.committed = Position{}
		h.core.commits.forget(p.origin)
	}
	if p.past.Epoch >= epoch {
		p.past = Position{}
	}
	p.stream, p.durable = stream{}, 0
	p.hasPriorEpochs = p.committed.Epoch == epoch
	if p.hasPriorEpochs {
		p.resumeAt(p.committed)
	}
	p.known, p.previous = false, Position{}
	p.lost, p.needsSnapshotEpoch = false, 0
	p.acknowledged, p.disputed = Position{}, Position{}
	h.core.repair.cancel(p)
}

// answers echoes the heartbeats of peers whose own epoch is lower than the one that third nodes report for them. The
// peer's next heartbeat then settles the dispute. Without answers, two peers with falsely reported epochs would each
// wait for the other's echo. A peer that does not fit is answered later.
//
// The result also names this node's former origin, see dynamicMembership.retireFormer.
func (h *heartbeater) answers() []Answer {
	answers := formerOrigin(&h.core.cfg)
	for _, p := range h.peers.all() {
		if p.disputed.Epoch > 0 && len(answers) < wire.MaxAnswers-1 { // the encoder may add one
			answers = append(answers, Answer{Origin: p.origin, Epoch: p.disputed.Epoch, N: p.disputed.Seq})
			p.disputed = Position{}
		}
	}
	return answers
}

// remind handles a heartbeat whose epoch is older than one that its sender has signed before. The sender was restored
// from an old copy, and its clock is behind. remind sends it the signed message of the later epoch, so that it restarts
// with a higher one. Until then, every node ignores it.
func (h *heartbeater) remind(now time.Duration, m Message) {
	kept, _ := h.peers.tombstoneOf(m.From)
	signed := kept.leave
	if p := h.peers.get(m.From); p != nil {
		if signed = p.heartbeat; signed == nil {
			signed = p.leave
		}
	}
	_, isHeartbeat := m.Body.(*Heartbeat)
	hasLaterEpoch := signed != nil && signed.Epoch > m.Epoch
	tooSoon := h.remindedAt != 0 && now-h.remindedAt < HeartbeatEvery
	if isHeartbeat && hasLaterEpoch && !tooSoon {
		h.remindedAt = now
		h.core.out.forward(m.From, *signed)
	}
}

// isFromEndedStream reports whether m belongs to an epoch in which its sender has left. It is false if m refutes the
// departure: only third nodes reported it, and m echoes a recent heartbeat of this node.
func (h *heartbeater) isFromEndedStream(m Message) bool {
	if !h.peers.isOver(m.From, Position{Epoch: m.Epoch}) {
		return false
	}
	b, isHeartbeat := m.Body.(*Heartbeat)
	if kept, _ := h.peers.tombstoneOf(m.From); !isHeartbeat || kept.leave != nil || m.Epoch != kept.at.Epoch {
		return true
	}
	_, echoed := h.echoed(b)
	return !echoed
}

// reach returns the highest number that p's stream can plausibly have reached.
func (p *peer) reach() uint64 {
	most := max(p.stated, p.received)
	return most + min(maxLead, ^uint64(0)-most)
}

func (p *peer) reaches(number uint64) bool { return number <= p.reach() }

// isUnconfirmed reports whether p has had time to show that it exists, and has left neither a heartbeat nor a record.
func (p *peer) isUnconfirmed(now time.Duration) bool {
	isPresent := p.isEstablished() || p.isDirectlyReachable(now)
	hasRecords := p.received > 0 || p.past != Position{} || p.committed != Position{}
	return !isPresent && !hasRecords && now-p.enteredAt > forgetUnheard
}
