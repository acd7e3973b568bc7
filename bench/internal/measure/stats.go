package measure

import (
	"runtime"
	"sync/atomic"
	"time"
)

// Ratios divides a by b, round by round.
func Ratios(a, b []float64) []float64 {
	r := make([]float64, len(a))
	for i := range a {
		r[i] = a[i] / b[i]
	}
	return r
}

// LiveHeap collects garbage and returns the bytes of live objects.
func LiveHeap() int64 {
	runtime.GC()
	runtime.GC() // finishes the sweep of the first cycle
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// Millis returns d in milliseconds.
func Millis(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// Peak tracks the largest observed value, starting from 0. It is safe for concurrent use.
type Peak[T ~int64] struct{ most atomic.Int64 }

// Observe raises the peak to v if v is larger.
func (p *Peak[T]) Observe(v T) {
	for most := p.Get(); v > most; most = p.Get() {
		p.most.CompareAndSwap(int64(most), int64(v))
	}
}

// Get returns the largest value.
func (p *Peak[T]) Get() T { return T(p.most.Load()) }
