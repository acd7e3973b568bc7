//go:build unix

package manual_test

// This file writes the figures of README.md. One section has a template. Elsewhere, a figure is followed by a
// comment with its placeholder, as in "1.2<!--replicas.n20.gossip.p50_ms--> ms".

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

var markedFigure = regexp.MustCompile(`\d[\d.,]*(?: \([\d.,–]+\))?<!--([\w./@]+)-->`)

// shortOutput matches the README's sample of the benchmark.
var shortOutput = regexp.MustCompile("(?s)(<!-- from docs/figures/sample-window.txt -->\n```text\n).*?```\n")

// shortOutputOfRun returns the table and the conclusion of the saved run, whose sentences get a line each.
func shortOutputOfRun(t *testing.T) string {
	t.Helper()
	lines := strings.Split(strings.TrimSpace(read(t, "docs/figures/sample-window.txt")), "\n")
	columns := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, "median ms") })
	title := columns - 1
	caption := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "Each replica is") })
	if title < 0 || caption < title {
		t.Fatal("docs/figures/sample-window.txt lacks the table of the window")
	}
	conclusion := strings.ReplaceAll(lines[len(lines)-1], ". ", ".\n")
	return strings.Join(lines[title:caption], "\n") + "\n\n" + conclusion + "\n"
}

// speedSection is the title of the section that speed.tmpl makes.
const speedSection = "Beside Redis or a table"

func TestPerformancePageInTheReadme(t *testing.T) {
	runs := readRuns(t)
	fill := func(template string) string {
		text, err := runs.fill(template)
		if err != nil {
			t.Fatalf("README.md: %v", err)
		}
		return text
	}

	speed := "\n" + fill(read(t, templateOf("speed")))
	want := strings.Replace(read(t, "README.md"), section(t, "README.md", speedSection), speed, 1)
	want = markedFigure.ReplaceAllStringFunc(want, func(marked string) string {
		return fill(markedFigure.ReplaceAllString(marked, "{$1}<!--$1-->"))
	})
	want = shortOutput.ReplaceAllString(want, "${1}"+shortOutputOfRun(t)+"```\n")
	expectFile(t, "README.md", want)
}

// readmeFigures returns the names of all figures in the README.
func readmeFigures(t *testing.T) []string {
	t.Helper()
	names := figuresIn(read(t, templateOf("speed")))
	for _, m := range markedFigure.FindAllStringSubmatch(read(t, "README.md"), -1) {
		names = append(names, figuresIn("{"+m[1]+"}")...)
	}
	return names
}

func TestReadmeFiguresHaveTheirMethodOnThePerformancePage(t *testing.T) {
	var explained []string
	for _, page := range performancePages {
		explained = append(explained, figuresIn(read(t, templateOf(page)))...)
	}

	for _, name := range readmeFigures(t) {
		if !slices.Contains(explained, name) {
			t.Errorf("the README quotes the figure %s, which docs/performance does not show", name)
		}
	}
}

func TestReadmeFiguresHaveFiveRoundsOnAQuietMachine(t *testing.T) {
	const leastRounds = 5
	runs := readRuns(t)
	for _, name := range readmeFigures(t) {
		if strings.HasPrefix(name, "contention.") {
			continue // This run has three rounds. Rescind loses each by a factor of over 20, so noise cannot flatter it.
		}

		run, err := runs.newestWith(name)
		if err != nil {
			t.Fatal(err)
		}
		if run.Others == nil {
			t.Errorf("%s does not record how busy its machine was; repeat it with bench/figures.sh", run.file)
		}

		rounds := float64(len(run.Samples[name]))
		if rounds == 1 { // The figure pools the rounds of its run.
			rounds, _ = run.Settings["rounds"].(float64)
		}
		if rounds < leastRounds {
			t.Errorf("%s in %s has %.0f rounds, and the README needs %d", name, run.file, rounds, leastRounds)
		}
	}
}
