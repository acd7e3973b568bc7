package gossip

import "time"

// receivedHeartbeat is a heartbeat together with what this node knows about its age.
type receivedHeartbeat struct {
	*Heartbeat
	fresh  bool          // the heartbeat counts as just sent, judging by its timestamp or its echo
	echoed bool          // the heartbeat confirms receipt of a recent heartbeat of this node
	sent   time.Duration // when this node sent the echoed heartbeat; meaningful only if echoed is true
}

// isRecent reports whether b is known to be recent, so that it cannot be a replay of an old heartbeat.
func (b receivedHeartbeat) isRecent() bool { return b.echoed || b.fresh }

// sendTime returns when this node sent the heartbeat with the number n in the given epoch. ok is false if that is not
// the current epoch, or if n is not one of this node's recent heartbeats.
func (h *heartbeater) sendTime(epoch, n uint64) (at time.Duration, ok bool) {
	ringSize := uint64(len(h.sentAt))
	wasSent := epoch == h.core.cfg.Epoch && n != 0 && n <= h.count
	isInRing := n+ringSize > h.count
	return h.sentAt[n%ringSize], wasSent && isInRing
}

// echoed looks in the peer's heartbeat b for the confirmation (echo) of a heartbeat of this node, and returns when this
// node sent that heartbeat. ok is false if b confirms no recent heartbeat.
func (h *heartbeater) echoed(b *Heartbeat) (sent time.Duration, ok bool) {
	self := h.core.cfg.Origin
	for _, v := range b.Vector {
		if v.Origin == self {
			sent, ok = h.sendTime(v.At.Epoch, v.Echo)
			break
		}
	}
	for _, a := range b.Answers {
		if a.Origin == self && !ok {
			return h.sendTime(a.Epoch, a.N)
		}
	}
	return sent, ok
}

// step processes a Heartbeat or a Leave from another node. sentAt is the send time that the message's timestamp
// implies. isFresh is true if that timestamp is within the allowed clock skew.
func (h *heartbeater) step(now time.Duration, m Message, sentAt time.Duration, isFresh bool) {
	c := h.core
	if _, leaves := m.Body.(*Leave); leaves && h.peers.get(m.From) == nil {
		return
	}
	p := h.sender(now, sentAt, m.From)
	if p == nil {
		if isFresh && h.peers.turnAway(now, m) {
			c.out.sendTo(m.From, &Full{Limit: uint64(c.membership.capacity())})
		}
		return
	}
	if !c.auth.pin(p, m) {
		return
	}
	if isFresh {
		c.clones.stepPeer(now, p, m)
	}
	if !h.acceptEpoch(now, p, m) {
		h.reportOutdatedEpoch(now, m)
		return
	}

	wasSynced := p.isSynced()
	switch b := m.Body.(type) {
	case *Heartbeat:
		if p.current.claims.isNewer(b) {
			h.stepHeartbeat(now, sentAt, p, &m, b)

			// A heartbeat with an implausible timestamp is a replay, or one of the two clocks is wrong. Only an
			// exchange of echoes can show that p is running. Without that proof, a new node would start a second
			// revocation list beside p's.
			isUnproven := !isFresh && !p.hasEchoed()
			if c.mayStartList() && isUnproven {
				h.sendEcho(now, p)
			}
		}
	case *Leave:
		p.current.departure.record(&m)
		p.current.stream.stateHead(b.Head)
		if c.dynamic() != nil { // Named members need no witness, because their configured list names this node.
			c.ackGate.peerLeft(c.tickedAt, p)
		}
	}
	h.answerEarly(now, p, isFresh, wasSynced)
	c.progressOf(now, p)
}

// answerEarly sends p a heartbeat at once if p should not wait for the next periodic one. It is called after a signed
// message from p. isFresh is true if that message's timestamp is recent, and wasSynced is true if p had already
// reported before that message that it had caught up.
func (h *heartbeater) answerEarly(now time.Duration, p *peer, isFresh, wasSynced bool) {
	fleet := h.core.fleet
	needsNoGreeting := fleet != nil && fleet.isIndifferentTo(p)
	awaitsGreeting := p.current.heartbeats.greet && !needsNoGreeting

	// A replica in memory answers checks only once all peers have confirmed that it holds the list.
	hasJustGotList := p.isInMemory() && p.isSynced() && !wasSynced
	awaitsEcho := hasJustGotList || h.pace.isTooSlowFor(p)

	switch {
	case awaitsGreeting && (isFresh || p.hasEchoed()):
		p.current.heartbeats.greet = false
		h.greet(now, p)
	case awaitsEcho && isFresh:
		h.sendEcho(now, p)
	}
}

// sender returns the peer with origin o, and creates the peer if necessary. It returns nil if there is no capacity for
// a new peer. sentAt is the estimated send time of o's message. If the message is older than Config.ForgetAfter, it may
// be a replay, so the new peer is kept off the member list.
func (h *heartbeater) sender(now, sentAt time.Duration, o Origin) *peer {
	p := h.peers.get(o)
	switch {
	case p != nil:
		return p
	case now-sentAt > h.core.cfg.ForgetAfter:
		p = h.peers.addUnlisted(now, o)
	default:
		p = h.core.membership.admit(now, o)
	}
	if p != nil {
		p.liveness = lastSeenAt(sentAt)
		h.core.markReadIfLogged(now, p)
	}
	return p
}

// stepHeartbeat processes the newest heartbeat of p's current epoch. m is the signed message, and beat is its body.
// sentAt is the send time that the message's timestamp implies.
func (h *heartbeater) stepHeartbeat(now, sentAt time.Duration, p *peer, m *Message, beat *Heartbeat) {
	c := h.core
	b := receivedHeartbeat{Heartbeat: beat}
	b.sent, b.echoed = h.echoed(beat)
	if b.echoed {
		sentAt = max(sentAt, b.sent)
		c.readiness.observeEcho()
		p.current.departure.contradict()
	}
	b.fresh = sentAt == now
	if b.fresh {
		c.readiness.observeMember(now)
		hasResumed := !p.liveness.isAlive(now) && p.current.claims.hasHeartbeat()
		if d := c.dynamic(); d != nil && hasResumed {
			d.advertiser.oweFullVector(p)
		}
	}
	p.liveness.seenDirectly(now, sentAt, b.echoed)
	p.liveness.setSlowdown(b.Slowdown)
	p.current.echo.observeHead(b.Head)
	if !b.Synced {
		p.current.heartbeats.unsyncedAt = sentAt
	} else if !p.isSynced() {
		c.antiEntropy.peerCaughtUp(now, p)
	}
	p.name = b.Name
	p.current.claims.recordHeartbeat(m, beat)
	p.current.stream.stateHead(b.Head)
	if c.membership.trustsPrevious(beat) {
		p.watermarks.buildOn(b.Previous)
	}
	h.stepVector(now, sentAt, p, b)
	p.noteOutage(now, b)
	if b.isRecent() {
		h.relay.step(now, p, beat)
	}
	c.membership.observeHeartbeat(now, p, b)
}

// stepVector processes the version vector of p's heartbeat.
func (h *heartbeater) stepVector(now, sentAt time.Duration, p *peer, b receivedHeartbeat) {
	self := h.core.cfg.Origin
	isSettled := func(v VectorEntry) bool {
		isUntracked := h.isLongGone(v) && h.peers.get(v.Origin) == nil
		return isUntracked || h.peers.holds(v)
	}
	p.current.vector.beginHeartbeat(b.Heartbeat, isSettled)

	// Process the entry about this node first, because it confirms (echoes) one of this node's heartbeats. Until p has
	// confirmed one, p's entries are no evidence that the other nodes are members.
	for _, v := range b.Vector {
		if v.Origin == self {
			h.stepEcho(now, p, v, b.Heartbeat)
		}
	}
	overflowed := false
	dynamic := h.core.dynamic()
	for _, v := range b.Vector {
		// Skip the entry about this node, which is handled above. Also skip the sender's entry about itself if that
		// entry names a different epoch than the heartbeat does.
		if v.Origin == self || v.Origin == p.origin && v.At.Epoch != p.epoch() {
			continue
		}
		report := aged(v, now-sentAt)
		finished := v.Left && h.peers.holds(v) // the origin has left, and this node holds all of its records
		tracked := h.peers.get(v.Origin) != nil || !h.ignoresReport(now, p, report)
		if tracked && !finished {
			overflowed = overflowed || !p.current.vector.record(v)
		}
		h.applyIndirectReport(now, p, report)
		if dynamic != nil && b.fresh {
			dynamic.advertiser.observeEntry(v)
		}
	}
	p.current.vector.endHeartbeat(b.Heartbeat, p.hasEchoed(), overflowed)
	if overflowed {
		h.peers.countHidden()
	}
}

// stepEcho processes v, the entry about this node in p's heartbeat b. The entry states how many of this node's records
// p has committed, and which heartbeat of this node p had last received.
func (h *heartbeater) stepEcho(now time.Duration, p *peer, v VectorEntry, b *Heartbeat) {
	c := h.core
	p.watermarks.observeOurs(priorEpochsIn(v, c.cfg.Epoch))
	sent, ok := h.sendTime(v.At.Epoch, v.Echo)
	if !ok {
		return
	}
	p.current.echo.record(echo{head: b.Head, sent: sent}, v.Counts)
	if v.Counts && !p.hasLeft() {
		c.ackGate.observeWitness(p)
	}
	if p.admission.admit() {
		p.current.heartbeats.greet = true // an immediate heartbeat tells p that this node counts it as a member
	}
	if v.Based {
		c.stepAck(p, v.At, b.MemberConfig)
	}
	c.wall.measureSkew(now, p, sent, b)
}

// priorEpochsIn returns how far, according to the version vector entry v, its sender holds the records that v.Origin
// accepted in the epochs before currentEpoch.
func priorEpochsIn(v VectorEntry, currentEpoch uint64) (past Position) {
	if v.Past.Epoch < currentEpoch {
		past = v.Past
	}
	if v.Based && v.At.Epoch < currentEpoch {
		past = later(past, v.At)
	}
	return past
}
