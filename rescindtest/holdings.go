package rescindtest

import "rescind"

// MayHold implements nodeapi.Own.
func (n *Node) MayHold(issuer string) func() bool { return n.lone.MayHold(issuer) }

// Holdings implements nodeapi.Own.
func (n *Node) Holdings() map[uint32]rescind.Holding { return n.lone.Holdings() }
