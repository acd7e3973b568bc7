package telemetry

import (
	"slices"
	"testing"
)

func TestLog(t *testing.T) {
	var lines []int
	for n := range 1000 {
		if ShouldLog(n) {
			lines = append(lines, n)
		}
	}
	if want := []int{1, 2, 4, 8, 16, 32, 64, 128, 256, 512}; !slices.Equal(lines, want) {
		t.Errorf("%v", lines)
	}
}
