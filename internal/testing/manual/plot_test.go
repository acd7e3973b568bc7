package manual_test

// This file draws the plot of the propagation delay from docs/figures/replicas-20.json.

import (
	"fmt"
	"math"
	"strings"
	"testing"
)

// delayRow is one bar of the plot.
type delayRow struct {
	label   string
	figures string // This is the beginning of the names of the row's figures.
}

// delayRate is how many logouts a second the benchmark makes for each row.
const delayRate = 100

var delayRows = []delayRow{
	{label: "Rescind, gossip", figures: "replicas.n20.gossip."},
	{label: "Rescind, NATS", figures: "replicas.n20.nats."},
	{label: "Redis pub/sub", figures: "replicas.n20.redis."},
}

// delaySegment is one part of a bar. It ends at its figure.
type delaySegment struct{ label, figure, colour string }

var delaySegments = []delaySegment{
	{label: "median", figure: "p50_ms", colour: "#0550ae"},
	{label: "99th percentile", figure: "p99_ms", colour: "#54aeff"},
}

// The plot's layout, in pixels.
const (
	plotWidth  = 840
	axisLeft   = 180
	axisRight  = 790
	firstRow   = 72
	rowHeight  = 46
	barHeight  = 16
	labelWidth = 40 // The middles of two labels are at least this far apart.
	axisMargin = 62 // The labels of the axis and the caption need this much below the last row.
)

// delayPlot draws a run. Its axis is logarithmic, and spans the powers of ten from lowest to highest.
type delayPlot struct {
	run             savedRun
	lowest, highest int
	svg             strings.Builder
}

func TestPerformancePagePlot(t *testing.T) {
	run, err := readRuns(t).newestWith(delayRows[0].figures + "p50_ms")
	if err != nil {
		t.Fatal(err)
	}

	plot := delayPlot{run: run}
	for _, row := range delayRows {
		if err := run.checkTail(row.figures+"p99_ms", delayRate); err != nil {
			t.Fatal(err)
		}
		for _, segment := range delaySegments {
			ms := run.Figures[row.figures+segment.figure]
			if ms <= 0 {
				t.Fatalf("%s lacks the figure %s", run.file, row.figures+segment.figure)
			}
			plot.lowest = min(plot.lowest, int(math.Floor(math.Log10(ms))))
			plot.highest = max(plot.highest, int(math.Ceil(math.Log10(ms))))
		}
	}
	expectFile(t, "docs/pictures/propagation.svg", plot.draw())
}

func (p *delayPlot) draw() string {
	bottom := firstRow + rowHeight*len(delayRows) - barHeight
	height := bottom + axisMargin
	p.printf(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%[1]d" height="%[2]d"`, plotWidth, height)
	p.printf(` font-family="Helvetica, Arial, sans-serif" font-size="14" fill="#1f2328">`)
	p.printf(`<!-- made from docs/figures/%s by plot_test.go -->`, p.run.file)
	p.printf(`<rect width="%d" height="%d" rx="10" fill="#fff"/>`, plotWidth, height)
	p.printf(`<text x="20" y="30" font-weight="bold" font-size="15">Propagation delay among 20 replicas, ms</text>`)

	p.drawLegend()
	p.drawAxis(bottom)
	for i, row := range delayRows {
		p.drawRow(row, firstRow+rowHeight*i)
	}

	const caption = "At %d logouts a second. All replicas share %d cores, without a network. " +
		"The axis is logarithmic."
	p.printf(`<text x="20" y="%d" font-size="13" fill="#57606a">`+caption+`</text>`, height-14,
		delayRate, p.run.Machine.CPUs)
	p.printf(`</svg>`)
	return p.svg.String()
}

func (p *delayPlot) drawLegend() {
	const letterWidth, spacing = 7, 36
	x := 580
	for _, segment := range delaySegments {
		p.printf(`<rect x="%d" y="18" width="14" height="14" fill="%s"/>`, x, segment.colour)
		p.printf(`<text x="%d" y="30">%s</text>`, x+20, segment.label)
		x += letterWidth*len(segment.label) + spacing
	}
}

func (p *delayPlot) drawAxis(bottom int) {
	for power := p.lowest; power <= p.highest; power++ {
		ms := math.Pow10(power)
		p.printf(`<path d="M%d %dV%d" stroke="#d8dee4"/>`, p.x(ms), firstRow-barHeight, bottom)
		p.printf(`<text x="%d" y="%d" text-anchor="middle" fill="#57606a">%s</text>`, p.x(ms), bottom+18, roundFigure(ms))
	}
}

func (p *delayPlot) drawRow(row delayRow, top int) {
	p.printf(`<text x="20" y="%d" font-weight="bold">%s</text>`, top+13, row.label)

	left := axisLeft
	labelAt := 0
	for _, segment := range delaySegments {
		ms := p.run.Figures[row.figures+segment.figure]
		right := p.x(ms)
		p.printf(`<rect x="%d" y="%d" width="%d" height="%d" fill="%s"/>`, left, top, right-left, barHeight, segment.colour)
		labelAt = max(right, labelAt+labelWidth)
		p.printf(`<text x="%d" y="%d" text-anchor="middle" font-size="13">%s</text>`, labelAt, top-4, roundFigure(ms))
		left = right
	}
}

// x returns the position of a time on the axis.
func (p *delayPlot) x(ms float64) int {
	share := (math.Log10(ms) - float64(p.lowest)) / float64(p.highest-p.lowest)
	return axisLeft + int(math.Round(share*(axisRight-axisLeft)))
}

func (p *delayPlot) printf(format string, arguments ...any) {
	fmt.Fprintf(&p.svg, format+"\n", arguments...)
}
