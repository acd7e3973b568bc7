package follow

import (
	"testing"
	"time"
)

// A frozen follower acknowledges nothing. The other followers of its parent never lack a lease.
func TestFrozenFollowerCostsNoOtherItsLease(t *testing.T) {
	runScenario(t, func(w *databaseWorld) {
		w.populate(1)
		w.services[0].frozen = w.now + time.Minute
		w.runFor(5 * time.Second)
		if w.expiries == 0 {
			w.fail("no logout has waited for the frozen follower")
		}
		if w.promised == 0 || w.unpromised > 0 || w.unleased > 0 {
			w.fail("%d checks had the promise, %d had not, and %d had no lease", w.promised, w.unpromised, w.unleased)
		}
	})
}
