package report

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
)

// Publish saves a finished run for the manual. A path that ends in .json gets the figures, their rounds, and how the
// run was made. A path that ends in .txt gets the command and what it printed.
//
// The manual finds a figure by its name alone. So with --round-trip 2ms, each saved name begins with "rtt2.".
//
// Publish leaves the file as it is, and returns an error, unless the run has finished on a quiet machine. What the run
// has measured is never a reason to refuse it.
func Publish(r *Result, path string) error {
	if r.Unfinished {
		return errors.New("the run has not finished; fix the error that it has printed, and repeat it")
	}
	if r.OthersPercent == nil {
		return errors.New("the run does not record how busy its machine was; " +
			"repeat it on Linux, with servers that the bench starts")
	}
	if r.Busy {
		return errors.New("the machine was busy with other work during the run; repeat it on a quiet machine")
	}

	switch filepath.Ext(path) {
	case ".json":
		kept, err := r.withEarlierTotals(path)
		if err != nil {
			return err
		}
		return writeFile(path, kept.writeFigures)
	case ".txt":
		return writeFile(path, r.writeTranscript)
	}
	return fmt.Errorf("cannot publish to %s; use a name that ends in .json or .txt", path)
}

// withEarlierTotals returns a copy of r, to whose totals it has added those of the run that is saved at path.
func (r *Result) withEarlierTotals(path string) (*Result, error) {
	if len(r.Totals) == 0 {
		return r, nil
	}
	earlier, err := Read(path)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err != nil {
		return nil, err
	}
	if !r.Started.After(earlier.Started) {
		return nil, fmt.Errorf("%s already has this run or a later one, and would count it twice", path)
	}

	sum := *r
	sum.Figures = maps.Clone(r.Figures)
	for _, name := range r.Totals {
		if slices.Contains(earlier.Totals, name) {
			sum.Figures[name] += earlier.Figures[name]
		}
	}
	return &sum, nil
}

// deepBreak matches the line breaks within a value at the third level, such as the rounds of one figure.
var deepBreak = regexp.MustCompile(`\n {3,}|\n  ([\]}])`)

// writeFigures writes JSON with one line for each figure and one for its rounds. It omits the tables and the plots,
// whose data can take 100,000 lines.
func (r *Result) writeFigures(w io.Writer) error {
	kept := *r
	kept.Highlights = nil
	kept.Blocks = nil
	if ms, isGiven := r.Figures[AskedRoundTrip]; isGiven {
		prefix := fmt.Sprintf("rtt%g.", ms)
		kept.Figures = withPrefix(prefix, r.Figures)
		kept.Samples = withPrefix(prefix, r.Samples)
	}

	indented, err := json.MarshalIndent(kept, "", " ")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "%s\n", deepBreak.ReplaceAll(indented, []byte("$1")))
	return err
}

func withPrefix[V any](prefix string, byName map[string]V) map[string]V {
	renamed := map[string]V{}
	for name, value := range byName {
		renamed[prefix+name] = value
	}
	return renamed
}

func (r *Result) writeTranscript(w io.Writer) error {
	_, err := fmt.Fprintf(w, "%s\n\n%s", r.Command, r.Text())
	return err
}
