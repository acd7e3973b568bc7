package gossip

import (
	"maps"

	"rescind/gossip/internal/wire"
	"rescind/internal/protocol/fleet"
	"rescind/internal/protocol/identity"
)

// fleetKeys is the authenticator for the acknowledgements of a large fleet, whose replicas are not in the peer table.
//
// A MAC is far cheaper than a signature, and a writer verifies one for each replica in each logout. A message states
// its sender's public key. This node trusts that key only if it hashes to the origin of a registered replica. If this
// node has no key, fleetKeys adds no MACs and accepts every registered replica.
type fleetKeys struct {
	core *Core
	keys map[Origin]*wire.MACKey
}

// addMAC adds the MAC for a replica to ack. It returns false if the public key cannot be that replica's.
func (f *fleetKeys) addMAC(to Origin, public [identity.PublicSize]byte, ack *Ack) bool {
	c := f.core
	if c.cfg.Key.IsZero() {
		return true
	}
	key := f.sharedWith(to, public)
	if key != nil {
		key.Add(c.auth.hasher.Sum(c.cfg.Origin, c.cfg.Epoch, ack), ack)
	}
	return key != nil
}

// verifyMAC reports whether the sender of m is registered, and has computed the MAC of m's body ack.
func (f *fleetKeys) verifyMAC(m Message, public [identity.PublicSize]byte, ack *Ack) bool {
	c := f.core
	if !c.sharedLog.database.IsRegistered(uint64(m.From)) {
		return false
	}
	if c.cfg.Key.IsZero() {
		return true
	}

	key := f.sharedWith(m.From, public)
	isValid := key != nil && key.Verify(c.auth.hasher.Sum(m.From, m.Epoch, ack), ack)
	if !isValid {
		c.refused.Acks++
	}
	return isValid
}

// sharedWith returns the MAC key that this node shares with a registered replica. The first valid call for a replica
// derives the key from public, and later calls ignore that argument. Until then, the result is nil if public does not
// hash to the replica's origin.
func (f *fleetKeys) sharedWith(replica Origin, public [identity.PublicSize]byte) *wire.MACKey {
	if key := f.keys[replica]; key != nil {
		return key
	}
	if Origin(identity.OriginOf(public)) != replica {
		return nil
	}

	if len(f.keys) >= fleet.MaxProcesses {
		database := f.core.sharedLog.database
		maps.DeleteFunc(f.keys, func(o Origin, _ *wire.MACKey) bool { return !database.IsRegistered(uint64(o)) })
	}
	f.keys[replica] = wire.NewMACKey(f.core.cfg.Key, public)
	return f.keys[replica]
}
