package telemetry

import (
	"slices"
	"sync/atomic"
	"time"

	"rescind"
)

// Histogram counts durations in fixed buckets, as Prometheus reads them. It is safe for concurrent use, and Observe
// neither allocates nor blocks.
type Histogram struct {
	bounds []time.Duration
	counts []atomic.Uint64 // one per bound, and one above all
	sum    atomic.Int64
}

// NewHistogram returns an empty histogram whose buckets end at bounds, which must ascend
// and not be changed afterwards. A bound belongs to the bucket that it ends.
func NewHistogram(bounds []time.Duration) *Histogram {
	return &Histogram{bounds: bounds, counts: make([]atomic.Uint64, len(bounds)+1)}
}

// Observe counts d.
func (h *Histogram) Observe(d time.Duration) {
	i, _ := slices.BinarySearch(h.bounds, d)
	h.counts[i].Add(1)
	h.sum.Add(int64(d))
}

// Snapshot returns the counts. They may include a concurrent Observe whose duration is not in the sum yet.
func (h *Histogram) Snapshot() rescind.Histogram {
	s := rescind.Histogram{Bounds: h.bounds, Counts: make([]uint64, len(h.counts)), Sum: time.Duration(h.sum.Load())}
	for i := range h.counts {
		s.Counts[i] = h.counts[i].Load()
	}
	return s
}
