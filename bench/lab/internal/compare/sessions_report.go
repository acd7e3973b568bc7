package compare

// This file has the table of lab sessions.

import (
	"rescind/bench/internal/report"
)

func (b *sessionsBench) showOperations(operations []operation) {
	grid := report.Grid{
		Title:   "The cost of one call",
		Prefix:  sessionsPrefix + "*.",
		Columns: []report.Label{{"ns", "ns"}},
		Caption: "One caller makes one call at a time, and the server syncs each write. A request is the middleware " +
			"and a handler that reads the claims. All tokens are HS256. The hand-written table has prepared " +
			"statements and hashed refresh tokens, and uses golang-jwt. It has no limit on devices, and does not " +
			"recognise a retry or a theft.",
	}
	for _, op := range operations {
		grid.Row(op.name, op.key)
	}
	b.r.Grid(grid)

	ratio := sessionsPrefix + "request.ratio.table"
	b.r.Ratio(ratio, sessionsPrefix+"request.table.ns", sessionsPrefix+"request.rescind.ns")
	b.r.Notef("A request with a look-up in the table takes %s times as long as Rescind's.", b.r.Number(ratio))
}
