package gossip

import (
	"testing"

	"rescind/gossip/internal/wire"
)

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

func TestHeartbeatReplacesTheEntriesThatItCovers(t *testing.T) {
	holdsOnly15 := func(v VectorEntry) bool { return v.Origin == 15 }
	for _, tc := range []struct {
		name string
		beat Heartbeat
		kept int
	}{
		{"all origins", Heartbeat{}, 0},
		{"a range", Heartbeat{After: 10, UpTo: 20}, 1},
		{"a range without the ended streams", Heartbeat{After: 10, UpTo: 20, Living: true}, 2},
	} {
		pv := peerVector{entries: map[Origin]VectorEntry{15: {Origin: 15}, 16: {Origin: 16}, 25: {Origin: 25}}}
		if pv.beginHeartbeat(&tc.beat, holdsOnly15); len(pv.entries) != tc.kept {
			t.Errorf("%s: %d entries remain, want %d", tc.name, len(pv.entries), tc.kept)
		}
	}
}

func TestOverflowingVectorProvesNothing(t *testing.T) {
	var pv peerVector
	isHeld := func(VectorEntry) bool { return true }
	pv.beginHeartbeat(&Heartbeat{}, isHeld)
	for o := range Origin(wire.MaxVectorEntries) {
		pv.record(VectorEntry{Origin: o})
	}
	if pv.record(VectorEntry{Origin: wire.MaxVectorEntries}) || !pv.record(VectorEntry{Origin: 1}) {
		t.Error("a full vector must refuse new origins, and update known ones")
	}
	for _, overflowed := range []bool{false, true} {
		if pv.endHeartbeat(&Heartbeat{}, true, overflowed); pv.isWhollyHeld(isHeld) == overflowed {
			t.Errorf("overflowed is %v, and so is isWhollyHeld", overflowed)
		}
	}
}
