package propagation

import (
	"slices"
	"testing"
	"time"

	"rescind/internal/base/telemetry"
)

// TestSplit follows a revocation from n0 to n2, which refuses it after 100 ns. Mark i is made after i+1 ns.
func TestSplit(t *testing.T) {
	at := func(node string, reached ...telemetry.Stage) (marks []mark) {
		for _, s := range reached {
			marks = append(marks, mark{node: node, stage: s})
		}
		return marks
	}
	sent := at("n0", telemetry.Merged, telemetry.Taken, telemetry.Encrypted, telemetry.Sending)
	other := at("n1", telemetry.Arrived, telemetry.Opened, telemetry.Applied)
	last := at("n2", telemetry.Arrived, telemetry.Opened, telemetry.Applied)
	for name, c := range map[string]struct {
		marks []mark
		want  []time.Duration
	}{
		"another node is first": {slices.Concat(sent, other, last), []time.Duration{1, 1, 1, 1, 1, 3, 1, 1, 90}},
		"the last is first":     {slices.Concat(sent, last, other), []time.Duration{1, 1, 1, 1, 1, 0, 1, 1, 93}},
		"a heartbeat before it": {
			slices.Concat(sent, other, at("n2", telemetry.Arrived), last), []time.Duration{1, 1, 1, 1, 1, 4, 1, 1, 89},
		},
		"another revocation": {slices.Concat(sent, at("n1", telemetry.Merged), last), nil},
		"it does not arrive": {slices.Concat(sent, other), nil},
	} {
		trip := Trip{Called: time.Now(), Took: []time.Duration{0, 50, 100}}
		for i := range c.marks {
			c.marks[i].at = trip.Called.Add(time.Duration(i + 1))
		}
		if got := split(trip, c.marks); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
