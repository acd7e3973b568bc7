package report

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
)

// Publish saves a finished run for the manual. A path that ends in .json gets the figures, their rounds, and how the
// run was made. A path that ends in .txt gets the command and what it printed.
//
// The manual finds a figure by its name alone. So with --round-trip 2ms, each saved name begins with "rtt2.".
//
// Publish leaves the file as it is, and returns an error, unless the run proves that its machine was quiet.
func Publish(r *Result, path string) error {
	if r.OthersPercent == nil {
		return errors.New("the run does not record how busy its machine was; " +
			"repeat it on Linux, with servers that the bench starts")
	}
	if r.Busy {
		return errors.New("the machine was busy with other work during the run; repeat it on a quiet machine")
	}

	switch filepath.Ext(path) {
	case ".json":
		return writeFile(path, r.writeFigures)
	case ".txt":
		return writeFile(path, r.writeTranscript)
	}
	return fmt.Errorf("cannot publish to %s; use a name that ends in .json or .txt", path)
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
