package gossip

import "time"

// peer is this node's state for one other origin. Each field has one owner, and only that owner changes it. The methods
// of peer answer the questions that combine several fields.
//
// The field current describes the origin's current epoch only. The other fields survive a restart of the origin,
// except that a state machine may reset some of its own state in its peerRestarted method.
type peer struct {
	origin Origin
	name   string // from the latest heartbeat or from storage; empty if there was neither

	current    peerEpoch
	watermarks watermarks
	liveness   liveness
	admission  admission
	bound      stalenessBound // how current this node's copy of the peer's records is; see proveEchoes and Core.Vouch

	// vectorProof is the latest proof that this node holds every record that the peer had stored at a given time, or nil
	// if there is none. It is owned by tally. It survives a restart of the peer, because the records stay stored.
	vectorProof *vectorProof

	// leaveRelayedAt is owned by heartbeatRelay. It is when the peer's Leave was last relayed.
	leaveRelayedAt time.Duration

	// isWitness is owned by ackGate. It is true if the peer has counted this node as a member during this process run.
	isWitness bool

	stored      storedState       // owned by peerTable
	keys        peerKeys          // owned by authenticator
	clone       cloneReport       // owned by cloneDetector
	skew        skew              // owned by wallClock
	budget      sendBudget        // owned by replayGuard
	batchSize   adaptiveBatchSize // shared by repair, snapshots and anti-entropy
	snapshot    peerSnapshot      // owned by snapshotTransfer
	antiEntropy peerAntiEntropy   // owned by antiEntropy
}

// peerEpoch holds everything that is valid for one epoch of a peer. peer.beginEpoch replaces it by a single assignment,
// so a field that is added here cannot leak into the next epoch.
type peerEpoch struct {
	enteredAt time.Duration // when this node first learned of the epoch

	stream    peerStream // which of the peer's records have arrived here
	claims    ownClaims  // what the peer has said about itself
	departure departure  // whether the peer has left the cluster
	echo      echoState  // which of this node's heartbeats the peer has received
	vector    peerVector // which records the peer says that it holds

	heartbeats peerHeartbeats        // owned by heartbeater
	relays     map[Origin]*relayPath // owned by heartbeatRelay; the key is the author of the relayed heartbeats
	dynamic    dynamicPeer           // owned by dynamicMembership
	static     staticPeer            // owned by staticMembership
	repair     peerRepair            // owned by repairer
}

// newPeer returns a peer in epoch 0, which means that its epoch is not known yet. The peer counts as just heard.
func newPeer(now time.Duration, o Origin) *peer {
	p := &peer{origin: o, current: peerEpoch{enteredAt: now}, liveness: lastHeardAt(now)}
	p.watermarks = newWatermarks(&p.current.stream)
	return p
}

// enter switches peer p to the given epoch if that is newer than p's current epoch. It reports whether p is in the
// given epoch afterwards.
func (c *Core) enter(now time.Duration, p *peer, epoch uint64) bool {
	if epoch > p.epoch() {
		p.beginEpoch(now, epoch)
		c.heartbeats.peerRestarted(p)
		c.snapshot.peerRestarted(p)
		c.antiEntropy.peerRestarted(p)
	}
	return epoch == p.epoch()
}

// beginEpoch resets p's per-epoch state for a new epoch.
func (p *peer) beginEpoch(now time.Duration, epoch uint64) {
	p.watermarks.closeEpoch()
	p.current = peerEpoch{enteredAt: now, stream: newPeerStream(epoch)}
}

// learn records that this node holds all of p's records that the version vector entry v covers.
func (c *Core) learn(now time.Duration, p *peer, v VectorEntry) {
	if p.isDirectlyReachable(now) && v.At.Epoch > p.epoch() {
		return // while p is reachable, only p itself may announce its next epoch
	}
	c.enter(now, p, v.At.Epoch)
	if p.current.claims.confirmsEpoch() {
		v.At.Seq = min(v.At.Seq, p.current.stream.reach())
	}
	p.watermarks.adopt(v)
}

// epoch returns the latest known epoch of p, or 0 if none is known.
func (p *peer) epoch() uint64 { return p.current.stream.at().Epoch }

// learnedEpochBefore reports whether this node learned of p's current epoch before the time t.
func (p *peer) learnedEpochBefore(t time.Duration) bool { return p.current.enteredAt < t }

func (p *peer) hasLeft() bool { return p.current.departure.hasLeft() }

// hasEchoed reports whether p has, in its current epoch, echoed a heartbeat of this process run.
func (p *peer) hasEchoed() bool { return p.current.echo.hasEchoed() }

// isSynced reports whether p's latest heartbeat says that p has caught up.
func (p *peer) isSynced() bool { return p.current.claims.isSynced() }

// usesSharedLog reports whether p writes its records to the shared log. See Core.Vouch.
func (p *peer) usesSharedLog() bool { return p.current.stream.usesSharedLog() }

// alive reports whether p has not left, and this node or another one has recently received a heartbeat from p.
func (p *peer) alive(now time.Duration) bool {
	return !p.hasLeft() && p.liveness.silence(now) < aliveWithin
}

// isDirectlyReachable reports whether p is alive and has itself confirmed its current epoch.
func (p *peer) isDirectlyReachable(now time.Duration) bool {
	return p.current.claims.confirmsEpoch() && p.alive(now)
}

// isMember reports whether the staleness bound of a dynamic cluster must cover p. That is so if p is admitted or
// writes to the shared log, or if another member vouches for p and p is directly reachable.
func (p *peer) isMember(now time.Duration) bool {
	return p.isEstablished() || p.admission.isVouchedFor() && p.isDirectlyReachable(now)
}

// isEstablished reports whether p is a member even while it is unreachable.
func (p *peer) isEstablished() bool { return p.admission.isAdmitted() || p.usesSharedLog() }

// isUnconfirmed reports whether there is still no evidence that p exists after forgetUnheard has passed: p is not a
// member, is not directly reachable, and has no records on this node.
func (p *peer) isUnconfirmed(now time.Duration) bool {
	isPresent := p.isEstablished() || p.isDirectlyReachable(now)
	return !isPresent && !p.watermarks.holdsAny() && p.learnedEpochBefore(now-forgetUnheard)
}

// hasEnded reports whether p has left and all of its records are stored here. Such a stream cannot grow, so the
// staleness bound does not depend on it, and periodic heartbeats may omit it.
func (p *peer) hasEnded() bool { return p.hasLeft() && p.watermarks.isStoredToHead() }

// shown returns p's name for display, or its origin if the name is not known.
func (p *peer) shown() string {
	if p.name == "" {
		return p.origin.String()
	}
	return p.name
}

// vectorEntry returns the entry for p in this node's version vector. It leaves Counts unset.
func (p *peer) vectorEntry(now time.Duration) VectorEntry {
	v := VectorEntry{Origin: p.origin, Echo: p.current.claims.heartbeatNumber(), Age: p.liveness.age(now)}
	v.At, v.Past, v.Based = p.watermarks.durableView()
	// Report that p has left only once all of p's records are durable here. A node that receives the report stops
	// including p in its staleness bound.
	v.Left = p.hasLeft() && p.current.stream.isDurableToHead()
	if p.hasUnstoredReturn() {
		v.Echo = 0
	}
	return v
}

// claimsNothing reports whether v covers no records.
func claimsNothing(v VectorEntry) bool { return v.At.Seq == 0 && !v.Based && v.Past == Position{} }
