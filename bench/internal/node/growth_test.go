package node

import (
	"testing"

	"rescind/bench/internal/report"
)

// TestLaws: a law is the least-squares line, without the sizes at which the machine did not keep up.
func TestLaws(t *testing.T) {
	r := &growthBench{Result: report.New("growth"), sizes: report.Numbers{10, 20, 30, 40}, rates: report.Numbers{200}}
	for n, cpu := range map[int]float64{10: 1, 20: 3, 30: 2, 40: 99} {
		r.Set(figurePrefix("both", n, 200)+"cpu", cpu)
		r.Set(figurePrefix("both", n, 200)+"per_second", 199)
	}
	r.Set("growth.n40.r200.per_second", 120)
	r.show("both")
	for name, want := range map[string]string{
		"cpu.base": "1", "cpu.per_node": "0.05", "cpu.r2": "0.25", "wakeups.r2": "1",
	} {
		if got := r.Number("growth.law.r200." + name); got != want {
			t.Errorf("%s is %s, want %s", name, got, want)
		}
	}
}

// Any two points lie on a line, so they show no law.
func TestNoLawOfTwoPoints(t *testing.T) {
	r := &growthBench{Result: report.New("growth"), sizes: report.Numbers{10, 20}, rates: report.Numbers{0}}
	for _, n := range r.sizes {
		r.Set(figurePrefix("both", n, 0)+"cpu", 0.5)
	}
	r.show("both")
	if _, stated := r.Figures["growth.law.rest.cpu.r2"]; stated {
		t.Error("a law is stated")
	}
}
