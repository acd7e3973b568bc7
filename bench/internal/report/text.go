package report

import (
	"fmt"
	"strings"
	"text/tabwriter"
)

// textWidth is the column at which paragraphs are wrapped.
const textWidth = 120

// Text returns what the page says, without its plots, for a terminal.
func (r *Result) Text() string {
	text := r.Title + "\n" + wrap(r.Machine.String())
	for _, b := range r.Blocks {
		switch {
		case b.Heading != "":
			text += "\n## " + b.Heading + "\n"
		case b.Note != "":
			text += "\n" + wrap(b.Note)
		case b.Table != nil:
			text += "\n" + wrap(b.Table.Title) + b.Table.aligned() + wrap(b.Table.Caption)
		}
	}
	text += "\n"
	for _, h := range r.Highlights {
		text += wrap(h.Value + ": " + h.Label)
	}
	for _, doubt := range r.Noise {
		text += wrap("Note: " + doubt)
	}
	for _, fact := range r.Evidence {
		text += wrap(fact.Name + ": " + fact.Value + ".")
	}
	if len(r.Evidence) > 0 {
		text += "\n"
	}
	if r.Conclusion != "" {
		text += r.Conclusion + "\n" // It is not wrapped, so that the last line has all of it.
	}
	return text
}

func (t Table) aligned() string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 8, 2, ' ', tabwriter.AlignRight)
	for _, row := range append([][]string{t.Columns}, t.Rows...) {
		fmt.Fprintln(w, strings.Join(row, "\t")+"\t")
	}
	_ = w.Flush() // a Builder does not fail
	return b.String()
}

// wrap breaks a paragraph into lines. An empty one has none.
func wrap(paragraph string) (lines string) {
	for words := strings.Fields(paragraph); len(words) > 0; {
		line := words[0]
		for words = words[1:]; len(words) > 0 && len(line)+len(words[0]) < textWidth; words = words[1:] {
			line += " " + words[0]
		}
		lines += line + "\n"
	}
	return lines
}
