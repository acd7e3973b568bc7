package gossip

import (
	"slices"

	"rescind/gossip/internal/wire"
	"rescind/internal/protocol/identity"
)

// authenticator adds and verifies MACs, which identify the sender of messages that are too frequent to sign. It
// guarantees that no node can acknowledge records, answer a request or assign sequence numbers in the name of another
// node.
//
// Each pair of nodes derives a shared MAC key from their key pairs. This node learns a peer's public key from the
// peer's first signed message, and accepts no other key afterwards. A message to one peer carries one MAC, and a batch,
// which goes to all peers, carries one MAC for each. If this node has no key, the authenticator adds no MACs and
// accepts every message.
type authenticator struct {
	peers *peerTable

	// key, self and epoch identify this process.
	key   identity.Key
	self  Origin
	epoch uint64

	hasher  wire.Hasher
	refused *Refused
}

// peerKeys is the authenticator's state for one peer.
type peerKeys struct {
	// public is the peer's public key; the peer's origin is a hash of it. The field is zero until the peer's first
	// signed message supplies the key, and never changes afterwards.
	public [identity.PublicSize]byte

	// mac is the MAC key shared with the peer. It is derived from the peer's public key on first use.
	mac *wire.MACKey
}

func (k *peerKeys) isPinned() bool { return k.public != [identity.PublicSize]byte{} }

// pin reports whether m was signed with the same public key as p's earlier messages. If m is p's first signed message,
// pin stores the key. Comparing origins would not be enough: an origin is only a 64-bit hash of the key, so an attacker
// could find a second key with the same origin.
func (a *authenticator) pin(p *peer, m Message) bool {
	switch {
	case m.Proof == nil: // m was built in this process rather than decoded, so it has no key to check.
	case !p.keys.isPinned():
		p.keys.public = m.Proof.Public
	case p.keys.public != m.Proof.Public:
		a.refused.Acks++
		return false
	}
	return true
}

// macKey returns the key that this node shares with p, or nil if p is nil or its public key is unknown.
func (a *authenticator) macKey(p *peer) *wire.MACKey {
	if p == nil {
		return nil
	}
	if p.keys.mac == nil && p.keys.isPinned() {
		p.keys.mac = wire.NewMACKey(a.key, p.keys.public)
	}
	return p.keys.mac
}

// sign signs m if it is a heartbeat or a leave message. m must not change afterwards.
func (a *authenticator) sign(m *Message) {
	if wire.IsSigned(m.Body) && !a.key.IsZero() {
		m.Sign(a.key)
	}
}

// addMAC adds the MAC to a message for one peer. It returns false if that peer's public key is unknown, and the
// message must then not be sent.
func (a *authenticator) addMAC(to Origin, b wire.Tagged) (known bool) {
	if a.key.IsZero() {
		return true
	}
	key := a.macKey(a.peers.get(to))
	if key == nil {
		return false
	}
	key.Add(a.hasher.Sum(a.self, a.epoch, b), b)
	return true
}

// verifyMAC reports whether p computed the MAC of m, whose body is b.
func (a *authenticator) verifyMAC(p *peer, m Message, b wire.Tagged) bool {
	if a.key.IsZero() {
		return true
	}
	key := a.macKey(p)
	if key == nil {
		return false // No signed message from p has arrived since this node started.
	}
	if !key.Verify(a.hasher.Sum(m.From, m.Epoch, b), b) {
		a.refused.Acks++
		return false
	}
	return true
}

// batchMACs returns one MAC of b for each peer that this node's heartbeats may have reported as a member, unless that
// peer has left or its public key is unknown. Such a peer expects a MAC, and counts a batch without one as forged.
func (a *authenticator) batchMACs(b *Batch) (macs []uint64) {
	if a.key.IsZero() {
		return nil
	}
	hash := a.hasher.Sum(a.self, a.epoch, b)
	for _, p := range a.peers.all() {
		mayBeMember := p.admission.isAdmitted() || p.admission.isReportedAsMember()
		if mayBeMember && !p.hasLeft() && a.macKey(p) != nil {
			macs = append(macs, p.keys.mac.BatchMAC(hash))
		}
	}
	return macs
}

// verifyBatchMAC reports whether the batch b has a valid MAC from p, which proves that p assigned the sequence numbers
// of b's records. Verification also fails if this node lacks p's public key, or if p lacks this node's public key.
// After a failure, this node fetches the records through repair.
func (a *authenticator) verifyBatchMAC(p *peer, m Message, b *Batch) bool {
	if a.key.IsZero() {
		return true
	}
	key := a.macKey(p)
	if key != nil && slices.Contains(b.MACs, key.BatchMAC(a.hasher.Sum(m.From, m.Epoch, b))) {
		return true
	}

	// The rest only decides whether to count the batch as forged, because a missing MAC can have harmless causes.
	// First, a batch that is older than p's latest heartbeat may date from before p knew this node. Gossip can deliver
	// such a batch late.
	isRecent := b.Last() > p.current.claims.latestHeartbeat().Head

	// Second, a writer to the shared log may report this node as a member and still add no MAC for it. It reports the
	// other writers before it has admitted them, and forgets their keys when it stops its heartbeats in a large fleet.
	shouldHaveMAC := p.current.echo.coversUs() && !p.usesSharedLog() && len(b.MACs) < wire.MaxBatchMACs
	if isRecent && shouldHaveMAC {
		a.refused.Numbers++
	}
	return false
}
