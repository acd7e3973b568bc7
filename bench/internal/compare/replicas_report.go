package compare

import (
	"fmt"
	"slices"
	"strings"

	"rescind/bench/internal/report"
)

var logoutColumns = []report.Label{
	{"last replica p50", "p50_ms"}, {"p99", "p99_ms"}, {"acknowledged p50", "acknowledged_ms"},
	{"logouts", "calls"}, {"failed", "failed"}, {"lost", "lost"},
}

func (b *replicasBench) show() {
	if b.next > 0 {
		b.showNext()
	}
	if b.rounds > 0 {
		b.showRounds()
		b.showRatios()
	}
	if b.lossy > 0 {
		b.r.Grid(b.bySystem(report.Grid{
			Title:  fmt.Sprintf("1 %% of packets are lost among %d replicas, in ms", b.lossyReplicas()),
			Prefix: b.lossyPrefix() + "*.", Columns: logoutColumns,
			Caption: fmt.Sprintf("nftables drops the packets. Each system takes %d logouts a second.", lossyRate),
		}))
	}
	if b.kill {
		b.r.Grid(b.bySystem(report.Grid{
			Title: fmt.Sprintf("One process is killed, with %d replicas", b.sizes[0]), Prefix: "replicas.kill.*.",
			Columns: []report.Label{
				{"calls", "calls"}, {"acknowledged but lost", "lost"}, {"failed", "failed"},
				{"slowest call after the kill, ms", "slowest_ms"},
			},
			Caption: "The first half of the calls enter at one replica. Then that replica gets SIGKILL, or the server " +
				"in the case of Redis, and the second half enter at the other replicas. Nothing is restarted, and no " +
				"Sentinel promotes the second Redis. A logout is lost if a living replica accepts its token.",
		}))
	}
	if b.records > 0 {
		b.r.Grid(b.bySystem(report.Grid{
			Title:  "Joining a list of " + report.Number(float64(b.records)) + " revocations",
			Prefix: "replicas.join.*.",
			Columns: []report.Label{
				{"one replica, s", "one_s"}, {fmt.Sprint(b.joining, " at once, s"), "many_s"},
				{"p99 of checks before, ms", "calm.p99_ms"}, {"and meanwhile", "during.p99_ms"},
			},
			Caption: "A join lasts from the start of the process until it is ready; a process without a list takes " +
				b.r.Number("replicas.bare.startup_s") + " s, and as many at once take " + b.r.Number("replicas.bare.many_s") +
				" s. A running replica checks 1,000 tokens a second. A check counts from when it was due, so it " +
				"includes the wait for a processor that the starting processes hold.",
		}))
	}
	b.r.Heading("Setup")
	b.r.Note("Each replica is a process. All share this machine's processors, and no real network lies between them.")
	for _, s := range b.systems {
		b.r.Notef("%s: %s.", s.name, s.setup)
	}
}

var medianColumns = []string{
	"p50_ms", "acknowledged_ms", "idle.acknowledged_ms", "busy.acknowledged_ms", "idle.request_ms",
}

// showGrid shows a grid, and then its medians in round trips.
func (b *replicasBench) showGrid(g report.Grid) {
	b.r.Grid(g)

	var medians []report.Label
	for _, column := range g.Columns {
		if slices.Contains(medianColumns, column[1]) {
			medians = append(medians, report.Label{strings.Replace(column[0], " ms", "", 1), column[1]})
		}
	}
	g.Columns = medians
	b.r.InRoundTrips(g)
}

func (b *replicasBench) bySystem(g report.Grid) report.Grid {
	for _, s := range b.systems {
		g.Row(s.name, s.key)
	}
	return g
}

func (b *replicasBench) showNext() {
	grid := b.nextGrid("replicas.next.*.")
	grid.Caption += " Client-side caching uses rueidis."
	for _, s := range b.appSystems() {
		grid.Row(s.name, s.key)
	}
	b.showGrid(grid)
}

func (b *replicasBench) nextGrid(prefix string) report.Grid {
	return report.Grid{
		Title: "Requests that pass right after a logout's 200", Prefix: prefix,
		Columns: []report.Label{
			{"idle, %", "idle.passed_percent"}, {"one replica busy, %", "busy.passed_percent"},
			{"logout p50 ms, idle", "idle.acknowledged_ms"}, {"and busy", "busy.acknowledged_ms"},
			{"request p50 ms, idle", "idle.request_ms"},
		},
		Caption: fmt.Sprintf("%d replicas serve the README's application over HTTP. Each of %d users visits them all, "+
			"logs out at one, and at once asks the others. A busy replica also serves %d clients with %v of work for "+
			"each request.", appReplicas, b.next, busyClients, busyWork),
	}
}

func (b *replicasBench) showRounds() {
	delays := report.Grid{
		Title: fmt.Sprintf("Delay and CPU time for each of %d logouts a second, in ms", b.rate), Prefix: "*",
		Columns: slices.Concat(logoutColumns, []report.Label{{"CPU of all processes", "cpu_ms"}}),
		Caption: fmt.Sprintf("Delays count from the time when a call was due. A logout that fails or takes longer "+
			"than %v is recorded as that. CPU time includes what the processes would use while idle. A p99 pools all "+
			"rounds, and is unreliable with fewer than %d logouts.", delayTimeout, tailLogouts),
	}
	idle := report.Grid{
		Title: "An idle replica with an empty list", Prefix: "*",
		Columns: []report.Label{
			{"% of a core", "idle_percent_cpu"}, {"resident MB", "resident_mb"}, {"above a bare replica", "above_bare_mb"},
		},
		Caption: "A bare replica is the same program without a list, so it has already paid for the packages' start-up.",
	}
	plot := report.Lines{
		Title: "Time until the last replica refuses the token, p50",
		X:     report.Axis{Label: "replicas"}, Y: report.Axis{Label: "delay", Unit: "ms", Log: true},
	}
	for _, n := range b.sizes {
		for _, s := range b.systems {
			name, prefix := fmt.Sprintf("%d replicas: %s", n, s.name), roundPrefix(n, s.key)
			delays.Row(name, prefix)
			idle.Row(name, prefix)
			plot.Add(s.name, float64(n), b.r.Figures[prefix+"p50_ms"]).Dashed = !s.isRescind()
		}
	}
	b.showGrid(delays)
	b.r.Lines(plot)
	b.r.Grid(idle)
}

// showRatios divides Rescind's figures by those of Redis, and of gossip alone. The ratios of the recommended transports
// to Redis also get names without the transport.
func (b *replicasBench) showRatios() {
	ratios := []struct{ label, name, figure, other string }{
		{"p50, to Redis", "ratio_p50", "p50_ms", "redis"},
		{"p99, to Redis", "ratio_p99", "p99_ms", "redis"},
		{"acknowledged, to replicated Redis", "ratio_ack", "acknowledged_ms", "redis_replicated"},
		{"CPU, to Redis", "ratio_cpu", "cpu_ms", "redis"},
		{"p50, to gossip", "ratio_p50", "p50_ms", recommended},
	}
	grid := report.Grid{
		Title: "Ratios", Prefix: "*",
		Caption: "Ratios are taken within a round, except at p99. Below 1, the system does better than the other.",
	}
	for _, ratio := range ratios {
		grid.Columns = append(grid.Columns, report.Label{ratio.label, ratio.name + "." + ratio.other})
	}
	for _, n := range b.sizes {
		for _, s := range b.systems {
			if s.isRedis {
				continue
			}
			ours := roundPrefix(n, s.key)
			grid.Row(fmt.Sprintf("%d replicas: %s", n, s.name), ours)
			for _, ratio := range ratios {
				if ratio.other == s.key {
					continue
				}
				name, theirs := ratio.name+"."+ratio.other, roundPrefix(n, ratio.other)+ratio.figure
				b.r.Ratio(ours+name, ours+ratio.figure, theirs, report.Lower)
				if s.key == recommended {
					b.r.Ratio(fmt.Sprintf("replicas.n%d.%s", n, name), ours+ratio.figure, theirs, report.Lower)
				}
			}
		}
	}
	first, last := b.systems[0], b.systems[len(b.systems)-1]
	if !first.isRedis && last.isRedis || first.key == recommended && len(b.systems) > 1 {
		b.r.Grid(grid)
	}
}
