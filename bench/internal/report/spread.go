package report

import (
	"math"
	"slices"
)

// Spread returns the percentage of the other nodes that have received a revocation, against the time since the call.
// The line is the median of all revocations, and the band covers 90 % of them. arrivals has the delay to each other
// node for each revocation, which is infinite if the revocation never arrived.
func Spread(name string, arrivals [][]float64) Line {
	l := Line{Name: name, Steps: true}
	all := slices.DeleteFunc(slices.Concat(arrivals...), func(v float64) bool { return math.IsInf(v, 1) })
	slices.Sort(all)
	for _, at := range spaced(all, spreadPoints) {
		known := make([]float64, len(arrivals))
		for i, times := range arrivals {
			for _, t := range times {
				if t <= at {
					known[i] += 100 / float64(len(times))
				}
			}
		}
		l.X, l.Y = append(l.X, at), append(l.Y, Quantile(known, 0.5))
		l.Low, l.High = append(l.Low, Quantile(known, 0.05)), append(l.High, Quantile(known, 0.95))
	}
	return l
}

// spreadPoints is the number of points on the curve, which is more than a reader can distinguish.
const spreadPoints = 120

// spaced returns up to n of the sorted values, evenly by rank, with the first
// and the last.
func spaced(sorted []float64, n int) (out []float64) {
	for i := range min(n, len(sorted)) {
		v := sorted[i*(len(sorted)-1)/max(1, min(n, len(sorted))-1)]
		if len(out) == 0 || out[len(out)-1] != v {
			out = append(out, v)
		}
	}
	return out
}
