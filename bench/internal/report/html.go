package report

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"maps"
	"slices"
	"strings"
)

var (
	//go:embed page.html
	pageText string

	//go:embed page.css
	pageStyle string

	page = template.Must(template.New("page").Funcs(template.FuncMap{"number": Number}).Parse(pageText))
)

// WriteHTML writes a page that needs no other file and no network, and holds no script.
func WriteHTML(w io.Writer, r *Result) error {
	v, err := viewOf(r)
	if err != nil {
		return err
	}
	return page.Execute(w, v)
}

// pageView is what the template shows.
type pageView struct {
	*Result
	Style    template.CSS
	Parts    []part
	About    []Fact // the machine and the versions
	Chosen   []Fact // the settings
	Measured []measuredFigure
}

// HasFailed reports whether the conclusion is a failure.
func (v pageView) HasFailed() bool { return strings.HasPrefix(v.Conclusion, failedPrefix) }

// part is a block whose plot, if it has one, has been drawn.
type part struct {
	Heading, Note string
	Table         *Table
	Chart         *chart
}

// measuredFigure is one line of the table of all figures.
type measuredFigure struct {
	Name string
	Summary
	Rounds int
}

func viewOf(r *Result) (pageView, error) {
	s := pageView{Result: r, About: r.facts(), Style: template.CSS(pageStyle)} // #nosec G203 -- a constant
	for _, name := range slices.Sorted(maps.Keys(r.Setting)) {
		s.Chosen = append(s.Chosen, Fact{name, fmt.Sprint(r.Setting[name])})
	}
	for _, b := range r.Blocks {
		p := part{Heading: b.Heading, Note: b.Note, Table: b.Table}
		if d := b.drawable(); d != nil {
			c, err := d.chart()
			if err != nil {
				return s, err
			}
			p.Chart = &c
		}
		s.Parts = append(s.Parts, p)
	}
	for _, name := range slices.Sorted(maps.Keys(r.Figures)) {
		s.Measured = append(s.Measured, measuredFigure{name, r.Summary(name), len(r.Samples[name])})
	}
	return s, nil
}

// drawable is a plot.
type drawable interface{ chart() (chart, error) }

// drawable returns the block's plot, or nil.
func (b Block) drawable() drawable {
	switch {
	case b.Percentiles != nil:
		return b.Percentiles
	case b.Lines != nil:
		return b.Lines
	}
	return nil
}

// facts lists the machine and the software versions of a run. It leaves out what is unknown.
func (r *Result) facts() (facts []Fact) {
	add := func(name, value string) {
		if value != "" {
			facts = append(facts, Fact{name, value})
		}
	}
	m := r.Machine
	add("Processor", strings.TrimSpace(fmt.Sprintf("%s (%d usable, %s)", m.CPU, m.CPUs, m.Arch)))
	if m.Memory > 0 {
		add("Memory", fmt.Sprintf("%.1f GiB", m.Memory/(1<<30)))
	}
	add("System", strings.TrimSpace(m.OS+" "+m.Kernel))
	if m.Load >= 0 {
		add("Load before", fmt.Sprintf("%.2f", m.Load))
	}
	add("Go", m.Go)
	add("Rescind", r.Version)
	for _, v := range r.Modules {
		add(v.Name, v.Version)
	}
	return facts
}

// numeric reports whether a cell is right-aligned.
func numeric(cell string) bool {
	cell = strings.TrimLeft(cell, "-<>≥≤~ ")
	return cell != "" && cell[0] >= '0' && cell[0] <= '9'
}
