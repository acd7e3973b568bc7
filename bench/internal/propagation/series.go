package propagation

import (
	"math"
	"math/bits"
	"slices"
	"time"

	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// Series holds all rounds of one subject.
type Series struct {
	Name   string // the display name
	Prefix string // of its figures: "window.nats.n5."
	Rounds []*Round
}

// To selects which arrivals of a message are counted.
type To string

// ToEach counts the arrival at every other node. ToLast counts only the slowest arrival, which is what matters for
// security.
const ToEach, ToLast To = "each", "last"

// Distribution returns the delays of all rounds in ms. A message that never arrived counts with the timeout.
func (s Series) Distribution(which To) report.Distribution {
	var values []float64
	lost, limit := int64(0), measure.Millis(s.Rounds[0].Timeout)
	for _, c := range s.Rounds {
		for _, t := range c.Trips {
			delays := s.delays(t)
			if which == ToLast && len(delays) > 0 {
				delays = []float64{slices.Max(delays)}
			}
			for _, ms := range delays {
				if math.IsInf(ms, 1) {
					lost++
				}
				values = append(values, min(ms, limit))
			}
		}
	}
	return report.FromValues(s.Name, values, lost, limit)
}

// delays returns the delay in ms to each other node, or infinity if the message never arrived. The delays are
// rounded up to eleven significant bits, which limits the size of a plot.
func (s Series) delays(t Trip) (ms []float64) {
	for to, took := range t.Took {
		switch {
		case to == t.From:
		case took == 0:
			ms = append(ms, math.Inf(1))
		default:
			ms = append(ms, measure.Millis(took|(1<<bits.Len64(uint64(took)>>11)-1)))
		}
	}
	return ms
}

// Between returns the messages from one node to one other.
func (s Series) Between(from, to int) Series {
	pair := &Round{Timeout: s.Rounds[0].Timeout}
	for _, c := range s.Rounds {
		for _, t := range c.Trips {
			if t.From == from {
				pair.Trips = append(pair.Trips, Trip{Took: []time.Duration{0, t.Took[to]}})
			}
		}
	}
	return Series{Rounds: []*Round{pair}}
}

// Lost counts the arrivals that never came.
func (s Series) Lost() int { return int(s.Distribution(ToEach).Lost) }

// ByRound returns the distribution of each round.
func (s Series) ByRound(which To) (all []report.Distribution) {
	for _, c := range s.Rounds {
		all = append(all, Series{Rounds: []*Round{c}}.Distribution(which))
	}
	return all
}

// Spread returns the line that shows how fast the other nodes receive a message.
func (s Series) Spread() report.Line {
	var arrivals [][]float64
	for _, c := range s.Rounds {
		for _, t := range c.Trips {
			arrivals = append(arrivals, s.delays(t))
		}
	}
	return report.Spread(s.Name, arrivals)
}

// Percentile is a quantile, from 0 to 1, and its name in figures.
type Percentile struct {
	Name  string
	Share float64
}

// The percentiles of every window.
var (
	P50         = Percentile{"p50", 0.5}
	P99         = Percentile{"p99", 0.99}
	Max         = Percentile{"max", 1}
	Percentiles = []Percentile{P50, {"p90", 0.9}, P99, {"p999", 0.999}, {"p9999", 0.9999}, Max}
)

// Meaningful reports whether q is the maximum, or at least one sample lies above it.
func (q Percentile) Meaningful(d report.Distribution) bool {
	return q.Share == 1 || float64(d.Total())*(1-q.Share) > 1-1e-9
}

// Of returns the percentile of each distribution.
func (q Percentile) Of(all ...report.Distribution) (values []float64) {
	for _, d := range all {
		v, _ := d.At(q.Share)
		values = append(values, v)
	}
	return values
}

// Figure returns the name of a figure. Without "each" it is that of the slowest node.
func (s Series) Figure(which To, name string) string {
	if which == ToEach {
		return s.Prefix + "each." + name
	}
	return s.Prefix + name
}

// Record records the percentiles as figures. A percentile is recorded per round if one round has enough samples.
// Otherwise it is recorded once if all rounds together have enough, as the maximum always is.
func (s Series) Record(r *report.Result) {
	for _, which := range []To{ToEach, ToLast} {
		all, rounds := s.Distribution(which), s.ByRound(which)
		for _, q := range Percentiles {
			if figure := s.Figure(which, q.Name+"_ms"); q.Share < 1 && q.Meaningful(rounds[0]) {
				r.Rounds(figure, q.Of(rounds...))
			} else if q.Meaningful(all) {
				r.Set(figure, q.Of(all)[0])
			}
		}
	}
}

// delayTable lists the percentiles of subjects.
func delayTable(title string, subjects []Series, which ...To) report.Table {
	t := report.Table{
		Title:   title,
		Columns: []string{"", "to", "p50", "p90", "p99", "p99.9", "p99.99", "max", "samples", "lost"},
		Caption: "All rounds together. “Each” counts every other node, “last” the slowest of them: until then the " +
			"token still worked somewhere. A dash means too few samples. After ≥ the sample never arrived, and " +
			"counts with the time that it was given.",
	}
	for _, s := range subjects {
		for _, to := range which {
			d, row := s.Distribution(to), []any{s.Name, to}
			for _, q := range Percentiles {
				row = append(row, q.Text(d))
			}
			t.Row(append(row, d.Total(), d.Lost)...)
		}
	}
	return t
}

// Text formats the percentile for a table.
func (q Percentile) Text(d report.Distribution) string {
	switch v, lost := d.At(q.Share); {
	case lost:
		return "≥ " + report.Number(v)
	case d.Total() == 0 || !q.Meaningful(d):
		return "-"
	default:
		return report.Number(v)
	}
}
