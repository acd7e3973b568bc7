package report

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Result is what one command measured. Make it with [New].
type Result struct {
	Name    string         `json:"bench"`        // the command's name: "propagation"
	Title   string         `json:"title"`        // for people: "The window"
	Command string         `json:"command"`      // as it was run, with its flags; it holds no secret
	Started time.Time      `json:"started"`      // when New was called
	Seconds float64        `json:"took_seconds"` // until Finish
	Machine Machine        `json:"machine"`
	Version string         `json:"version"`  // of Rescind: the commit, if the build or the checkout shows it
	Modules []Module       `json:"versions"` // what else was measured or took part
	Setting map[string]any `json:"settings"`
	Noise   []string       `json:"noise"` // why the figures are to be doubted; empty on a calm machine

	// OthersPercent is the share of the processors' time that went to work outside the benchmark's process tree,
	// including other virtual machines. It is nil before Finish, on a system without /proc, and at the user's servers.
	OthersPercent *float64 `json:"others_percent_cpu,omitempty"`

	// Busy is set if that share was too high during the run. [Publish] refuses such a run.
	Busy bool `json:"busy"`

	// Unfinished is set if the command has stopped before it had all its figures. [Publish] refuses such a run.
	Unfinished bool `json:"unfinished,omitempty"`

	// Violations describe the guarantees that were broken during the run; see [Violationf].
	Violations []string `json:"violations,omitempty"`

	// Totals names the figures that [Publish] adds up over all runs that it saves to one file. They count rare events,
	// which a repeated run must not erase.
	Totals []string `json:"totals,omitempty"`

	// Figures are the results by dotted names. Names are a contract: scripts
	// read them. The last part is the unit (p50_ms, ns, bytes, per_second),
	// or ratio.RIVAL, or a count.
	Figures map[string]float64 `json:"figures"`

	// Samples are the values of a figure in each round. The figure is their median.
	Samples map[string][]float64 `json:"samples"`

	// Highlights are what a reader in a hurry takes away, at the top of the page.
	Highlights []Highlight `json:"highlights,omitempty"`

	// Conclusion is one sentence that answers the command's question, or its verdict. It is the text's last line.
	Conclusion string `json:"conclusion,omitempty"`

	// Evidence is what the conclusion rests on. It stands next to it.
	Evidence []Fact `json:"evidence,omitempty"`

	// Blocks are the page, from top to bottom.
	Blocks []Block `json:"blocks,omitempty"`

	// Program is the first word of Command.
	Program string `json:"-"`

	// Output is where the command's flags send it.
	Output Output `json:"-"`

	// Redact returns a flag's value without its secrets, for Command and Setting. Set it before Parse. If it is nil,
	// no flag has a secret.
	Redact func(flag, value string) string `json:"-"`

	before  pressure      // when the command began
	flags   *flag.FlagSet // nil before Parse
	quick   bool          // --quick is given
	shorten func()        // shorten sets the defaults of --quick.
	warming bool          // samples are ignored
}

// Module names a component whose version matters, such as a Go module, a database or a broker.
type Module struct {
	Name    string `json:"name"`
	Version string `json:"version"`
}

// Fact is a line of plain text with a label.
type Fact struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// Highlight is a figure that the page shows in large type, with its description.
type Highlight struct {
	Value string `json:"value"` // with its unit: "1.2 ms"
	Label string `json:"label"`
	Bad   bool   `json:"bad,omitempty"` // a guarantee was broken
}

// New returns the result of a command that begins now, with a description of the machine.
func New(name string) *Result {
	r := &Result{
		Program: "bench", Name: name, Title: name, Started: time.Now(), Machine: thisMachine(),
		Setting: map[string]any{}, Noise: []string{}, Figures: map[string]float64{}, Samples: map[string][]float64{},
		before: readPressure(),
	}
	r.Version, r.Modules = versions()
	r.Machine.Load = r.before.load
	return r
}

// Set records a figure that was measured once, or that is a count, and returns it for a table.
func (r *Result) Set(figure string, value float64) float64 {
	r.Figures[figure] = value
	return value
}

// Sample adds one round to a figure, which is the median of its rounds.
func (r *Result) Sample(figure string, value float64) {
	if !r.warming {
		r.Rounds(figure, append(r.Samples[figure], value))
	}
}

// Ratio records figure a divided by figure b, round by round. It records nothing unless both have rounds, and
// leaves out those in which b is 0.
func (r *Result) Ratio(figure, a, b string) {
	for i := range min(len(r.Samples[a]), len(r.Samples[b])) {
		if divisor := r.Samples[b][i]; divisor != 0 {
			r.Sample(figure, r.Samples[a][i]/divisor)
		}
	}
}

// Rounds records a figure that was measured in several rounds: their median,
// and the rounds themselves. No rounds record nothing.
func (r *Result) Rounds(figure string, values []float64) {
	if len(values) == 0 {
		return
	}
	r.Samples[figure] = slices.Clone(values)
	r.Figures[figure] = Median(values)
}

// Settings records settings that are not flags. Its arguments alternate between a name and a value that encoding/json
// can encode. Never pass a secret.
func (r *Result) Settings(pairs ...any) {
	for i := 0; i+1 < len(pairs); i += 2 {
		r.Setting[pairs[i].(string)] = pairs[i+1]
	}
}

// Highlight adds a figure to the top of the page.
func (r *Result) Highlight(value, label string) {
	r.Highlights = append(r.Highlights, Highlight{Value: value, Label: label})
}

// HighlightZero adds a count that must be 0 to the top of the page.
func (r *Result) HighlightZero(count int, label string) {
	r.Highlights = append(r.Highlights, Highlight{Value: Number(float64(count)), Label: label, Bad: count != 0})
}

// ErrInterrupted matches the error of a command that a signal has ended.
var ErrInterrupted = errors.New("interrupted")

// Fail makes the first line of err the conclusion, and returns err.
func (r *Result) Fail(err error) error {
	reason, _, _ := strings.Cut(err.Error(), "\n")
	r.Conclusion = failedPrefix + reason
	return err
}

const failedPrefix = "failed: "

// Uses records the version of something that was measured or took part, unless it is recorded already.
func (r *Result) Uses(name, version string) {
	if module := (Module{Name: name, Version: version}); !slices.Contains(r.Modules, module) {
		r.Modules = append(r.Modules, module)
	}
}

// Doubt records a reason why the figures may be unreliable.
func (r *Result) Doubt(reason string) { r.Noise = append(r.Noise, reason) }

// Finish records the flags, the duration and any noise on the machine. A second call does nothing.
func (r *Result) Finish() {
	if r.Seconds > 0 {
		return
	}
	if r.flags != nil {
		r.flags.VisitAll(r.noteFlag) // only now, because --quick changes others
	}
	r.Seconds = time.Since(r.Started).Seconds()
	r.Noise = append(r.Noise, r.disturbances(readPressure())...)
}

func isLocalFile(path string) bool {
	_, err := os.Stat(path)
	return filepath.IsAbs(path) && err == nil
}

func (r *Result) noteFlag(f *flag.Flag) {
	if f.Value.String() == "" || f.Name == "json" || f.Name == "out" {
		return
	}
	text := r.redact(f.Name, f.Value.String())

	var value any = text
	if n, err := strconv.Atoi(text); err == nil {
		value = n
	}
	if isLocalFile(text) {
		value = filepath.Base(text) // Runs are published, and the directory means nothing elsewhere.
	}
	r.Setting[strings.ReplaceAll(f.Name, "-", "_")] = value
}
