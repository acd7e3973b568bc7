package report

import (
	"math"
	"math/rand/v2"
)

// sample is a result with every kind of block.
func sample() *Result {
	rng := rand.New(rand.NewPCG(1, 2))
	draw := func(n int, middle, width float64) (out []float64) {
		for range n {
			out = append(out, middle*math.Exp(rng.NormFloat64()*width))
		}
		return out
	}
	r := New("propagation")
	r.Title = "the window from Revoke called on one node to refused on every other"
	r.Command = "bench propagation --quick --out report.html"
	r.Settings("nodes", 5, "rate", 200)
	r.Uses("Redis", "7.0.15")
	r.Rounds("window.nats.n5.p50_ms", []float64{0.51, 0.55, 0.49, 0.6, 0.52})
	r.Set("window.lost", 0)
	r.Highlight("1.2 ms", "p99 to the last of 5 nodes, over NATS")
	r.HighlightZero(0, "revocations that were lost")
	r.HighlightZero(3, "checks answered wrongly")
	r.Heading("The window")
	r.Note("Time from the call of Revoke to the refusal by a check on another node. “Last” is the slowest of them.")
	t := Table{
		Title: "Window, in ms", Columns: []string{"", "p50", "p99", "max", "lost"}, Caption: "Medians of 5 rounds.",
	}
	t.Row("nats, each", 0.512, 1.3, 3.22, 0)
	t.Row("gossip, each", 0.4, 0.9, 2.5, 12)
	r.Table(t)
	lossy := append(draw(900, 1.2, 0.5), make([]float64, 20)...)
	for i := 900; i < len(lossy); i++ {
		lossy[i] = 3000
	}
	all := []Distribution{
		FromValues("nats, last", draw(5000, 0.5, 0.35), 0, 3000),
		FromValues("gossip, last", draw(5000, 0.35, 0.6), 0, 3000), FromValues("a lossy one", lossy, 20, 3000),
	}
	r.Percentiles(Percentiles{
		Title: "Window by percentile", Unit: "ms", Distributions: all, Caption: "Lower is better.",
	})
	var arrivals [][]float64
	for range 300 {
		arrivals = append(arrivals, draw(19, 0.6, 0.5))
	}
	r.Lines(Lines{Title: "Share of nodes that know", Lines: []Line{Spread("gossip, 20 nodes", arrivals)}})
	r.Lines(Lines{Title: "Time of a check by set size", X: Axis{Label: "Entries", Log: true},
		Y: Axis{Label: "Time of a check", Unit: "ns", Log: true}, Lines: []Line{
			{
				Name: "rescind", X: []float64{1e3, 1e4, 1e5, 1e6, 1e7, 1e8}, Y: []float64{20, 25, 40, 60, 90, 110},
				Low: []float64{18, 22, 33, 55, 80, 95}, High: []float64{24, 30, 50, 70, 100, 140}, Points: true,
			},
			{
				Name: "map", X: []float64{1e3, 1e4, 1e5, 1e6, 1e7}, Y: []float64{30, 45, 90, 160, 260}, Points: true,
			},
		}})
	return r
}
