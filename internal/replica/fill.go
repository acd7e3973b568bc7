package replica

import (
	"fmt"
	"log/slog"

	"rescind"
)

// ErrRotationShare refuses a rotation's new record, so that the last quarter of the list stays free for logouts.
var ErrRotationShare = fmt.Errorf("%w for rotations, which may fill three quarters of the list", rescind.ErrFull)

// AdmitsRotation reports whether a rotation may store record. The parameter free is the list's remaining capacity, in
// records. A new record must leave a quarter of the list free, but a counter that the list holds can always advance.
func (r *Replica) AdmitsRotation(record rescind.Record, free int) bool {
	_, held := r.set.Lookup(record.Digest)
	return held || free > r.set.Len()/3+1
}

// WarnOfFill logs a warning when the list becomes two thirds full. The parameter free is the list's remaining capacity,
// in records. WarnOfFill warns again only after the list has shrunk below three fifths. It must not run concurrently
// with itself or with Sweep.
func (r *Replica) WarnOfFill(log *slog.Logger, free int) {
	held := r.set.Len()
	switch filled := float64(held) / (float64(held) + float64(free)); {
	case filled < 3.0/5:
		r.sweeper.warnedOfFill = false
	case filled >= 2.0/3 && !r.sweeper.warnedOfFill:
		r.sweeper.warnedOfFill = true
		log.Warn("the revocation list is two thirds full; a full list refuses logouts; raise revocations.max "+
			"(RESCIND_REVOCATIONS_MAX) and the memory limit on every node, or shorten the tokens' lifetime; see "+
			"docs/library/limits.md", "records", held, "free", free)
	}
}
