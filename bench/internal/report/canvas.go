package report

import (
	"bytes"
	"fmt"
	"html/template"
	"regexp"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgsvg"
)

// size holds the dimensions of a drawing.
type size struct {
	width, height vg.Length
	fontSize      vg.Length
	xLabels       int // This many tick labels fit on the horizontal axis.
}

// yLabels is how many tick labels fit on the vertical axis, at either size.
const yLabels = 6

// Each plot is drawn twice, because text that shrinks with the plot is unreadable on a phone. The style sheet shows the
// drawing that fits the screen.
var (
	wide   = size{width: 760, height: 360, fontSize: 12.5, xLabels: 9}
	narrow = size{width: 350, height: 290, fontSize: 11.5, xLabels: 4}
)

// chart is a plot as the page shows it.
type chart struct {
	Title, Caption string
	Legend         []legendKey
	Wide, Narrow   template.HTML
	Empty          bool // Empty is set if there is nothing to draw.
}

// legendKey explains one line or one colour.
type legendKey struct {
	Name   string
	Colour template.CSS
	Dashed bool
}

// keyOf returns the legend's entry for the i-th series.
func keyOf(i int, name string) legendKey {
	colour := "var(" + variable(seriesInk(i)) + ")"
	// #nosec G203 -- the colour is built from constants
	return legendKey{Name: name, Colour: template.CSS(colour), Dashed: i >= seriesColours}
}

// picture builds a plot for one size. It returns nil if there is nothing to draw.
type picture func(s size) *plot.Plot

// draw returns c with both drawings of a picture.
func (c chart) draw(build picture) (chart, error) {
	widePlot, narrowPlot := build(wide), build(narrow)
	if widePlot == nil || narrowPlot == nil {
		c.Empty = true
		return c, nil
	}

	var err error
	c.Wide, err = c.render(widePlot, wide)
	if err != nil {
		return c, err
	}
	c.Narrow, err = c.render(narrowPlot, narrow)
	return c, err
}

var (
	svgStart   = regexp.MustCompile(`(?s)^.*?<svg[^>]*>`)
	fontStyles = regexp.MustCompile(`font-(family|variant|weight|style):[^;"]*;?`)
)

// render returns the plot as an SVG element for use within a page.
func (c chart) render(p *plot.Plot, s size) (template.HTML, error) {
	// The outermost tick labels extend beyond the plot, so they need margins. A vertical axis provides the left one.
	var left vg.Length
	if p.Y.Label.Text == "" {
		left = s.fontSize
	}
	right := 2 * s.fontSize
	top := s.fontSize / 2

	canvas := vgsvg.New(s.width, s.height)
	area := draw.Crop(draw.New(canvas), left, -right, 0, -top)
	p.Draw(area)

	var document bytes.Buffer
	if _, err := canvas.WriteTo(&document); err != nil {
		return "", fmt.Errorf("draw %q: %w", c.Title, err)
	}
	return inlineSVG(document.Bytes(), s, c.Title), nil
}

// inlineSVG converts an SVG document into an element that scales with the page, and has the page's font and colours.
func inlineSVG(document []byte, s size, title string) template.HTML {
	svg := fontStyles.ReplaceAll(document, nil)
	svg = themed(svg)

	startTag := fmt.Sprintf(`<svg viewBox="0 0 %.0f %.0f" role="img" aria-label="%s">`,
		float64(s.width), float64(s.height), template.HTMLEscapeString(title))
	svg = svgStart.ReplaceAll(svg, []byte(startTag))

	return template.HTML(svg) // #nosec G203 -- gonum escapes the text in its drawings
}

// newPlot returns an empty plot with axes, ticks and a grid.
func newPlot(x, y Axis, s size) *plot.Plot {
	p := plot.New()
	p.BackgroundColor = nil

	styleAxis(&p.X, s.fontSize)
	styleAxis(&p.Y, s.fontSize)
	x.applyTo(&p.X, s.xLabels)
	y.applyTo(&p.Y, yLabels)

	gridLine := draw.LineStyle{Color: solid(inkGrid), Width: 0.6}
	p.Add(&plotter.Grid{Vertical: gridLine, Horizontal: gridLine})
	return p
}

// styleAxis sets the colours, fonts and spacing of an axis.
func styleAxis(axis *plot.Axis, fontSize vg.Length) {
	axis.Color = solid(inkGrid)
	axis.Width = 1
	axis.Padding = 2

	axis.Label.TextStyle = alignedLike(textStyle(inkMuted, fontSize), axis.Label.TextStyle)
	axis.Label.Padding = 4

	axis.Tick.Color = solid(inkGrid)
	axis.Tick.Width = 1
	axis.Tick.Length = 4
	axis.Tick.Label = alignedLike(textStyle(inkText, fontSize), axis.Tick.Label)
}

// applyTo sets the label, the scale and the ticks of a plot's axis, which has space for maxLabels tick labels.
func (a Axis) applyTo(axis *plot.Axis, maxLabels int) {
	axis.Label.Text = a.String()

	switch {
	case a.Log:
		axis.Scale = plot.LogScale{}
		axis.Tick.Marker = logTicks(maxLabels)
	case a.Whole:
		axis.Tick.Marker = wholeTicks(maxLabels)
	default:
		axis.Tick.Marker = linearTicks(maxLabels)
	}
}

// String returns the axis's label with its unit.
func (a Axis) String() string {
	if a.Unit == "" {
		return a.Label
	}
	return a.Label + ", " + a.Unit
}

// alignedLike returns style with the alignment and rotation of model.
func alignedLike(style, model text.Style) text.Style {
	style.XAlign = model.XAlign
	style.YAlign = model.YAlign
	style.Rotation = model.Rotation
	return style
}

// textStyle returns the style of text in a plot. Its typeface serves only the layout, because inlineSVG removes it.
func textStyle(colour uint8, fontSize vg.Length) text.Style {
	sans := font.Font{Typeface: "Liberation", Variant: "Sans"}
	return text.Style{
		Color:   solid(colour),
		Font:    font.From(sans, fontSize),
		Handler: plot.DefaultTextHandler,
	}
}

// stroke returns the line style of the i-th series. A series that repeats a colour is always dashed.
func stroke(i int, dashed bool) draw.LineStyle {
	s := draw.LineStyle{Color: solid(seriesInk(i)), Width: 1.8}
	if dashed || i >= seriesColours {
		s.Dashes = []vg.Length{5, 3}
	}
	return s
}
