package measure

import (
	"context"
	"errors"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"rescind/bench/internal/report"
	"rescind/internal/testing/proc"
)

// MaxLatency is what a call counts as at the most.
const MaxLatency = time.Minute

// Latencies are how long calls took, to three digits. They are not safe for concurrent use.
type Latencies struct{ *hdrhistogram.Histogram }

// NewLatencies returns times without any.
func NewLatencies() Latencies { return Latencies{hdrhistogram.New(1, int64(MaxLatency), 3)} }

// Add notes one call.
func (t Latencies) Add(d time.Duration) { _ = t.RecordValue(int64(min(max(d, 1), MaxLatency))) } // it fits

// NS returns a percentile in nanoseconds.
func (t Latencies) NS(percent float64) float64 { return float64(t.ValueAtPercentile(percent)) }

// MS returns a percentile in milliseconds.
func (t Latencies) MS(percent float64) float64 { return t.NS(percent) / 1e6 }

// ClosedLoop is a closed loop: each caller makes its next call when it has the answer. It measures throughput, and not
// the latency at a given rate.
type ClosedLoop struct {
	Callers  int
	Duration time.Duration
	Helpers  []int // ids of the processes that work for the calls, besides this one
}

// ErrDone is returned by a caller that has nothing left to do.
var ErrDone = errors.New("nothing is left to do")

// Throughput is what a Loop has measured.
type Throughput struct {
	Latencies
	PerSecond float64

	// PerCore is the calls for each second of processor time, which does not fall when the machine has other work
	// to do. It is 0 where the system does not tell.
	PerCore float64
}

// Run tells each caller its number and how many calls it has made. Each makes at least one.
func (l ClosedLoop) Run(ctx context.Context, call func(caller, i int) error) (Throughput, error) {
	times := make([]Latencies, l.Callers)
	for caller := range times {
		times[caller] = NewLatencies()
	}
	before, start := CPUTime(l.Helpers...), time.Now()
	err := Parallel(ctx, l.Callers, l.Callers, func(caller int) error {
		for i := 0; i == 0 || time.Since(start) < l.Duration && ctx.Err() == nil; i++ {
			began := time.Now()
			if err := call(caller, i); errors.Is(err, ErrDone) {
				break
			} else if err != nil {
				return err
			}
			times[caller].Add(time.Since(began))
		}
		return nil
	})
	took, worked := time.Since(start), CPUTime(l.Helpers...)-before
	t := Throughput{Latencies: times[0]}
	for _, more := range times[1:] {
		t.Merge(more.Histogram)
	}
	if t.PerSecond = float64(t.TotalCount()) / took.Seconds(); worked > 0 {
		t.PerCore = float64(t.TotalCount()) / worked.Seconds()
	}
	return t, err
}

// Sample runs the loop and enters one round of the LoopColumns, whose names begin with prefix.
func (l ClosedLoop) Sample(ctx context.Context, r *report.Result, prefix string, call func(caller, i int) error) error {
	t, err := l.Run(ctx, call)
	if err != nil {
		return err
	}
	for i, value := range []float64{t.PerSecond, t.PerCore, t.MS(50), t.MS(99)} {
		r.Sample(prefix+ThroughputColumns[i][1], value)
	}
	return nil
}

// ThroughputColumns are the figures of Loop.Sample.
var ThroughputColumns = []report.Label{
	{"per second", "per_second"}, {"per core and second", "per_core"}, {"p50 ms", "p50_ms"}, {"p99 ms", "p99_ms"},
}

// CPUTime returns the processor time of this process, without its children, and of others with theirs. It is 0 where
// the system does not tell.
func CPUTime(others ...int) time.Duration {
	own, _ := proc.Own()
	theirs, _ := proc.CPU(others...)
	return own + theirs
}
