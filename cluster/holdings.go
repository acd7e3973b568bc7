package cluster

import "rescind"

// MayHold returns a function that reports whether the node may have a record under this issuer name. That function
// neither blocks nor allocates.
func (n *Node) MayHold(issuer string) func() bool { return n.replica.MayHold(issuer) }

// Holdings summarises the records in effect by their rescind.Digest.Issuer. The result may be some seconds old, and
// must not be modified.
func (n *Node) Holdings() map[uint32]rescind.Holding { return n.replica.Holdings(n.cfg.Now()) }

// FreeCapacity estimates how many more revocations the node accepts, without the reserves.
func (n *Node) FreeCapacity() int { return n.set.Free() }
