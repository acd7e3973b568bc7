package manual_test

// This file draws the plot of round trips from the runs docs/figures/network-20*.json.

import (
	"fmt"
	"math"
	"strings"
	"testing"
)

// networkRow is one bar of the plot.
type networkRow struct {
	group, label string
	figure       string  // This is the figure's name, without networkPrefix.
	limit        float64 // No design with the row's links can take fewer round trips.
}

const networkPrefix = "rtt20.replicas."

var networkRows = []networkRow{
	{group: "a request", label: "Rescind", figure: "database.next.sql.idle.request_round_trips"},
	{label: "Redis look-up", figure: "next.redis.idle.request_round_trips", limit: 1},
	{label: "blacklist table", figure: "database.next.blacklist.idle.request_round_trips", limit: 1},

	{group: "propagation", label: "Rescind, gossip", figure: "n5.gossip.p50_round_trips", limit: 0.5},
	{label: "Rescind, NATS", figure: "n5.nats.p50_round_trips", limit: 1},
	{label: "Redis pub/sub", figure: "n5.redis.p50_round_trips", limit: 1},

	{group: "a logout", label: "Rescind, in memory", figure: "n5.gossip.acknowledged_round_trips", limit: 1},
	{label: "Rescind, PostgreSQL", figure: "database.logout.sql.p50_round_trips", limit: 1},
	{label: "Rescind, MariaDB", figure: "n5.mariadb.acknowledged_round_trips", limit: 1},
	{label: "Redis pub/sub", figure: "n5.redis.acknowledged_round_trips", limit: 1},
}

// The plot's layout, in pixels, where it differs from that of the propagation delay.
const (
	networkLabelLeft = 120
	networkAxisLeft  = 280
	networkRowHeight = 28
)

// networkPlot has a linear axis from 0 to highest round trips.
type networkPlot struct {
	highest float64
	svg     strings.Builder
}

func TestPerformancePageNetworkPlot(t *testing.T) {
	runs := readRuns(t)
	var plot networkPlot
	trips := make([]float64, len(networkRows))
	for i, row := range networkRows {
		run, err := runs.newestWith(networkPrefix + row.figure)
		if err != nil {
			t.Fatal(err)
		}
		trips[i] = run.Figures[networkPrefix+row.figure]
		plot.highest = max(plot.highest, math.Ceil(trips[i]))
	}
	expectFile(t, "docs/pictures/round-trips.svg", plot.draw(trips))
}

func (p *networkPlot) draw(trips []float64) string {
	bottom := firstRow + networkRowHeight*len(networkRows)
	height := bottom + axisMargin
	p.printf(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%[1]d" height="%[2]d"`, plotWidth, height)
	p.printf(` font-family="Helvetica, Arial, sans-serif" font-size="14" fill="#1f2328">`)
	p.printf(`<!-- made from the runs in docs/figures by plot_network_test.go -->`)
	p.printf(`<rect width="%d" height="%d" rx="10" fill="#fff"/>`, plotWidth, height)
	p.printf(`<text x="20" y="30" font-weight="bold" font-size="15">Medians among five replicas, in round trips</text>`)

	for tick := 0.0; tick <= p.highest; tick++ {
		p.printf(`<path d="M%d %dV%d" stroke="#d8dee4"/>`, p.x(tick), firstRow-barHeight, bottom)
		p.printf(`<text x="%d" y="%d" text-anchor="middle" fill="#57606a">%g</text>`, p.x(tick), bottom+18, tick)
	}
	for i, row := range networkRows {
		p.drawRow(row, trips[i], firstRow+networkRowHeight*i)
	}

	const caption = "The network is simulated, with a round trip of 20 ms. A black mark is the limit. " +
		"Propagation and logout are at 50 logouts a second."
	p.printf(`<text x="20" y="%d" font-size="13" fill="#57606a">%s</text>`, height-14, caption)
	p.printf(`</svg>`)
	return p.svg.String()
}

func (p *networkPlot) drawRow(row networkRow, trips float64, top int) {
	if row.group != "" {
		p.printf(`<text x="20" y="%d" font-weight="bold">%s</text>`, top+13, row.group)
	}
	p.printf(`<text x="%d" y="%d">%s</text>`, networkLabelLeft, top+13, row.label)

	colour := "#afb8c1"
	if strings.HasPrefix(row.label, "Rescind") {
		colour = "#54aeff"
	}
	width := p.x(trips) - networkAxisLeft
	p.printf(`<rect x="%d" y="%d" width="%d" height="%d" fill="%s"/>`, networkAxisLeft, top, width, barHeight, colour)
	p.printf(`<path d="M%d %dv%d" stroke="#1f2328" stroke-width="2"/>`, p.x(row.limit), top-3, barHeight+6)
	p.printf(`<text x="%d" y="%d" font-size="13">%s</text>`, p.x(trips)+6, top+13, roundFigure(trips))
}

// x returns the position of a number of round trips on the axis.
func (p *networkPlot) x(trips float64) int {
	return networkAxisLeft + int(math.Round(trips/p.highest*(axisRight-networkAxisLeft)))
}

func (p *networkPlot) printf(format string, arguments ...any) {
	fmt.Fprintf(&p.svg, format+"\n", arguments...)
}
