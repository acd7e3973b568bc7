package rescind

import (
	"slices"
	"time"
)

// Histogram counts durations in fixed buckets.
type Histogram struct {
	Bounds []time.Duration // upper bounds, ascending; must not be changed
	Counts []uint64        // one count per bound (not cumulative), then the count above the last bound
	Sum    time.Duration   // the total of all counted durations
}

// Count returns how many durations were counted.
func (s Histogram) Count() (n uint64) {
	for _, c := range s.Counts {
		n += c
	}
	return n
}

// Plus returns the sum of two histograms that have the same bounds. Either may be the zero Histogram.
func (s Histogram) Plus(t Histogram) Histogram {
	if len(s.Counts) == 0 {
		return t
	}
	sum := Histogram{Bounds: s.Bounds, Counts: slices.Clone(s.Counts), Sum: s.Sum + t.Sum}
	for i, c := range t.Counts {
		sum.Counts[i] += c
	}
	return sum
}
