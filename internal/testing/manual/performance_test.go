package manual_test

// This file writes the pages that show figures.

import (
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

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
		t.Errorf("%s differs from the templates and runs in docs/figures; edit those, and run: make generate", file)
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
