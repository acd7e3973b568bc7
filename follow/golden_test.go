package follow

import (
	"testing"

	"rescind/internal/testing/fixtures"
)

// TestGoldenFrames: each version that is spoken has its recorded frames, which
// TestFramesAreReadAsWritten reads.
func TestGoldenFrames(t *testing.T) {
	if OldestVersion > Version-1 {
		t.Errorf("version %d is no longer spoken, so followers can't be upgraded one by one", Version-1)
	}
	// Each version has this share of someFrames.
	kindsOf := [Version + 1]int{1: 11, 2: 15, 3: 18, 4: 19, 5: 20, 6: 22, 7: 22, 8: 26, 9: 30}
	if kindsOf[Version] != len(someFrames) {
		t.Errorf("there are %d kinds of frames: a new one needs a new version", len(someFrames))
	}
	for v := OldestVersion; v <= Version; v++ {
		var wire [][]byte
		for _, f := range someFrames[:kindsOf[v]] {
			wire = append(wire, Append(nil, f))
		}
		fixtures.GoldenWire(t, v, wire)
	}
}
