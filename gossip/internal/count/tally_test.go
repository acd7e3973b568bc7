package count

import (
	"slices"
	"testing"
	"time"

	"rescind/internal/protocol/survey"
)

// This replica has learned of the silent member from a report, so it has known the member only since after the member's
// last heartbeat. That is true of a successor too.
func TestOnlyAnotherReplicaIsASuccessor(t *testing.T) {
	const self, silent, later = 1, 2, 3
	for laterAddress, wantGone := range map[string]bool{"a": true, "b": false} {
		c := New(self, 0, 0)
		c.Observe(time.Minute, survey.Survey{
			At:        time.Minute,
			Addresses: map[Origin]string{silent: "a", later: laterAddress},
			Sightings: map[string]survey.Sighting{"a": {Response: survey.TimedOut}, "b": {Response: survey.TimedOut}},
		})
		d := c.Decide(&Input{
			Now: time.Minute, ForgetAfter: time.Hour, ListStart: 1,
			Peers: []Peer{
				{Origin: silent, Met: true, SeenAt: time.Second, KnownSince: 2 * time.Second, MissedAt: 3 * time.Second},
				{Origin: later, Met: true, KnownSince: 4 * time.Second, SeenAt: 5 * time.Second, MissedAt: 6 * time.Second},
			},
		})
		if isGone := slices.Contains(d.Gone, silent); isGone != wantGone {
			t.Errorf("with a later replica at %s, the member at a is gone: %v, want %v", laterAddress, isGone, wantGone)
		}
	}
}
