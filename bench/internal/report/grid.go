package report

import (
	"fmt"
	"slices"
	"strings"
)

// Label pairs a display name with the key that figure names use.
type Label [2]string

// Grid is a table of recorded figures, so it cannot differ from the JSON. A cell shows the figure whose name is Prefix
// plus the column's key, with the row's key in place of "*".
type Grid struct {
	Title, Caption string
	Prefix         string // "compare.*."
	Rows, Columns  []Label
}

// Row appends a row.
func (g *Grid) Row(name, key string) { g.Rows = append(g.Rows, Label{name, key}) }

func (g Grid) figure(row, column Label) string {
	return strings.ReplaceAll(g.Prefix+column[1], "*", row[1])
}

// Grid adds a table of figures. A row that lacks its first figure is left out; other missing figures are dashes.
// The first column also shows the quartiles of its rounds.
func (r *Result) Grid(g Grid) {
	t := Table{Title: g.Title, Caption: g.Caption, Columns: []string{""}}
	for _, column := range g.Columns {
		t.Columns = append(t.Columns, column[0])
	}
	for _, row := range g.Rows {
		cells := []string{row[0]}
		for _, column := range g.Columns {
			cells = append(cells, r.Number(g.figure(row, column)))
		}
		if cells[1] == missing {
			continue
		}
		if s := r.Summary(g.figure(row, g.Columns[0])); s.High > s.Low {
			cells[1] += fmt.Sprintf(" (%s to %s)", Number(s.Low), Number(s.High))
		}
		t.Rows = append(t.Rows, cells)
	}
	r.Table(t)
}

const missing = "-"

// Number returns a figure as text, or a dash if it was not recorded.
func (r *Result) Number(figure string) string {
	if v, entered := r.Figures[figure]; entered {
		return Number(v)
	}
	return missing
}

// Summary is the value of a figure with the lower and upper quartiles of its rounds.
type Summary struct{ Value, Low, High float64 }

// Summary summarizes a figure. The quartiles are 0 if the figure has no rounds.
func (r *Result) Summary(figure string) Summary {
	rounds := slices.Sorted(slices.Values(r.Samples[figure]))
	if len(rounds) == 0 {
		return Summary{Value: r.Figures[figure]}
	}
	outside := (len(rounds) - 1) / 4 // the same number of rounds lies below Low and above High
	return Summary{r.Figures[figure], rounds[outside], rounds[len(rounds)-1-outside]}
}

// List adds a table of figures that were measured once. The returned function records the figure prefix+figure and
// appends its row.
func (r *Result) List(title, prefix string) func(label, figure string, value float64) {
	t := &Table{Title: title, Columns: []string{"", "value"}}
	r.Add(Block{Table: t})
	return func(label, figure string, value float64) { t.Row(label, r.Set(prefix+figure, value)) }
}
