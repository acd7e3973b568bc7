package named

import (
	"testing"

	"rescind/gossip/internal/wire"
)

func TestOwnWatermarkWaitsForTheRollbackCheck(t *testing.T) {
	r := newMember(map[wire.Origin]wire.Position{9: pos(4, 7)}).rollback
	if at, ok := r.watermarkToStore(pos(5, 1)); ok {
		t.Fatalf("%v is stored before the check has passed", at)
	}
	r.waive()
	at, ok := r.watermarkToStore(pos(5, 1))
	if !ok || r.isPassDurable() {
		t.Fatal("the passed check must be stored before it counts")
	}
	if r.watermarkStored(at); !r.isPassDurable() {
		t.Error("the stored check does not count")
	}
}

func TestRollbackShowsInTheVector(t *testing.T) {
	before := map[wire.Origin]wire.Position{1: pos(5, 7)}
	for _, tc := range []struct {
		name   string
		entry  wire.VectorEntry
		intact bool
	}{
		{"the same position", wire.VectorEntry{Origin: 1, At: pos(5, 7), Based: true}, true},
		{"a later epoch", wire.VectorEntry{Origin: 1, At: pos(6, 0), Based: true}, true},
		{"a later epoch after a gap", wire.VectorEntry{Origin: 1, At: pos(7, 0), Past: pos(5, 7)}, true},
		{"fewer records", wire.VectorEntry{Origin: 1, At: pos(5, 6), Based: true}, false},
		{"a later epoch that hides a loss", wire.VectorEntry{Origin: 1, At: pos(7, 9), Past: pos(5, 6)}, false},
		{"the stream is missing", wire.VectorEntry{Origin: 2, At: pos(5, 7), Based: true}, false},
	} {
		if got := statesAll([]wire.VectorEntry{tc.entry}, before); got != tc.intact {
			t.Errorf("%s: statesAll is %v", tc.name, got)
		}
	}
}
