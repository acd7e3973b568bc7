package report

import "testing"

func TestSummaryRangeIsSymmetric(t *testing.T) {
	for _, c := range []struct {
		rounds    []float64
		low, high float64
	}{
		{nil, 0, 0},
		{[]float64{7}, 7, 7},
		{[]float64{2, 1}, 1, 2},
		{[]float64{3, 1, 2}, 1, 3},
		{[]float64{5, 3, 1, 2, 4}, 2, 4},
	} {
		r := &Result{Samples: map[string][]float64{"delay": c.rounds}}
		if got := r.Summary("delay"); got.Low != c.low || got.High != c.high {
			t.Errorf("rounds %v: range %v to %v, want %v to %v", c.rounds, got.Low, got.High, c.low, c.high)
		}
	}
}
