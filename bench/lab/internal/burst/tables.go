package burst

import (
	"fmt"

	"rescind/bench/internal/report"
)

func (b *benchmark) showTimes() {
	columns := []report.Label{
		{fmt.Sprint("a burst within ", b.within), "spread_ms"},
		{"a burst at once", "once_ms"},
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
}

// showCounts returns an error if a replica has accepted a logged-out token.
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

		if leaked > 0 {
			broken = fmt.Errorf("%d logged-out tokens have passed with the %s", leaked, c.name)
		}
	}
	b.r.Grid(counts)
	return broken
}
