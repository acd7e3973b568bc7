package report

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Output is where results go.
type Output struct {
	JSON string // a file for the figures; empty: none
	HTML string // a file for the page; empty: none
}

// Flags adds --json and --out to a command's flags.
func (o *Output) Flags(fs *flag.FlagSet) {
	fs.StringVar(&o.JSON, "json", "", "write the figures to this `file`, as JSON")
	fs.StringVar(&o.HTML, "out", "", "write a page to this `file`: report.html")
}

// checkDirectories fails if a file's directory is missing, so that a long run does not end without its results.
func (o *Output) checkDirectories() error {
	for _, path := range []string{o.JSON, o.HTML} {
		if _, err := os.Stat(filepath.Dir(path)); err != nil {
			return fmt.Errorf("cannot write %s: %w", path, err)
		}
	}
	return nil
}

// Quick adds --quick to a command's flags. If it is given, Parse calls shorten, which sets other defaults: a flag that
// is given as well keeps its value.
func (r *Result) Quick(fs *flag.FlagSet, usage string, shorten func()) {
	fs.BoolVar(&r.quick, "quick", false, usage)
	r.shorten = shorten
}

// Parse reads a command's flags, and those that every command has. Their values become the settings.
func (r *Result) Parse(fs *flag.FlagSet, args []string) error {
	r.flags = fs
	r.Output.Flags(fs)
	if err := r.parseFlags(args); err != nil {
		return err
	}
	if fs.NArg() > 0 {
		return r.strayArgumentError(args)
	}
	r.Command = r.commandLine(args)
	if err := r.Output.checkDirectories(); err != nil {
		return err
	}
	if !r.quick {
		return nil
	}
	r.shorten()
	return fs.Parse(args)
}

// Numbers is a flag of whole numbers that are not negative, separated by commas. It may be empty.
type Numbers []int

// String implements flag.Value.
func (n Numbers) String() string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint([]int(n)), "[]"), " ", ",")
}

// Set implements flag.Value. It sorts the numbers and keeps each once.
func (n *Numbers) Set(list string) error {
	var all []int
	for part := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' }) {
		v, err := strconv.Atoi(part)
		if err != nil || v < 0 {
			return fmt.Errorf("%q is not a whole number from 0 up", part)
		}
		all = append(all, v)
	}
	slices.Sort(all)
	*n = slices.Compact(all)
	return nil
}

// Within reports whether no number is below least or above most.
func (n Numbers) Within(least, most int) bool {
	return !slices.ContainsFunc(n, func(v int) bool { return v < least || v > most })
}

// Write finishes r and writes the files that were asked for.
func (o Output) Write(r *Result) error {
	r.Finish()
	if o.JSON != "" {
		if err := writeFile(o.JSON, func(w io.Writer) error { return WriteJSON(w, r) }); err != nil {
			return err
		}
	}
	if o.HTML != "" {
		return writeFile(o.HTML, func(w io.Writer) error { return WriteHTML(w, r) })
	}
	return nil
}

func writeFile(path string, write func(io.Writer) error) error {
	var b bytes.Buffer
	if err := write(&b); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return os.WriteFile(path, b.Bytes(), 0o644) // #nosec G306 -- a report is for others to read
}

// WriteJSON writes one result.
func WriteJSON(w io.Writer, r *Result) error {
	b, err := json.MarshalIndent(r, "", " ")
	if err != nil {
		return err
	}
	_, err = w.Write(append(b, '\n'))
	return err
}

// Read reads a file that Write has made.
func Read(path string) (*Result, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	r := &Result{}
	if err := json.Unmarshal(b, r); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return r, nil
}
