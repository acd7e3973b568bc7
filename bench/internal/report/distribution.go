package report

import (
	"cmp"
	"math"
	"slices"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Distribution is many samples of one thing, as values and how often each was
// seen. Make it with [FromHistogram] or [FromValues].
type Distribution struct {
	Name   string    `json:"name"`
	Values []float64 `json:"values"` // ascending, each once
	Counts []int64   `json:"counts"` // as long as Values, above 0

	// Lost is the number of samples that never arrived. Counts includes them with the value Limit, which was their
	// timeout.
	Lost  int64   `json:"lost,omitempty"`
	Limit float64 `json:"limit,omitempty"`
}

// FromHistogram returns the values of h divided by unit; a unit of 1000 converts microseconds to ms. The parameter lost
// counts the samples that never arrived. h has them with the value limit, in its own unit.
func FromHistogram(name string, h *hdrhistogram.Histogram, unit float64, lost, limit int64) Distribution {
	d := Distribution{Name: name, Lost: lost, Limit: float64(limit) / unit}
	for _, bar := range h.Distribution() {
		if bar.Count > 0 {
			d.Values, d.Counts = append(d.Values, float64(bar.To)/unit), append(d.Counts, bar.Count)
		}
	}
	if lost > 0 && len(d.Values) > 0 {
		d.Values[len(d.Values)-1] = d.Limit // the histogram rounds
	}
	return d
}

// FromValues returns the distribution of values. The parameter lost counts the samples that never arrived, which values
// includes with the value limit.
func FromValues(name string, values []float64, lost int64, limit float64) Distribution {
	d := Distribution{Name: name, Lost: lost, Limit: limit}
	for _, v := range slices.Sorted(slices.Values(values)) {
		if n := len(d.Values); n > 0 && d.Values[n-1] == v {
			d.Counts[n-1]++
			continue
		}
		d.Values, d.Counts = append(d.Values, v), append(d.Counts, 1)
	}
	return d
}

// Total returns the number of samples.
func (d Distribution) Total() (n int64) {
	for _, c := range d.Counts {
		n += c
	}
	return n
}

// At returns the quantile for a share from 0 to 1, or 0 if there are no samples. It also reports whether the result is
// only a lower bound, because that sample never arrived.
func (d Distribution) At(share float64) (value float64, lost bool) {
	total := d.Total()
	if total == 0 {
		return 0, false
	}
	rank := max(1, int64(math.Ceil(share*float64(total)-1e-9)))
	seen := int64(0)
	for i, c := range d.Counts {
		if seen += c; seen >= rank {
			return d.Values[i], rank > total-d.Lost
		}
	}
	return d.Values[len(d.Values)-1], d.Lost > 0
}

// Median returns the middle of the values, the mean of two if their number is
// even; NaN if there are none. The order of the values does not matter.
func Median(values []float64) float64 {
	if len(values) == 0 {
		return math.NaN()
	}
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// Quantile returns the value below which a share lies, 0 to 1, by nearest rank. It is 0 if there are no values.
func Quantile[T cmp.Ordered](values []T, share float64) (value T) {
	if len(values) == 0 {
		return value
	}
	return slices.Sorted(slices.Values(values))[int(share*float64(len(values)-1)+0.5)]
}
