package report

import "slices"

// Axis names what one axis shows. Its label reads "Label, Unit".
type Axis struct {
	Label string `json:"label"`
	Unit  string `json:"unit,omitempty"`
	Log   bool   `json:"log,omitempty"`   // A logarithmic axis omits values of 0 and below.
	Whole bool   `json:"whole,omitempty"` // The axis counts something, so it marks only whole numbers.
}

// Percentiles shows latency by percentile. 90 %, 99 % and 99.9 % are evenly spaced, and the latency axis is logarithmic
// too.
type Percentiles struct {
	Title         string         `json:"title"`
	Caption       string         `json:"caption,omitempty"` // The page shows this text below the plot.
	Unit          string         `json:"unit"`
	Distributions []Distribution `json:"distributions"`
}

// Lines shows one or more lines.
type Lines struct {
	Title   string `json:"title"`
	Caption string `json:"caption,omitempty"`
	X       Axis   `json:"x"`
	Y       Axis   `json:"y"`
	Lines   []Line `json:"lines"`
}

// Add appends a point to the line with that name. It creates the line if there is none.
func (p *Lines) Add(name string, x, y float64) {
	i := slices.IndexFunc(p.Lines, func(l Line) bool { return l.Name == name })
	if i < 0 {
		i, p.Lines = len(p.Lines), append(p.Lines, Line{Name: name, Points: true})
	}
	l := &p.Lines[i]
	l.X, l.Y = append(l.X, x), append(l.Y, y)
}

// Line is a series of points with X ascending.
type Line struct {
	Name string    `json:"name"`
	X    []float64 `json:"x"`
	Y    []float64 `json:"y"`

	// Low and High are the edges of an optional band. If set, they are as long as X.
	Low  []float64 `json:"low,omitempty"`
	High []float64 `json:"high,omitempty"`

	Points bool `json:"points,omitempty"` // marks where the values are
	Steps  bool `json:"steps,omitempty"`  // each value holds until the next
}
