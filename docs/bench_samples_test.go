package docs_test

// This file copies the samples of bench/README.md from the output that "bench publish" has saved in docs/figures.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// benchSample matches a sample and the comment above it. The comment names the saved output, and then the first words
// of each table to show, separated by semicolons.
var benchSample = regexp.MustCompile("(?s)(<!-- from (docs/figures/\\S+): ([^\n]+) -->\n)```console\n.*?```\n")

func TestPerformancePageOfTheBenchmarks(t *testing.T) {
	const file = "bench/README.md"
	page := read(t, file)
	if len(benchSample.FindAllString(page, -1)) != strings.Count(page, "```console") {
		t.Fatalf("%s has a sample without a comment that names its run", file)
	}

	want := benchSample.ReplaceAllStringFunc(page, func(sample string) string {
		m := benchSample.FindStringSubmatch(sample)
		return fmt.Sprintf("%s```console\n%s\n```\n", m[1], excerpt(t, m[2], strings.Split(m[3], "; ")))
	})
	expectFile(t, file, want)
}

// excerpt returns the command of a saved output, and the paragraphs that begin with the titles.
func excerpt(t *testing.T, file string, titles []string) string {
	t.Helper()
	paragraphs := strings.Split(read(t, file), "\n\n")
	command, _, _ := strings.Cut(paragraphs[0], " --json ")

	var tables []string
	for _, title := range titles {
		i := slices.IndexFunc(paragraphs, func(p string) bool { return strings.HasPrefix(p, title) })
		if i < 0 {
			t.Fatalf("%s has no table that begins with %q", file, title)
		}
		tables = append(tables, paragraphs[i])
	}
	return "$ go run ./" + command + "\n" + strings.Join(tables, "\n\n")
}
