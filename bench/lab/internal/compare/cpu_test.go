package compare

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTheCPUTimeOfLogoutsLeavesOutIdleUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var logouts time.Duration
		total := func() time.Duration { return time.Since(began)/4 + logouts } // Idle processes use a quarter of a core.

		idle := idleCPU(t.Context(), time.Second, total)
		stop := startCPUMeter(total)
		time.Sleep(4 * time.Second)
		logouts = 300 * time.Millisecond
		busy := stop()

		if idle.msPerSecond() != 250 || busy.msAbove(idle) != 300 {
			t.Errorf("got %v ms a second and %v ms above, want 250 and 300", idle.msPerSecond(), busy.msAbove(idle))
		}
	})
}
