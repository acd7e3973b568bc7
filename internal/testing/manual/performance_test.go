package manual_test

// This file writes the pages that show figures, and checks that nobody has typed one.

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const renewFigures = "go test ./internal/testing/manual -run PerformancePage -update-reference"

// performancePages are the pages in docs/performance. Each has a template of the same name in docs/figures.
var performancePages = []string{"replicas", "checks", "database", "servers"}

func templateOf(page string) string { return "docs/figures/" + page + ".tmpl" }

func readRuns(t *testing.T) savedRuns {
	t.Helper()
	runs, err := loadRuns(repository)
	if err != nil {
		t.Fatal(err)
	}
	return runs
}

// expectPage compares a file with the template filled from the runs. With -update-reference, it writes the file first.
func expectPage(t *testing.T, runs savedRuns, file, template string) {
	t.Helper()
	want, err := runs.fill(template)
	if err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	expectFile(t, file, want)
}

func expectFile(t *testing.T, file, want string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(path.Join(root, file), []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if read(t, file) != want {
		t.Errorf("%s differs from the templates and runs in docs/figures; edit those, and run: %s", file, renewFigures)
	}
}

func TestPerformancePages(t *testing.T) {
	runs := readRuns(t)
	var pages string
	for _, page := range performancePages {
		file := "docs/performance/" + page + ".md"
		expectPage(t, runs, file, read(t, templateOf(page)))
		pages += read(t, file)
	}

	for _, run := range runs {
		if !strings.Contains(pages, "(../figures/"+run.file+")") {
			t.Errorf("no page takes a figure from docs/figures/%s; delete that file", run.file)
		}
	}
}

func TestScriptRepeatsEveryRun(t *testing.T) {
	const script = "bench/figures.sh"
	for _, run := range readRuns(t) {
		if !strings.Contains(read(t, script), "\n"+run.file+" ") {
			t.Errorf("%s has no command for docs/figures/%s", script, run.file)
		}
	}
}

func TestRunsNameTheirCommit(t *testing.T) {
	commit := regexp.MustCompile(`^[0-9a-f]{12}$`)
	for _, run := range readRuns(t) {
		if !commit.MatchString(run.Version) {
			t.Errorf("docs/figures/%s has the version %q; repeat the run on a clean commit", run.file, run.Version)
		}
	}
}

func TestRunsHoldNoLocalPath(t *testing.T) {
	localPath := regexp.MustCompile(`/(tmp|home|root|Users)/\S*`)
	for _, file := range files(t, "docs/figures", ".json", ".txt") {
		if found := localPath.FindString(read(t, file)); found != "" {
			t.Errorf("%s holds the path %s", file, found)
		}
	}
}

// figuresIn returns the names of the figures in a template.
func figuresIn(template string) (names []string) {
	for _, m := range placeholder.FindAllStringSubmatch(template, -1) {
		if m[1] != "runs" {
			names = append(names, m[1])
		}
	}
	return names
}

func TestEachFigureStandsOnce(t *testing.T) {
	var shown []string
	for _, page := range performancePages {
		for _, name := range figuresIn(read(t, templateOf(page))) {
			if slices.Contains(shown, name) {
				t.Errorf("%s repeats the figure %s", templateOf(page), name)
			}
			shown = append(shown, name)
		}
	}
}

func TestNoFigureIsTyped(t *testing.T) {
	for _, page := range performancePages {
		for _, typed := range typedInTemplate(read(t, templateOf(page))) {
			t.Errorf("%s has the typed figure %q; use a placeholder of figures_test.go", templateOf(page), typed)
		}
	}
}

const (
	typedNumber = `\b\d[\d,.]*\** ?`
	typedTime   = `[nµum]?s|sec|(nano|micro|milli)?seconds?|minutes?`
	typedUnit   = `(%|×|(` + typedTime + `|[kKMG]i?B|(mega)?bytes|modules|allocations|x|times)\b)`
	typedRate   = `(\w+ )?((a|per|each) second|/s)\b`
)

var (
	numberWithUnit = regexp.MustCompile(typedNumber + "(" + typedUnit + "|" + typedRate + ")")

	// A table's heading has the unit of its cells, and a sentence may leave the unit out when it repeats.
	numberInCell  = regexp.MustCompile(`\| [\d*(][\d,.*/()– ]* \|`)
	decimalNumber = regexp.MustCompile(`\b\d+\.\d+\b`)

	firstCell = regexp.MustCompile(`(?m)^\|[^|]*`)
)

// typedInProse returns the numbers with a unit in a text.
func typedInProse(text string) []string {
	return numberWithUnit.FindAllString(strings.Join(strings.Fields(text), " "), -1)
}

// typedInTemplate returns whatever looks like a figure, but is not a placeholder.
func typedInTemplate(template string) []string {
	text := givenInput.ReplaceAllString(template, "given")
	text = placeholder.ReplaceAllString(text, "figure")
	inCells := numberInCell.FindAllString(firstCell.ReplaceAllString(text, ""), -1)
	return slices.Concat(typedInProse(text), inCells, decimalNumber.FindAllString(text, -1))
}

func TestTypedFiguresAreFound(t *testing.T) {
	for _, text := range []string{
		"A logout takes 400 ms.", "It takes **16** ms.", "It takes 5\nµs.", "It adds 36MB.", "It uses 1 % of a core.",
		"It is 34 times as fast.", "It made 5,380 refreshes a second.", "It adds 9 modules.", "{a.ms} ms, against 9.9",
		"| a row | {a.ms} | 12 |", "| a row | **1,350** |", "| a row | 0 / 0 |",
	} {
		if len(typedInTemplate(text)) == 0 {
			t.Errorf("%q passes", text)
		}
	}

	const clean = "With HS256, 20 nodes at {given 200 a second} give 503 in {a.ms} ms.\n| 1,000 | {a.n5.ns/1000} |"
	if typed := typedInTemplate(clean); len(typed) > 0 {
		t.Errorf("%q count as figures", typed)
	}
}
