package replica

import (
	"time"

	"rescind"
)

// MayHold is filter.Set.MayHold.
func (r *Replica) MayHold(issuer string) func() bool { return r.set.MayHold(issuer) }

// Holdings is filter.Set.Holdings. It returns nil while the node is not ready, because the set may be incomplete.
func (r *Replica) Holdings(now time.Time) map[uint32]rescind.Holding {
	if !r.ready() {
		return nil
	}
	return r.set.Holdings(rescind.MillisOf(now), r.MaxLifetime())
}
