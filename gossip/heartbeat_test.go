package gossip

import (
	"testing"
	"time"
)

func TestOnlyRecentHeartbeatsOfThisEpochAreEchoed(t *testing.T) {
	h := New(Config{Origin: 9, Epoch: 20, ForgetAfter: time.Hour}, 0, 0).heartbeats
	for n := range 300 {
		h.next(time.Duration(n+1) * time.Second)
	}
	for _, tc := range []struct {
		name     string
		epoch, n uint64
		want     bool
	}{
		{"the latest", 20, 300, true},
		{"the oldest that is remembered", 20, 45, true},
		{"too old", 20, 44, false},
		{"not sent yet", 20, 301, false},
		{"no echo", 20, 0, false},
		{"an earlier epoch", 19, 300, false},
	} {
		sent, ok := h.echoed(&Heartbeat{Vector: []VectorEntry{{Origin: 9, At: pos(tc.epoch, 0), Echo: tc.n}}})
		if ok != tc.want || ok && sent != time.Duration(tc.n)*time.Second {
			t.Errorf("%s: echoed returned %v, %v", tc.name, sent, ok)
		}
	}
}
