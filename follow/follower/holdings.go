package follower

import (
	"cmp"
	"math"

	"rescind"
	"rescind/internal/base/defaults"
)

// MayHold implements nodeapi.Own.
func (n *Node) MayHold(issuer string) func() bool { return n.replica.MayHold(issuer) }

// FreeCapacity estimates how many more revocations the cluster accepts, from the limit that the parent has stated.
func (n *Node) FreeCapacity() int {
	limit := cmp.Or(n.linkState.Load().cluster.MaxRevocations, defaults.MaxRevocations)
	return max(int(min(limit, math.MaxInt))-n.set.Len(), 0) // #nosec G115 -- bounded
}

// Holdings implements nodeapi.Own.
func (n *Node) Holdings() map[uint32]rescind.Holding { return n.replica.Holdings(n.wallClock()) }
