package gossip

import (
	"time"

	"rescind/gossip/internal/wire"
)

// A node learns about a peer in two ways. A Heartbeat or a Leave is signed, so it is the peer's own statement, even if
// another node relays it. An entry about the peer in another node's version vector is only an indirect report. Indirect
// reports let a node discover records of peers that it cannot reach. A faulty or malicious member can forge such
// reports, so their effect is limited:
//
//   - A report never stops a node. This node believes a report that a member has left only in two cases, in which the
//     member's signed Leave may be lost. In the first, this node knows the member only from the shared log. In the
//     second, it knows the member only from its own storage, and is taking over a list from replicas in memory.
//   - While a peer is directly reachable, a report cannot change its epoch. No report extends a stream by more than
//     maxLead records.
//   - If a peer's epoch is known only from reports, the peer can refute it by sending a heartbeat with a lower epoch.
//     To prove that it is newer than the reports, that heartbeat must echo one that this node sent after them.
//   - A report alone never makes a peer a member. The peer must echo (confirm) a heartbeat of this node, or be directly
//     reachable while another member counts it as a member. A node that exists only in forged reports therefore
//     affects no staleness bound, and is dropped after a while.

// Limits on what other nodes can make this node remember and send.
const (
	maxLead = 1 << 20 // how far a claimed sequence number may exceed the stream's known length

	// dropUnconfirmedAfter is how long this node remembers a reported peer if nothing confirms that the peer exists.
	dropUnconfirmedAfter = 10 * time.Second

	// maxEpochLead is how far an epoch number may exceed the wall clock's Unix time in milliseconds. The value equals
	// 139 years. Messages with higher epochs are refused.
	//
	// The cap keeps epoch numbers from running out. A node that sees its own origin with a later epoch has to restart
	// with a still higher epoch, which would be impossible after a message with the largest uint64.
	maxEpochLead = 1 << 42
)

// Refused counts claims that were rejected as impossible or unauthenticated.
type Refused struct {
	// Epochs counts false epochs, of which there are two kinds. In the first kind, a member reported an epoch for
	// another node, and the other node then disproved the report. In the second kind, the epoch is impossibly far ahead
	// of the wall clock.
	Epochs uint64

	// Numbers counts messages and reports with false sequence numbers. Either a number is implausibly far beyond the
	// known end of the stream, or a batch lacks the MAC that proves who assigned its numbers.
	Numbers uint64

	// Newcomers counts reports of unknown nodes that were ignored because the reporting member had already introduced
	// too many nodes.
	Newcomers uint64

	// Acks counts acknowledgements and replies with a wrong MAC. It also counts signed messages whose public key
	// differs from the key that their sender used before.
	Acks uint64
}

// applyIndirectReport processes v, an entry about a third node in the version vector of the peer reporter. Such entries
// let this node notice that it lacks some of the third node's records, even if the third node is permanently
// unreachable.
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
	if !p.isReportRedundant(v) {
		p.liveness.seenIndirectly(now, v.Age)
	}
	p.liveness.assumeSlowdownOf(&reporter.liveness)
	if !p.isDirectlyReachable(now) {
		h.core.enterEpoch(now, p, v.At.Epoch)
	}
	if v.At.Epoch != p.epoch() {
		return
	}
	isOnlyInLog := p.usesSharedLog() && !p.admission.isAdmitted() && !p.current.claims.confirmsEpoch()
	if v.Left && (isOnlyInLog || !p.isMember(now)) {
		p.current.departure.record(nil)
	}
	if !p.current.stream.reportHead(v.At.Seq) {
		h.core.refused.Numbers++
	}
	if v.Counts && reporter.admission.isAdmitted() && reporter.hasEchoed() {
		p.admission.noteReport()
	}
}

// isReportRedundant reports whether v, a third node's report about p, rests on a heartbeat that is no newer than the
// latest one that this node has received from p. Such a report must not refresh p's liveness. The age in a report omits
// the report's time in transit, so members that repeated each other's reports would keep a dead peer alive.
func (p *peer) isReportRedundant(v VectorEntry) bool {
	claims := &p.current.claims
	return claims.hasHeartbeat() && v.At.Epoch == p.epoch() && v.Echo <= claims.heartbeatNumber()
}

// introduce adds a node to the peer table when this node first learns of it from v, an entry in reporter's version
// vector. It returns the new peer, or nil if the caller should ignore the entry.
func (h *heartbeater) introduce(now time.Duration, reporter *peer, v VectorEntry) *peer {
	if h.peers.isInEndedStream(v.Origin, v.At) || h.ignoresReport(now, reporter, v) {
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
	h.core.markReadIfLogged(now, p)
	return p
}

// ignoresReport reports whether to discard v, a report about a node that is not in the peer table. Of the nodes that
// have been unreachable for longer than Config.ForgetAfter, this node tracks only the maxForgotten that stopped last.
// The snapshot that supplies their records holds the whole set, so it includes the records of the untracked nodes too.
func (h *heartbeater) ignoresReport(now time.Duration, reporter *peer, v VectorEntry) bool {
	if h.core.cfg.Memory != nil && reporter.countsForReplicas(v) {
		return false // The reporter still counts the node. Replicas in a minority never forget a member.
	}
	// Without the margin of aliveWithin, two nodes that stopped together could replace each other in the table forever.
	return h.isLongGone(v) && h.peers.isUnlistedFull(now, now-v.Age-aliveWithin)
}

// isLongGone reports whether the node that v describes has been unreachable for longer than Config.ForgetAfter.
func (h *heartbeater) isLongGone(v VectorEntry) bool {
	return v.Age != wire.AgeUnknown && v.Age > h.core.cfg.ForgetAfter
}

// aged returns v with the duration by added to v.Age. The caller passes the estimated delay of the message that carried
// v, so that a late message does not make v's origin look recently alive.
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
	// If p's current epoch is known only from reports or from storage, p may refute it with a provably newer heartbeat.
	disputesEpoch := m.Epoch < p.epoch() && !p.current.claims.confirmsEpoch()
	if disputesEpoch {
		b, ok := m.Body.(*Heartbeat)
		if !ok {
			return false
		}
		sent, echoed := h.echoed(b)
		isNewerThanReport := echoed && p.learnedEpochBefore(sent)
		if !isNewerThanReport {
			p.current.heartbeats.disputed = later(p.current.heartbeats.disputed, Position{Epoch: m.Epoch, Seq: b.N})
			return false // m may predate the higher epoch that another member reported for p
		}
		h.retractEpoch(p, m.Epoch)
	}
	current := h.core.enterEpoch(now, p, m.Epoch)
	if current {
		p.current.claims.confirmEpoch()
		p.current.heartbeats.disputed = Position{}
	}
	return current
}

// retractEpoch undoes a false report about peer p. Other members reported a higher epoch for p, but p has proven that
// it is still in the given epoch. The watermarks that the false report may have raised are discarded.
func (h *heartbeater) retractEpoch(p *peer, epoch uint64) {
	h.core.refused.Epochs++
	if p.watermarks.retract(epoch) {
		h.core.commits.forget(p.origin)
	}
	p.current.heartbeats.disputed = Position{}
	h.core.repair.cancel(p)
}

// answers returns the Answer entries for the next heartbeat. An Answer echoes (confirms) a heartbeat of a peer whose
// epoch is disputed, which means that the peer states a lower epoch than other members report for it.
//
// A node settles a dispute only when the disputed peer echoes one of the node's heartbeats. The ordinary echo, in the
// version vector, is unavailable for a disputed peer. So without Answers, two nodes that dispute each other's epochs
// would wait for each other forever. Disputes that do not fit in one heartbeat are answered later.
//
// If this node had a different origin under release 0.1, the result also names that origin, so that peers
// stop waiting for it. See dynamicMembership.retireFormer.
func (h *heartbeater) answers() []wire.Answer {
	answers := formerOrigin(&h.core.cfg)
	for _, p := range h.peers.all() {
		// The limit wire.MaxDisputed leaves space for other Answers. The wire format also uses them to carry the
		// protocol version, the list's start time, the pace, and the heartbeat's notes.
		if disputed := p.current.heartbeats.disputed; disputed.Epoch > 0 && len(answers) < wire.MaxDisputed {
			answers = append(answers, wire.Answer{Origin: p.origin, Epoch: disputed.Epoch, N: disputed.Seq})
			p.current.heartbeats.disputed = Position{}
		}
	}
	return answers
}

// reportOutdatedEpoch notifies the sender of heartbeat m that its epoch is outdated, because the sender has used a
// higher epoch before. This happens if the sender was restored from an old copy and its clock is behind. As proof, this
// node sends back a message that the sender itself signed in the higher epoch. The sender then restarts with a still
// higher epoch. Until that restart, the nodes that know the higher epoch ignore the sender.
func (h *heartbeater) reportOutdatedEpoch(now time.Duration, m Message) {
	kept, _ := h.peers.tombstoneOf(m.From)
	signed := kept.leave
	if p := h.peers.get(m.From); p != nil {
		if signed = p.current.claims.signedHeartbeat(); signed == nil {
			signed = p.current.departure.signedLeave()
		}
	}
	_, isHeartbeat := m.Body.(*Heartbeat)
	hasLaterEpoch := signed != nil && signed.Epoch > m.Epoch
	tooSoon := h.outdatedReportedAt != 0 && now-h.outdatedReportedAt < HeartbeatEvery
	if isHeartbeat && hasLaterEpoch && !tooSoon {
		h.outdatedReportedAt = now
		h.core.out.forward(m.From, *signed)
	}
}

// isFromEndedStream reports whether m is a late or replayed message from a process that has since left the cluster.
//
// If this node lacks the sender's signed Leave, other members may have reported the departure falsely. In that case the
// result is false if m echoes a recent heartbeat of this node, because the echo proves that the sender is still
// running.
func (h *heartbeater) isFromEndedStream(m Message) bool {
	if !h.peers.isInEndedStream(m.From, Position{Epoch: m.Epoch}) {
		return false
	}
	b, isHeartbeat := m.Body.(*Heartbeat)
	kept, _ := h.peers.tombstoneOf(m.From)
	mayRefuteDeparture := isHeartbeat && kept.leave == nil && m.Epoch == kept.at.Epoch
	if !mayRefuteDeparture {
		return true
	}
	_, echoed := h.echoed(b)
	return !echoed
}
