package report

import (
	"math"
	"slices"
)

// Spread returns the percentage of the other nodes that know of a revocation, against the time since it was asked
// for: the median of all revocations, and a band that holds 90 of 100. It is given, for each revocation, the time to
// each other node, which is infinite if it never arrived there.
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

// spreadPoints is how many moments a curve has: more than can be seen apart.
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
