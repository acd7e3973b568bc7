package stats

import (
	"context"
	"errors"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"rescind/bench/internal/pace"
	"rescind/bench/internal/report"
	"rescind/internal/testing/proc"
)

// Longest is what a call counts as at the most.
const Longest = time.Minute

// Times are how long calls took, to three digits. They are not safe for concurrent use.
type Times struct{ *hdrhistogram.Histogram }

// NewTimes returns times without any.
func NewTimes() Times { return Times{hdrhistogram.New(1, int64(Longest), 3)} }

// Add notes one call.
func (t Times) Add(d time.Duration) { _ = t.RecordValue(int64(min(max(d, 1), Longest))) } // it fits

// NS returns a percentile in nanoseconds.
func (t Times) NS(percent float64) float64 { return float64(t.ValueAtPercentile(percent)) }

// MS returns a percentile in milliseconds.
func (t Times) MS(percent float64) float64 { return t.NS(percent) / 1e6 }

// Loop is a closed loop: each caller makes its next call when it has the answer. It measures throughput, and not
// the latency at a given rate.
type Loop struct {
	Callers  int
	Duration time.Duration
	Helpers  []int // ids of the processes that work for the calls, besides this one
}

// ErrDone is returned by a caller that has nothing left to do.
var ErrDone = errors.New("nothing is left to do")

// Throughput is what a Loop has measured.
type Throughput struct {
	Times
	PerSecond float64

	// PerCore is the calls for each second of processor time, which does not fall when the machine has other work
	// to do. It is 0 where the system does not tell.
	PerCore float64
}

// Run tells each caller its number and how many calls it has made. Each makes at least one.
func (l Loop) Run(ctx context.Context, call func(caller, i int) error) (Throughput, error) {
	times := make([]Times, l.Callers)
	for caller := range times {
		times[caller] = NewTimes()
	}
	before, start := CPU(l.Helpers...), time.Now()
	err := pace.Each(ctx, l.Callers, l.Callers, func(caller int) error {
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
	took, worked := time.Since(start), CPU(l.Helpers...)-before
	t := Throughput{Times: times[0]}
	for _, more := range times[1:] {
		t.Merge(more.Histogram)
	}
	if t.PerSecond = float64(t.TotalCount()) / took.Seconds(); worked > 0 {
		t.PerCore = float64(t.TotalCount()) / worked.Seconds()
	}
	return t, err
}

// Sample runs the loop and enters one round of the LoopColumns, whose names begin with prefix.
func (l Loop) Sample(ctx context.Context, r *report.Result, prefix string, call func(caller, i int) error) error {
	t, err := l.Run(ctx, call)
	if err != nil {
		return err
	}
	for i, value := range []float64{t.PerSecond, t.PerCore, t.MS(50), t.MS(99)} {
		r.Sample(prefix+LoopColumns[i][1], value)
	}
	return nil
}

// LoopColumns are the figures of Loop.Sample.
var LoopColumns = []report.Label{
	{"per second", "per_second"}, {"per core and second", "per_core"}, {"p50 ms", "p50_ms"}, {"p99 ms", "p99_ms"},
}

// CPU returns the processor time of this process, without its children, and of others with theirs. It is 0 where
// the system does not tell.
func CPU(others ...int) time.Duration {
	own, _ := proc.Own()
	theirs, _ := proc.CPU(others...)
	return own + theirs
}
