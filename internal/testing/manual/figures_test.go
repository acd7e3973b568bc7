package manual_test

// This file reads the runs that "bench/lab publish" has saved in docs/figures, and fills templates from them.

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
	"time"
)

const (
	// tailCalls is how many calls a p99 must rest on.
	tailCalls = 2000

	// widestSpread is how far apart a figure's rounds may lie, as a share of the figure, before their range is shown.
	widestSpread = 0.25
)

// A template has these placeholders:
//
//	{NAME}          the figure of bench with that name, from the newest run that has it
//	{NAME/DIVISOR}  the same in a larger unit
//	{NAME@RATE}     a p99 whose run does not count its calls, and made RATE of them a second
//	{runs}          links to the runs that have supplied figures since the last {runs}, with commits, processors, and
//	                the guarantees that were broken in them
var placeholder = regexp.MustCompile(`\{([\w.]+)(?:/(\d+))?(?:@(\d+))?\}`)

var firstWord = regexp.MustCompile(`\w+`)

// savedRun is a JSON file in docs/figures.
type savedRun struct {
	file string

	Started  time.Time
	Version  string
	Busy     bool
	Others   *float64 `json:"others_percent_cpu"` // It is nil in runs that do not record other work.
	Machine  machine
	Settings map[string]any
	Figures  map[string]float64
	Samples  map[string][]float64 // These are the rounds of the figures that have any.
	Blocks   json.RawMessage      // "bench/lab publish" leaves them out.

	Violations []string
}

type machine struct {
	CPU  string
	CPUs int
}

// savedRuns is sorted from the newest run to the oldest.
type savedRuns []savedRun

// loadRuns reads the runs in docs/figures. It fails if any of them must not be published.
func loadRuns(root fs.FS) (savedRuns, error) {
	files, err := fs.Glob(root, "docs/figures/*.json")
	if err != nil {
		return nil, err
	}

	var runs savedRuns
	for _, file := range files {
		text, err := fs.ReadFile(root, file)
		if err != nil {
			return nil, err
		}
		run := savedRun{file: path.Base(file)}
		if err := json.Unmarshal(text, &run); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		if run.Busy {
			return nil, fmt.Errorf("%s was measured on a busy machine; repeat the run on a quiet one", file)
		}
		if run.Blocks != nil {
			return nil, fmt.Errorf("%s is the raw file of a run; save it with bench/figures.sh", file)
		}
		runs = append(runs, run)
	}

	slices.SortFunc(runs, func(a, b savedRun) int { return b.Started.Compare(a.Started) })
	return runs, nil
}

// newestWith returns the run that supplies a figure.
func (runs savedRuns) newestWith(figure string) (savedRun, error) {
	for _, run := range runs {
		if _, ok := run.Figures[figure]; ok {
			return run, nil
		}
	}
	return savedRun{}, fmt.Errorf("no run in docs/figures has the figure %s", figure)
}

// fill replaces the placeholders of a template.
func (runs savedRuns) fill(template string) (string, error) {
	var failures []error
	links := map[string]bool{}
	page := placeholder.ReplaceAllStringFunc(template, func(match string) string {
		if match == "{runs}" {
			defer clear(links)
			return strings.Join(slices.Sorted(maps.Keys(links)), ",\n")
		}

		parts := placeholder.FindStringSubmatch(match)
		name := parts[1]
		divisor, _ := strconv.ParseFloat(cmp.Or(parts[2], "1"), 64)
		rate, _ := strconv.ParseFloat(parts[3], 64)
		run, err := runs.newestWith(name)
		if err == nil {
			err = run.checkTail(name, rate)
		}
		failures = append(failures, err)
		links[run.link()] = true
		return run.format(name, divisor)
	})
	return page, errors.Join(failures...)
}

// link returns a link to the run, its commit, the maker of its processor, and its violations.
func (r savedRun) link() string {
	about := fmt.Sprintf("`%.8s`, %s", r.Version, firstWord.FindString(r.Machine.CPU))
	for _, violation := range r.Violations {
		about += ";\n**" + violation + "**"
	}
	return fmt.Sprintf("[%s](../figures/%[1]s) (%s)", r.file, about)
}

// checkTail fails if the figure is a p99 of too few calls.
func (r savedRun) checkTail(figure string, rate float64) error {
	prefix, isTail := strings.CutSuffix(figure, "p99_ms")
	if !isTail {
		return nil
	}

	calls, isCounted := r.Figures[prefix+"calls"]
	if !isCounted {
		round, _ := time.ParseDuration(fmt.Sprint(cmp.Or(r.Settings["duration"], r.Settings["slice"])))
		rounds, _ := r.Settings["rounds"].(float64)
		calls = cmp.Or(rate, r.Figures[prefix+"per_second"]) * round.Seconds() * rounds
	}
	if calls < tailCalls {
		return fmt.Errorf("%s in %s rests on %.0f calls, and needs %d", figure, r.file, calls, tailCalls)
	}
	return nil
}

// format returns a figure, followed by the range of its rounds if they lie far apart.
func (r savedRun) format(figure string, divisor float64) string {
	value := r.Figures[figure]
	text := roundFigure(value / divisor)
	rounds := r.Samples[figure]
	if len(rounds) == 0 {
		return text
	}

	lowest := slices.Min(rounds)
	highest := slices.Max(rounds)
	from, to := roundFigure(lowest/divisor), roundFigure(highest/divisor)
	if from == to || highest-lowest <= widestSpread*math.Abs(value) {
		return text
	}
	return fmt.Sprintf("%s (%s–%s)", text, from, to)
}

// roundFigure keeps two digits below 10, and otherwise three. It keeps at most three decimals.
func roundFigure(v float64) string {
	digits := 3
	if v < 10 {
		digits = 2
	}
	v, _ = strconv.ParseFloat(strconv.FormatFloat(math.Round(v*1000)/1000, 'g', digits, 64), 64)
	text := strconv.FormatFloat(v, 'f', -1, 64)
	for i := len(text) - 3; v >= 1000 && i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// runsOf loads runs whose files have the given contents.
func runsOf(files map[string]string) (savedRuns, error) {
	root := fstest.MapFS{}
	for name, text := range files {
		root["docs/figures/"+name] = &fstest.MapFile{Data: []byte(text)}
	}
	return loadRuns(root)
}

func TestBusyAndRawRunsAreRefused(t *testing.T) {
	const quiet = `{"busy": false, "machine": {"load": 58}, "figures": {"a.ns": 1}}`
	if _, err := runsOf(map[string]string{"a.json": quiet}); err != nil {
		t.Errorf("a quiet run is refused: %v", err)
	}

	for run, want := range map[string]string{
		`{"busy": true, "figures": {"b.ns": 1}}`:              "b.json was measured on a busy machine",
		`{"figures": {"b.ns": 1}, "blocks": [{"note": "n"}]}`: "b.json is the raw file",
	} {
		_, err := runsOf(map[string]string{"a.json": quiet, "b.json": run})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives the error %v, want %q", run, err, want)
		}
	}
}

func TestFillFigures(t *testing.T) {
	runs, err := runsOf(map[string]string{
		"old.json": `{"started": "2020-01-01T00:00:00Z", "settings": {"duration": "2s", "rounds": 3},
			"version": "0123456789ab", "machine": {"cpu": "AMD EPYC"},
			"figures": {"a.ns": 1, "a.p99_ms": 5, "a.calls": 2000, "fleet.p99_ms": 7}}`,
		"recent.json": `{"started": "2021-01-01T00:00:00Z", "version": "ba9876543210",
			"machine": {"cpu": "Intel(R) Xeon(R)"},
			"figures": {"a.ns": 12345, "a.p99_ms": 6, "a.calls": 1999, "b.p99_ms": 0.456, "b.calls": 2000,
				"wide": 860, "narrow": 100, "rare": 0, "tiny": 0},
			"samples": {"wide": [1930, 640, 860], "narrow": [90, 100, 115], "rare": [0, 0, 3], "tiny": [0, 0.0001]}}`,
	})
	if err != nil {
		t.Fatal(err)
	}

	for template, want := range map[string]string{
		"{a.ns} {a.ns/1000} {runs}":          "12,300 12.3 [recent.json](../figures/recent.json) (`ba987654`, Intel)",
		"{b.p99_ms} at 200 a second":         "0.46 at 200 a second",
		"{wide/1000} {narrow} {rare} {tiny}": "0.86 (0.64–1.9) 100 0 (0–3) 0",
		"{fleet.p99_ms@1000} {runs}{runs}":   "7 [old.json](../figures/old.json) (`01234567`, AMD)",
	} {
		if got, err := runs.fill(template); got != want || err != nil {
			t.Errorf("%s gives %q and %v, want %q", template, got, err, want)
		}
	}

	for _, template := range []string{"{unknown}", "{a.p99_ms}", "{fleet.p99_ms}", "{fleet.p99_ms@200}"} {
		if got, err := runs.fill(template); err == nil {
			t.Errorf("%s gives %q, want an error", template, got)
		}
	}
}

func TestAPageQuotesTheViolationsOfItsRuns(t *testing.T) {
	const run = `{"version": "01234567", "machine": {"cpu": "AMD"}, "violations": ["2 were lost"], "figures": {"a": 3}}`
	runs, err := runsOf(map[string]string{"a.json": run})
	if err != nil {
		t.Fatal(err)
	}
	const want = "3 [a.json](../figures/a.json) (`01234567`, AMD;\n**2 were lost**)"
	if got, err := runs.fill("{a} {runs}"); got != want || err != nil {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}
