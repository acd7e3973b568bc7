package netfault

import (
	"context"
	"testing"
	"time"
)

func TestSleepIsNeverShort(t *testing.T) {
	for _, d := range []time.Duration{-time.Second, 0, time.Nanosecond, 300 * time.Microsecond, 3 * time.Millisecond} {
		began := time.Now()
		isWhole := Sleep(t.Context(), d)
		if took := time.Since(began); !isWhole || took < d {
			t.Errorf("a sleep of %v has returned %v after %v", d, isWhole, took)
		}
	}
}

func TestSleepEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	for _, d := range []time.Duration{time.Hour, time.Nanosecond, 0} {
		if Sleep(ctx, d) {
			t.Errorf("a sleep of %v has outlasted its context", d)
		}
	}
}

// BenchmarkSleep reports how late each kind of timer wakes an idle process.
func BenchmarkSleep(b *testing.B) {
	const d = 1500 * time.Microsecond
	var lateInKernel, lateInGo time.Duration
	for b.Loop() {
		began := time.Now()
		Sleep(b.Context(), d)
		lateInKernel += time.Since(began) - d

		began = time.Now()
		time.Sleep(d)
		lateInGo += time.Since(began) - d
	}
	b.ReportMetric(float64(lateInKernel.Microseconds())/float64(b.N), "µs-late")
	b.ReportMetric(float64(lateInKernel)/float64(lateInGo), "times-time.Sleep")
}
