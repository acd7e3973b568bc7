package measure

import (
	"context"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"rescind/bench/internal/report"
)

// MaxLatency is the longest latency that can be recorded. Longer calls count as MaxLatency.
const MaxLatency = time.Minute

// Latencies is a histogram of call durations with three significant digits. It is not safe for concurrent use.
type Latencies struct{ *hdrhistogram.Histogram }

// NewLatencies returns an empty histogram.
func NewLatencies() Latencies { return Latencies{hdrhistogram.New(1, int64(MaxLatency), 3)} }

// Add records the duration of one call.
// It clamps d to the histogram's range, so recording cannot fail.
func (t Latencies) Add(d time.Duration) { _ = t.RecordValue(int64(min(max(d, 1), MaxLatency))) }

// NS returns a percentile in nanoseconds.
func (t Latencies) NS(percent float64) float64 { return float64(t.ValueAtPercentile(percent)) }

// MS returns a percentile in milliseconds.
func (t Latencies) MS(percent float64) float64 { return t.NS(percent) / 1e6 }

// ClosedLoop runs callers that each make their next call as soon as the previous one has returned. It measures
// throughput, not the latency at a given rate.
type ClosedLoop struct {
	Callers  int
	Duration time.Duration
}

// Throughput is the result of a ClosedLoop.
type Throughput struct {
	Latencies
	PerSecond float64
}

// Run runs the loop. It passes call the caller's number and the count of that caller's earlier calls. Every caller
// makes at least one call.
func (l ClosedLoop) Run(ctx context.Context, call func(caller, i int) error) (Throughput, error) {
	times := make([]Latencies, l.Callers)
	for caller := range times {
		times[caller] = NewLatencies()
	}
	start := time.Now()
	err := Parallel(ctx, l.Callers, l.Callers, func(caller int) error {
		for i := 0; i == 0 || time.Since(start) < l.Duration && ctx.Err() == nil; i++ {
			began := time.Now()
			if err := call(caller, i); err != nil {
				return err
			}
			times[caller].Add(time.Since(began))
		}
		return nil
	})
	took := time.Since(start)
	t := Throughput{Latencies: times[0]}
	for _, more := range times[1:] {
		t.Merge(more.Histogram)
	}
	t.PerSecond = float64(t.TotalCount()) / took.Seconds()
	return t, err
}

// Sample runs the loop and records one round of the ThroughputColumns, with prefix before each figure's name.
func (l ClosedLoop) Sample(ctx context.Context, r *report.Result, prefix string, call func(caller, i int) error) error {
	t, err := l.Run(ctx, call)
	if err != nil {
		return err
	}
	for i, value := range []float64{t.PerSecond, t.MS(50), t.MS(99)} {
		r.Sample(prefix+ThroughputColumns[i][1], value)
	}
	return nil
}

// ThroughputColumns lists the figures that ClosedLoop.Sample records.
var ThroughputColumns = []report.Label{{"per second", "per_second"}, {"p50 ms", "p50_ms"}, {"p99 ms", "p99_ms"}}
