package access

import (
	"runtime"
	"testing"
)

// Hashing secrets leaves most of the processors to checks, on any machine.
func TestSecretsTakeAQuarterOfTheProcessors(t *testing.T) {
	before := runtime.GOMAXPROCS(0)
	defer runtime.GOMAXPROCS(before)
	for procs, want := range map[int]int{1: 1, 2: 1, 16: 4} {
		runtime.GOMAXPROCS(procs)
		if got := cap(newGuessing(new(LimitStats)).slots); got != want {
			t.Errorf("%d of %d processors", got, procs)
		}
	}
}
