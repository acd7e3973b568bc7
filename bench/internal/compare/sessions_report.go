package compare

// This file has the tables of bench sessions.

import (
	"fmt"

	"rescind/bench/internal/report"
)

// sessionsRatio divides the times of two operations.
type sessionsRatio struct {
	name   string
	figure string // The ratio has this name, and that of the CPU times has the suffix "_cpu".
	of, to string // These are the keys of the dividend and the divisor.
	better report.Better
}

var sessionsRatios = []sessionsRatio{
	{
		name: "request, times one with the application's token", figure: "request.ratio.own",
		of: "request.rescind", to: "request.own", better: report.Lower,
	},
	{
		name: "request, times as fast as a look-up in the table", figure: "request.ratio.table",
		of: "request.table", to: "request.rescind", better: report.Higher,
	},
	{
		name: "login, times the table's", figure: "login.ratio.table",
		of: "login.rescind", to: "login.table", better: report.Lower,
	},
	{
		name: "login, times the table's if that also reads the user's sessions", figure: "login.ratio.counting",
		of: "login.rescind", to: "login.counting", better: report.Lower,
	},
	{
		name: "refresh, times the table's", figure: "refresh.ratio.table",
		of: "refresh.rescind", to: "refresh.table", better: report.Lower,
	},
	{
		name: "list in the large table, times in the small one", figure: "list.ratio.small",
		of: "list.large", to: "list.rescind", better: report.Lower,
	},
	{
		name: "refresh in the large table, times in the small one", figure: "refresh.ratio.small",
		of: "refresh.large", to: "refresh.rescind", better: report.Lower,
	},
}

func (b *sessionsBench) showRatios() {
	grid := report.Grid{
		Title:   "Ratios, with " + dialects[b.kind].name,
		Prefix:  b.figure("*"),
		Columns: []report.Label{{"in time", ""}, {"in CPU time", "_cpu"}},
		Caption: fmt.Sprintf("The small tables have %d sessions, and the large one has %d. The CPU time is that of "+
			"the replica and the server. A limit on devices must read the user's sessions.", b.smallRows, b.largeRows),
	}
	for _, ratio := range sessionsRatios {
		figure := b.figure(ratio.figure)
		b.r.Ratio(figure, b.figure(ratio.of+".ns"), b.figure(ratio.to+".ns"), ratio.better)
		b.r.Ratio(figure+"_cpu", b.figure(ratio.of+".cpu_ns"), b.figure(ratio.to+".cpu_ns"), ratio.better)
		grid.Row(ratio.name, ratio.figure)
	}
	b.r.Grid(grid)

	b.r.Notef("Across %d logins, the replica's heap changed by %s bytes for each idle session.",
		b.idleLogins, b.r.Number(b.figure("idle.bytes")))
}

func (b *sessionsBench) showOperations(operations []operation) {
	grid := report.Grid{
		Title:  "The cost of one call",
		Prefix: b.figure("*."),
		Columns: []report.Label{
			{"ns", "ns"}, {"CPU ns", "cpu_ns"}, {"of which in the replica", "replica_cpu_ns"},
			{"allocations", "allocations"}, {"statements", "statements"},
		},
		Caption: "One caller makes one call at a time, and the server syncs each write. A request is the middleware " +
			"and a handler that reads the claims. All tokens are HS256. The hand-written table has prepared " +
			"statements and hashed refresh tokens, and uses golang-jwt. It has no limit on devices, and does not " +
			"recognise a retry or a theft.",
	}
	for _, op := range operations {
		grid.Row(op.name, op.key)
	}
	b.r.Grid(grid)
}
