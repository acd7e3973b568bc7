package replica

import (
	"testing"
	"time"
)

func TestSuspendedTimeCounts(t *testing.T) {
	const ms, hour = time.Millisecond, time.Hour
	var lead time.Duration
	reads := 0
	c := bootClock{read: func() time.Duration { reads++; return lead }}
	for _, step := range []struct {
		name                  string
		monotonic, wall, lead time.Duration // the last two are ahead of the first
		want                  time.Duration
		reads                 int
	}{
		{"the start", 0, 9 * hour, hour, hour, 1},
		{"nothing happens", 5 * ms, 9 * hour, hour, hour + 5*ms, 1},
		{"an hour of sleep", 6 * ms, 10 * hour, 2 * hour, 2*hour + 6*ms, 2},
		{"the wall clock steps, and the reading is slow", 7 * ms, hour, 2*hour - ms, 2*hour + 7*ms, 3},
		{"a step hides a sleep", 1008 * ms, hour, 3 * hour, 3*hour + 1008*ms, 4},
	} {
		lead = step.lead
		if got := c.at(step.monotonic, step.monotonic+step.wall); got != step.want || reads != step.reads {
			t.Errorf("%s: %v after %d readings", step.name, got, reads)
		}
	}
}
