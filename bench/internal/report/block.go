package report

import "fmt"

// Block is one part of a page. Exactly one field is set.
type Block struct {
	Heading     string       `json:"heading,omitempty"`
	Note        string       `json:"note,omitempty"` // a paragraph of plain text
	Table       *Table       `json:"table,omitempty"`
	Percentiles *Percentiles `json:"percentiles,omitempty"`
	Lines       *Lines       `json:"lines,omitempty"`
}

// Add appends blocks to the page.
func (r *Result) Add(blocks ...Block) { r.Blocks = append(r.Blocks, blocks...) }

// Heading begins a part of the page.
func (r *Result) Heading(text string) { r.Add(Block{Heading: text}) }

// Note adds a paragraph, which explains the results or their limits.
func (r *Result) Note(text string) { r.Add(Block{Note: text}) }

// Notef adds a paragraph, formatted as by fmt.Sprintf.
func (r *Result) Notef(format string, args ...any) { r.Note(fmt.Sprintf(format, args...)) }

// Table adds a table.
func (r *Result) Table(t Table) { r.Add(Block{Table: &t}) }

// Percentiles adds a plot of latency by percentile, on HDR's logarithmic axis.
func (r *Result) Percentiles(p Percentiles) { r.Add(Block{Percentiles: &p}) }

// Lines adds a plot of lines.
func (r *Result) Lines(p Lines) { r.Add(Block{Lines: &p}) }
