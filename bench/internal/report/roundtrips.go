package report

import "strings"

// These figures describe the network of a run with --round-trip. On loopback, there is no measured one.
const (
	AskedRoundTrip    = "round_trip.asked_ms"
	MeasuredRoundTrip = "round_trip.measured_ms"
)

// InRoundTrips records the figures of a grid, which must be in ms, also in round trips, and adds a table of those. In
// their names, "round_trips" replaces "ms". It does nothing unless the run has measured a round trip.
func (r *Result) InRoundTrips(times Grid) {
	roundTrip, isMeasured := r.Figures[MeasuredRoundTrip]
	if !isMeasured || len(times.Columns) == 0 {
		return
	}

	rename := func(name string) string { return strings.TrimSuffix(name, "ms") + "round_trips" }
	trips := Grid{Title: "In round trips of " + Number(roundTrip) + " ms", Prefix: times.Prefix, Rows: times.Rows}
	for _, column := range times.Columns {
		trips.Columns = append(trips.Columns, Label{column[0], rename(column[1])})
		for _, row := range times.Rows {
			figure := times.figure(row, column)
			if ms, exists := r.Figures[figure]; exists {
				r.Set(rename(figure), ms/roundTrip)
			}
			for _, ms := range r.Samples[figure] {
				r.Sample(rename(figure), ms/roundTrip)
			}
		}
	}
	r.Grid(trips)
}
