package gossiptest

import (
	"testing"
	"time"
)

// TestClockIsConfirmedAcrossRestarts restarts all members together, more often than a trial of the clock takes.
func TestClockIsConfirmedAcrossRestarts(t *testing.T) {
	t.Parallel()
	for _, named := range []bool{false, true} {
		options := Options{Nodes: 3, Named: named, Commit: 4 * time.Millisecond, Believe: 10 * time.Second}
		s := scenario{New(1, options), t}
		s.run(2 * time.Second)
		for _, n := range s.nodes {
			n.skew = 24 * time.Hour
		}
		for run := 1; run <= 6; run++ {
			for i := range s.nodes {
				s.down(i)
			}
			for i := range s.nodes {
				s.up(i)
			}
			s.run(3 * time.Second)
			for i, n := range s.nodes {
				at, trusted := n.core.ExpiryTime(s.now)
				confirmed := trusted && at > s.trueTime().Add(23*time.Hour)
				if run <= 3 && confirmed || run == 6 && !confirmed {
					t.Errorf("named %v, n%d after %d runs of 3 s: confirmed is %v", named, i, run, confirmed)
				}
			}
		}
	}
}
