package gossip

import (
	"slices"
	"testing"
	"time"
)

// TestLags varies member 1's entry about member 2, which has sent 10 records and 100 heartbeats.
func TestLags(t *testing.T) {
	for name, c := range map[string]struct {
		said VectorEntry
		want []Lag
	}{
		"all":              {VectorEntry{At: pos(5, 10), Based: true, Echo: 99}, nil},
		"ahead of us":      {VectorEntry{At: pos(5, 12), Based: true, Echo: 101}, nil},
		"some":             {VectorEntry{At: pos(5, 7), Based: true, Echo: 99}, []Lag{{2, 3, false, false}}},
		"without a base":   {VectorEntry{At: pos(5, 10), Echo: 99}, []Lag{{2, 0, true, false}}},
		"only by a third":  {VectorEntry{At: pos(5, 10), Based: true, Echo: 50}, []Lag{{2, 0, false, true}}},
		"long ago":         {VectorEntry{At: pos(5, 10), Echo: 99, Age: time.Minute}, []Lag{{2, 0, true, true}}},
		"an earlier epoch": {VectorEntry{At: pos(4, 70), Based: true, Echo: 900}, []Lag{{2, 10, true, true}}},
	} {
		r := newReplayRig(time.Hour)
		c.said.Origin = 2
		r.say(2, 0, &Heartbeat{N: 100, Name: "two", Head: 10})
		r.say(1, 0, &Heartbeat{N: 1, Name: "one", Vector: []VectorEntry{c.said}})
		if got := r.Lags(r.Members(r.now))[1]; !slices.Equal(got, c.want) {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
