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
	maxLead = 1 << 20 // how far a claimed sequence number may exceed the stream's known length

	// forgetUnheard is how long an origin is kept if nothing confirms that it exists.
	forgetUnheard = 10 * time.Second

	// maxEpochLead is how far an epoch number may exceed the wall clock's Unix time in milliseconds. The value equals 139
	// years. Messages with higher epochs are refused.
	//
	// A node that sees a message with its own origin and a later epoch has to restart with a still higher epoch. The cap
	// ensures that such an epoch always exists.
	maxEpochLead = 1 << 42
)

// Refused counts claims that were rejected as impossible or unauthenticated.
type Refused struct {
	// Epochs counts false epochs, of which there are two kinds. In the first kind, a member reported an epoch for another
	// node, and the other node then disproved the report. In the second kind, the epoch is impossibly far ahead of the
	// wall clock.
	Epochs uint64

	// Numbers counts sequence numbers that their origin did not assign, or cannot have reached.
	Numbers uint64

	// Newcomers counts reports of unknown nodes that were ignored because the reporting member had already introduced too
	// many nodes.
	Newcomers uint64

	// Acks counts acknowledgements and replies with a wrong MAC, and public keys that collide with a known origin.
	Acks uint64
}

// Refused returns the counts since the Core was created.
func (c *Core) Refused() Refused { return c.refused }

// applyIndirectReport processes v, which the member reporter has sent about a third node. Such reports let this node
// notice that it lacks some of the third node's records, even if the third node is permanently unreachable.
func (h *heartbeater) applyIndirectReport(now time.Duration, reporter *peer, v VectorEntry) {
	if v.At.Epoch == 0 {
		return
	}
	p := h.peers.get(v.Origin)
	if p == nil {
		if p = h.introduce(now, reporter, v); p == nil {
			return
		}
	}
	p.liveness.heardIndirectly(now, v.Age)
	if !p.isDirectlyReachable(now) {
		h.core.enter(now, p, v.At.Epoch)
	}
	if v.At.Epoch != p.epoch() {
		return
	}
	if v.Left && !p.isMember(now) {
		p.current.departure.record(nil)
	}
	if !p.current.stream.reportHead(v.At.Seq) {
		h.core.refused.Numbers++
	}
	if v.Counts && reporter.admission.isAdmitted() && reporter.hasEchoed() {
		p.admission.vouch()
	}
}

// introduce adds a peer for the unknown node that the member reporter describes in v. It returns nil if the caller
// should ignore the report.
func (h *heartbeater) introduce(now time.Duration, reporter *peer, v VectorEntry) *peer {
	if h.peers.isOver(v.Origin, v.At) || h.ignores(now, v) {
		return nil
	}
	if !reporter.admission.mayIntroduce() {
		h.core.refused.Newcomers++
		return nil
	}
	p := h.peers.add(now, v.Origin, v.Left)
	if p == nil {
		h.peers.countHidden()
		return nil
	}
	p.admission.chargeIntroduction(reporter)
	p.liveness = presumedAlive(now)
	return p
}

// ignores reports whether to discard the report v. It does so if the node that v describes has been unreachable for
// longer than Config.ForgetAfter, and the peer table has no capacity for more such nodes.
func (h *heartbeater) ignores(now time.Duration, v VectorEntry) bool {
	return v.Age != wire.AgeUnknown && v.Age > h.core.cfg.ForgetAfter && h.peers.isUnlistedFull(now)
}

// aged returns v with its age increased by the time that the message may have been under way.
func aged(v VectorEntry, by time.Duration) VectorEntry {
	switch {
	case by == 0:
	case v.Age == wire.AgeUnknown:
		v.Age = by // the true age is unknown, but is at least the message's delay
	default:
		v.Age = min(v.Age+by, wire.AgeUnknown-1)
	}
	return v
}

// acceptEpoch updates p's epoch from p's signed message m, and reports whether m belongs to p's current epoch.
func (h *heartbeater) acceptEpoch(now time.Duration, p *peer, m Message) bool {
	if m.Epoch < p.epoch() && !p.current.claims.confirmsEpoch() {
		b, ok := m.Body.(*Heartbeat)
		if !ok {
			return false
		}
		if sent, echoed := h.echoed(b); !echoed || !p.learnedEpochBefore(sent) {
			p.current.heartbeats.disputed = later(p.current.heartbeats.disputed, Position{Epoch: m.Epoch, Seq: b.N})
			return false // m may predate the higher epoch that another member reported for p
		}
		h.retractEpoch(p, m.Epoch)
	}
	current := h.core.enter(now, p, m.Epoch)
	if current {
		p.current.claims.confirmEpoch()
		p.current.heartbeats.disputed = Position{}
	}
	return current
}

// retractEpoch discards the epoch that other members reported for p, because p has proven that it is in the given,
// lower epoch. Watermarks that do not go beyond that lower epoch are kept.
func (h *heartbeater) retractEpoch(p *peer, epoch uint64) {
	h.core.refused.Epochs++
	if p.watermarks.retract(epoch) {
		h.core.commits.forget(p.origin)
	}
	p.current.heartbeats.disputed = Position{}
	h.core.repair.cancel(p)
}

// answers returns the Answer entries for the next heartbeat. An Answer confirms a heartbeat of a peer whose epoch is
// disputed: the peer states a lower epoch than other members report for it. The peer's next heartbeat then settles the
// dispute. Without Answers, two peers with falsely reported epochs would each wait for the other's confirmation. If
// there are too many disputes for one heartbeat, the rest are answered later.
//
// The result also names this node's former origin, see dynamicMembership.retireFormer.
func (h *heartbeater) answers() []Answer {
	answers := formerOrigin(&h.core.cfg)
	for _, p := range h.peers.all() {
		// Leave room for one more Answer, which the encoder may add to state the newest protocol version.
		if disputed := p.current.heartbeats.disputed; disputed.Epoch > 0 && len(answers) < wire.MaxAnswers-1 {
			answers = append(answers, Answer{Origin: p.origin, Epoch: disputed.Epoch, N: disputed.Seq})
			p.current.heartbeats.disputed = Position{}
		}
	}
	return answers
}

// remind handles a heartbeat whose sender has used a higher epoch before. This happens if the sender was restored from
// an old copy and the sender's clock is behind. remind replies with a message that the sender itself signed in the
// higher epoch. On receiving that message, the sender restarts with an epoch above both. Every node ignores the sender
// until that restart.
func (h *heartbeater) remind(now time.Duration, m Message) {
	kept, _ := h.peers.tombstoneOf(m.From)
	signed := kept.leave
	if p := h.peers.get(m.From); p != nil {
		if signed = p.current.claims.signedHeartbeat(); signed == nil {
			signed = p.current.departure.signedLeave()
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

// isFromEndedStream reports whether m comes from a process run that has left the cluster. It returns false if m proves
// that the process is in fact still running. m proves this if two conditions hold: this node knows of the departure
// only from other members' reports, and m confirms a recent heartbeat of this node.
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
