package engine

import "rescind"

// MayHold implements token.HoldingsChecker.
func (n *Node) MayHold(issuer string) func() bool { return n.replica.MayHold(issuer) }

// Holdings implements token.HoldingsChecker.
func (n *Node) Holdings() map[uint32]rescind.Holding { return n.replica.Holdings(n.cfg.Now()) }

// FreeCapacity estimates how many more revocations the node accepts, without the reserves.
func (n *Node) FreeCapacity() int { return n.set.Free() }
