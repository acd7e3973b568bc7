package report

import (
	"math"

	"gonum.org/v1/plot"
)

// These factors extend an axis beyond its values, so that no line touches the edge of the plot.
const (
	linearMargin   = 1.05
	logMargin      = 1.15
	shortLogMargin = 1.4 // A logarithmic axis that spans less than a factor of 2 gets this margin too.
)

// bounds is the smallest range that contains all included values. Start with noBounds.
type bounds struct{ low, high float64 }

func noBounds() bounds { return bounds{low: math.Inf(1), high: math.Inf(-1)} }

// include extends b to the values. It ignores those that are not finite.
func (b *bounds) include(values ...float64) {
	for _, v := range values {
		if math.IsNaN(v) || math.IsInf(v, 0) {
			continue
		}
		b.low = min(b.low, v)
		b.high = max(b.high, v)
	}
}

func (b *bounds) empty() bool { return b.low > b.high }

// fitAxis sets the range of an axis to b, with a margin. A linear axis starts at 0 or below.
func (b *bounds) fitAxis(axis *plot.Axis) {
	if _, isLog := axis.Scale.(plot.LogScale); isLog {
		axis.Min = b.low / logMargin
		axis.Max = b.high * logMargin
		if axis.Max/axis.Min < 2 {
			axis.Min /= shortLogMargin
			axis.Max *= shortLogMargin
		}
		return
	}

	axis.Min = min(0, b.low)
	axis.Max = b.high * linearMargin
	if axis.Max <= axis.Min {
		axis.Max = axis.Min + 1
	}
}
