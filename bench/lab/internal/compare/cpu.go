package compare

// This file separates the processor time of logouts from what the same processes use while they are idle.

import (
	"context"
	"time"

	"rescind/bench/internal/measure"
)

// cpuUse is the CPU time that some processes have used during a period.
type cpuUse struct{ used, period time.Duration }

// startCPUMeter begins a period, and returns the function that ends it. total returns all CPU time used so far.
func startCPUMeter(total func() time.Duration) (stop func() cpuUse) {
	began, before := time.Now(), total()
	return func() cpuUse { return cpuUse{period: time.Since(began), used: total() - before} }
}

// idleCPU waits for d, and returns what was used meanwhile.
func idleCPU(ctx context.Context, d time.Duration, total func() time.Duration) cpuUse {
	stop := startCPUMeter(total)
	measure.Sleep(ctx, d)
	return stop()
}

func (u cpuUse) msPerSecond() float64 { return measure.Millis(u.used) / u.period.Seconds() }

// msAbove returns the milliseconds by which u exceeds what idle processes would have used in the same period.
func (u cpuUse) msAbove(idle cpuUse) float64 {
	return measure.Millis(u.used) - idle.msPerSecond()*u.period.Seconds()
}
