package compare

// This file has the goals and the tables of bench sessions.

import (
	"fmt"

	"rescind/bench/internal/report"
)

// maxIdleBytes is the growth of the heap for each idle session that still counts as none. Whatever a replica kept for
// a session would hold at least its ID, which has 16 bytes.
const maxIdleBytes = 8

// sessionsGoal bounds the ratio of the times of two operations.
type sessionsGoal struct {
	name     string
	figure   string // The ratio has this name, and that of the CPU times has the suffix "_cpu".
	of, to   string // These are the keys of the dividend and the divisor.
	bound    float64
	isLowest bool // The bound is a minimum, and not a maximum.
}

var sessionsGoals = []sessionsGoal{
	{
		name: "request, times one with the application's token", figure: "request.ratio.own",
		of: "request.rescind", to: "request.own", bound: 1.1,
	},
	{
		name: "request, times as fast as a look-up in the table", figure: "request.ratio.table",
		of: "request.table", to: "request.rescind", bound: 25, isLowest: true,
	},
	{
		name: "login, times the table's", figure: "login.ratio.table",
		of: "login.rescind", to: "login.table", bound: 1.5,
	},
	{
		name: "refresh, times the table's", figure: "refresh.ratio.table",
		of: "refresh.rescind", to: "refresh.table", bound: 1.5,
	},
	{
		name: "list in the large table, times in the small one", figure: "list.ratio.small",
		of: "list.large", to: "list.rescind", bound: 1.3,
	},
	{
		name: "refresh in the large table, times in the small one", figure: "refresh.ratio.small",
		of: "refresh.large", to: "refresh.rescind", bound: 1.3,
	},
}

func (b *sessionsBench) showGoals() {
	table := report.Table{
		Title:   "Goals, with " + dialects[b.kind].name,
		Columns: []string{"", "measured", "goal", "result", "in CPU time"},
		Caption: fmt.Sprintf("The small tables have %d sessions, and the large one has %d. The CPU time is that of "+
			"the replica and the server. The heap is measured across %d logins, and less than %d bytes for each "+
			"count as none.", b.smallRows, b.largeRows, b.idleLogins, maxIdleBytes),
	}
	for _, goal := range sessionsGoals {
		table.Row(b.judge(goal)...)
	}

	further := b.r.Figures[b.figure("request.rescind.allocations")] - b.r.Figures[b.figure("request.own.allocations")]
	table.Row("request, allocations beyond the application's token", further, "none", verdictOf(further <= 0), "")

	idle := b.r.Figures[b.figure("idle.bytes")]
	table.Row("bytes of heap for each idle session", idle, "none", verdictOf(idle < maxIdleBytes), "")
	b.r.Table(table)

	counting := b.figure("login.ratio.counting")
	b.r.Ratio(counting, b.figure("login.rescind.ns"), b.figure("login.counting.ns"), report.Lower)
	b.r.Notef("A login takes %s times as long as one in the table that also reads the user's sessions, as a limit on "+
		"devices must.", b.r.Number(counting))
}

// judge records the ratios of a goal, and returns the cells of its row.
func (b *sessionsBench) judge(goal sessionsGoal) []any {
	better := report.Lower
	relation := "at most"
	if goal.isLowest {
		better = report.Higher
		relation = "at least"
	}

	figure := b.figure(goal.figure)
	b.r.Ratio(figure, b.figure(goal.of+".ns"), b.figure(goal.to+".ns"), better)
	b.r.Ratio(figure+"_cpu", b.figure(goal.of+".cpu_ns"), b.figure(goal.to+".cpu_ns"), better)

	ratio := b.r.Figures[figure]
	isMet := ratio <= goal.bound
	if goal.isLowest {
		isMet = ratio >= goal.bound
	}
	return []any{goal.name, ratio, fmt.Sprint(relation, " ", goal.bound), verdictOf(isMet), b.r.Number(figure + "_cpu")}
}

func verdictOf(isMet bool) string {
	if isMet {
		return "met"
	}
	return "missed"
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
