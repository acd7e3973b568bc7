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
		sent, ok := h.echoed(&Heartbeat{Views: []VectorEntry{{Origin: 9, At: pos(tc.epoch, 0), Echo: tc.n}}})
		if ok != tc.want || ok && sent != time.Duration(tc.n)*time.Second {
			t.Errorf("%s: echoed returned %v, %v", tc.name, sent, ok)
		}
	}
}

func TestVectorCoverage(t *testing.T) {
	ring := []*Heartbeat{{After: 10, UpTo: 20}, {After: 20, UpTo: 30}, {After: 30, UpTo: 10}}
	for _, tc := range []struct {
		name         string
		beats        []*Heartbeat
		echoes, want bool
	}{
		{"one heartbeat with all entries", []*Heartbeat{{}}, true, true},
		{"ranges that close the ring", ring, true, true},
		{"a lost range", []*Heartbeat{ring[0], ring[2], ring[0]}, true, false},
		{"a peer that does not echo", ring, false, false},
		{"ended streams are omitted", []*Heartbeat{{Living: true}}, true, false},
	} {
		var v vectorCoverage
		for _, b := range tc.beats {
			v.observe(b, tc.echoes)
		}
		if v.isFull() != tc.want {
			t.Errorf("%s: isFull is %v", tc.name, v.isFull())
		}
	}
}
