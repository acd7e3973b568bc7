package burst

import (
	"fmt"

	"rescind/bench/internal/report"
)

func (b *benchmark) showTimes() {
	columns := []report.Label{
		{fmt.Sprint("a burst within ", b.within), "spread_ms"},
		{"a burst at once", "once_ms"},
		{"a login", "login_ms"},
		{"a refresh", "refresh_ms"},
	}
	times := report.Grid{
		Title:   "Time in ms",
		Prefix:  "burst.*.",
		Columns: columns,
		Caption: fmt.Sprintf("In a burst, %d clients refresh at one replica. It lasts until the last has its tokens. "+
			"All times include HTTP on loopback, and the server syncs each write.", b.clients),
	}
	for _, c := range b.contenders {
		times.Row(c.name, c.key)
	}
	b.r.Grid(times)
	if b.baseline == "" {
		return
	}

	ratios := report.Grid{
		Title:   "Times as long as in " + b.baseline + ", with the same connections for sessions",
		Prefix:  "burst.*.ratio.",
		Columns: columns,
	}
	for _, p := range pools {
		prefix := "burst." + p.key
		for _, column := range columns {
			name := column[1]
			b.r.Ratio(prefix+".ratio."+name, prefix+".current."+name, prefix+".baseline."+name, report.Lower)
		}
		ratios.Row(p.name, p.key)
	}
	b.r.Grid(ratios)
}

// showCounts returns an error if this source tree has accepted a logged-out token.
func (b *benchmark) showCounts() (broken error) {
	counts := report.Grid{
		Title:  "During all bursts",
		Prefix: "burst.*.",
		Columns: []report.Label{
			{"logouts", "logouts"},
			{"whose token then passed", "leaked"},
			{"that got 503", "busy_logouts"},
			{"refreshes that got 503", "busy_refreshes"},
		},
		Caption: "A user logs out at one of two replicas, and at once presents the access token to the other.",
	}
	for _, c := range b.contenders {
		leaked := c.leaked.Load()
		b.r.Set(c.figure("logouts"), float64(c.logouts.Load()))
		b.r.Set(c.figure("leaked"), float64(leaked))
		b.r.Set(c.figure("busy_logouts"), float64(c.busyLogouts.Load()))
		b.r.Set(c.figure("busy_refreshes"), float64(c.busyRefreshes.Load()))
		counts.Row(c.name, c.key)

		if leaked > 0 && !c.isBaseline {
			broken = fmt.Errorf("%d logged-out tokens have passed with the %s", leaked, c.name)
		}
	}
	b.r.Grid(counts)
	return broken
}
