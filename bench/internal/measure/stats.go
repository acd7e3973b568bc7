package measure

import (
	"runtime"
	"sync/atomic"
	"time"
)

// Ratios divides what was measured in the same round.
func Ratios(a, b []float64) []float64 {
	r := make([]float64, len(a))
	for i := range a {
		r[i] = a[i] / b[i]
	}
	return r
}

// LiveHeap returns the bytes of live objects.
func LiveHeap() int64 {
	runtime.GC()
	runtime.GC() // what the first has freed is swept
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// Millis returns d in milliseconds.
func Millis(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// Peak keeps the largest value that it has seen, or 0. It is safe for concurrent use.
type Peak[T ~int64] struct{ most atomic.Int64 }

// See notes a value.
func (p *Peak[T]) See(v T) {
	for most := p.Get(); v > most; most = p.Get() {
		p.most.CompareAndSwap(int64(most), int64(v))
	}
}

// Get returns the largest value.
func (p *Peak[T]) Get() T { return T(p.most.Load()) }
